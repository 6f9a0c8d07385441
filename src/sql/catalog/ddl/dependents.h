// Dependents: what cannot be without the things that one DROP takes away. It is gathered first, so that RESTRICT and
// CASCADE tell of all of it at once, in PostgreSQL's order: by age, each view with the views on it.
// Not thread-safe; it lives within a statement.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/types/stored_names.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/ddl_errors.h"

namespace orrery::sql {

class Dependents {
 public:
  // `altered`: of the table that the statement is altering, as it is by now. What goes of it, goes there.
  Dependents(const DdlContext& ddl, bool cascade, TableDescriptor* altered = nullptr)
      : ddl_(ddl), cascade_(cascade), altered_(altered) {}

  // Of tables or views that go whole, and are locked out. What these need of each other is in nobody's way.
  Status AddOfRelations(const std::vector<TablePtr>& relations);
  // Of one column of a table, or of its primary key (kPrimaryKeyPart).
  Status AddOfPart(const TablePtr& table, uint32_t column);
  // After AddOfPart: 0A000 if there are any, because they could not follow a change of the column's type.
  Status CheckTypeMayChange(const std::string& column) const;
  // Of sequences; after the above, where they go with these. `going_column`: of the altered table, 0 if none.
  Status AddOfSequences(const std::vector<TablePtr>& sequences, uint32_t going_column = 0);
  // Of an attribute of a composite type, among the relations. `on`: "column a of composite type t".
  Status AddOfAttribute(PartId attribute, const std::string& on, const std::vector<TablePtr>& relations);
  // Of routines, which Drop removes too.
  Status AddOfRoutines(const std::vector<RoutinePtr>& routines);
  // The routines that use a type, relation or routine, and what depends on them. `on`: "type t".
  Status AddRoutinesUsing(Oid object, const std::string& on);
  // Something that the caller drops itself. `age`: the id that was new when it was made.
  void Add(Dependent told, DescriptorId age = {}) { Insert(entries_, {.told = std::move(told), .age = age}); }

  std::vector<Dependent> Told() const;
  // RESTRICT: 2BP01 for `object` if there are any. CASCADE: a notice, and they are gone.
  Status Drop(std::string_view object, DdlResult& result);

 private:
  enum class Kind : uint8_t { kOther, kPolicy, kTrigger, kPublication, kRoutine };
  struct Entry {
    Dependent told;
    DescriptorId age;
    TablePtr view = nullptr;
    bool is_on_view = false;  // it follows the view that it needs
    std::function<Status(DdlResult&)> drop = nullptr;
    Kind kind = Kind::kOther;
  };
  using Entries = std::vector<Entry>;
  using Change = std::function<void(TableDescriptor&)>;

  static void Insert(Entries& entries, Entry entry);
  bool Goes(DescriptorId relation) const;
  bool IsTold(const std::string& object, const Entries& beside) const;
  Status Gather(const std::vector<TablePtr>& relations, uint32_t column, Entries& out);
  void GatherOwnPolicies(const Table& table, const std::string& column, const std::string& on);
  Status GatherPublications(const Table& table, uint32_t column, const std::string& on);
  Status GatherParts(const Table& relation, uint32_t column, Entries& out);
  Status GatherDefaults(const std::vector<TablePtr>& sequences, uint32_t going_column, Entries& out);
  // Whether a stored expression or query uses the object in question.
  using Needs = std::function<bool(const std::string& sql)>;
  Status GatherDefinitions(const Needs& needs, const std::string& on, const std::vector<TablePtr>& relations);
  void GatherExpressions(const Table& table, const Needs& needs, const std::string& on);
  Status GatherOfGenerated(const TablePtr& table, const Needs& needs);
  // routines/routine_dependents.cc
  void GatherTriggers(const Table& table, const std::function<bool(const TriggerDescriptor&)>& needs,
                      const std::string& on);
  Status GatherRoutines(const std::function<bool(const RoutineDescriptor&)>& needs, const std::string& on);
  Status GatherOfRoutine(const RoutineDescriptor& routine);
  Status GatherOfRowType(const Table& relation);
  Status GatherColumns(const TablePtr& table, Oid type, const std::string& on);
  void GatherTypes(const Access& access, Oid object, const Needs& needs, const std::string& on);
  Status GatherDomains(const Table& sequence, Entries& out);
  // The table as the statement has it by now; null if it is gone.
  StatusOr<TablePtr> Present(DescriptorId table);
  std::function<Status(DdlResult&)> Changing(DescriptorId table, Change change);

  const DdlContext ddl_;
  const bool cascade_;
  TableDescriptor* const altered_;
  std::vector<DescriptorId> going_;
  std::vector<Oid> going_routines_;
  Entries entries_;
};

}  // namespace orrery::sql
