// RoutineText writes the names and definitions of routines and triggers as PostgreSQL shows them. Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/routines.h"

namespace orrery::sql {

class RoutineText {
 public:
  // Turns a stored expression into the text that users see.
  using ShowExpression = std::function<std::string(std::string_view)>;
  // Names are qualified unless `path` finds them. `access` must outlive the object.
  RoutineText(const Access& access, std::vector<std::string> path, ShowExpression show = nullptr,
              const FunctionCatalog* functions = nullptr)
      : access_(access), path_(std::move(path)), show_(std::move(show)), functions_(functions) {}

  bool IsVisible(const RoutineDescriptor& routine) const;
  std::string SchemaOf(const RoutineDescriptor& routine) const;
  std::string Name(const RoutineDescriptor& routine) const;
  std::string TypeText(Oid type) const;
  std::string Signature(const RoutineDescriptor& routine) const;  // f(integer,text)
  std::string Described(const RoutineDescriptor& routine) const;  // function f(integer,text)
  enum class Defaults : uint8_t { kShown, kHidden };
  std::string Arguments(const RoutineDescriptor& routine, Defaults defaults) const;
  std::string Result(const RoutineDescriptor& routine) const;
  std::string Definition(const RoutineDescriptor& routine, const std::string& body) const;
  std::string Definition(const TriggerDescriptor& trigger, const Table& table, const std::string& table_name) const;

  std::string Action(const TriggerDescriptor& trigger) const;  // EXECUTE FUNCTION f()

 private:
  const Access& access_;
  const std::vector<std::string> path_;
  const ShowExpression show_;
  const FunctionCatalog* const functions_;  // may be null; its functions hide those of users
};

// The stored WHEN condition with the present names of the columns.
std::string TriggerCondition(const TriggerDescriptor& trigger, const TableDescriptor& table);
bool TriggerUsesColumn(const TriggerDescriptor& trigger, uint32_t column_id);
std::string_view TriggerEventName(TriggerEvent event);
std::string_view TriggerTimingName(TriggerTiming timing);
// The built-in trigger functions.
inline constexpr Oid kSuppressRedundantUpdates = 1291;
inline constexpr Oid kTsVectorUpdate = 3752;
inline constexpr Oid kTsVectorUpdateByColumn = 3753;
inline constexpr Oid kBuiltinTriggers[] = {kSuppressRedundantUpdates, kTsVectorUpdate, kTsVectorUpdateByColumn};
std::string_view BuiltinTriggerName(Oid function);  // empty for another function

}  // namespace orrery::sql
