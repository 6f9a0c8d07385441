// RoutineResolver finds user-defined routines and operators by name and chooses among them and the built-in ones. It
// has no state of its own. The context must outlive it.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/routine_calls.h"
#include "sql/binder/bind_context.h"

namespace orrery::sql {

// The arguments of a call as written.
struct CallShape {
  std::vector<Oid> types;
  std::span<const std::string> names = {};  // empty, or one for each argument
  bool variadic = false;                    // VARIADIC precedes the last one
  bool with_outputs = false;                // CALL: OUT parameters have arguments too
};

struct RoutineChoice {
  RoutinePtr routine;                   // null: a built-in function fits better, or nothing does
  std::vector<size_t> parameters = {};  // of each argument
  std::vector<Oid> types = {};          // to which each argument is converted
  bool packs_array = false;             // the arguments for the VARIADIC parameter are its elements
};

class RoutineResolver {
 public:
  explicit RoutineResolver(BindContext& context) : context_(context) {}

  const RoutineSet* routines() const { return context_.options().functions.additions().routines.get(); }
  // The routines or operators that the name may mean, in the order of the search path. 42501 without USAGE on the named
  // schema.
  StatusOr<std::vector<RoutinePtr>> Visible(std::span<const std::string> name) const;
  // 42725 if the call is ambiguous.
  StatusOr<RoutineChoice> Choose(std::span<const std::string> name, const std::vector<RoutinePtr>& visible,
                                 const CallShape& call) const;
  // Built-in or user-defined.
  StatusOr<ResolvedOperator> ChooseOperator(std::span<const std::string> name, Oid left, Oid right) const;
  StatusOr<ResolvedFunction> ChooseBuiltIn(std::string_view name, std::span<const Oid> types) const;
  StatusOr<const RoutineCall*> Instantiate(const RoutinePtr& routine, std::span<const Oid> inputs,
                                           uint32_t collation = 0) const;
  // Whether the expression being bound is part of a stored definition.
  bool IsStored() const;

 private:
  template <class Resolve>
  auto AmongBuiltIns(const Resolve& resolve) const;

  BindContext& context_;
};

// "s.f(integer, b => text)"
std::string CallText(std::span<const std::string> name, const CallShape& call);

}  // namespace orrery::sql
