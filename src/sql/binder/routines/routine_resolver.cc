#include "sql/binder/routines/routine_resolver.h"

#include <algorithm>
#include <functional>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/overloads.h"
#include "orrery/sql/types/range_types.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/text_search.h"
#include "sql/binder/catalog_resolver.h"

namespace orrery::sql {

namespace {

Oid VariadicElement(Oid array) {
  if (array == oid::kAnyarray) return oid::kAnyelement;
  return array == oid::kAnycompatiblearray ? oid::kAnycompatible : ElementTypeOf(array);
}

// The result has no routine if the number or the names of the arguments do not fit.
RoutineChoice MatchArguments(const RoutinePtr& routine, const CallShape& call) {
  const std::vector<RoutineParameter>& all = routine->parameters;
  std::vector<size_t> passed;
  for (size_t i = 0; i < all.size(); ++i)
    if (all[i].is_input() || call.with_outputs) passed.push_back(i);
  RoutineChoice out{routine};
  for (size_t i = 0; i < call.types.size(); ++i) {
    const bool is_named = i < call.names.size() && !call.names[i].empty();
    size_t position = out.packs_array ? passed.size() - 1 : i;
    if (is_named)
      position = size_t(std::ranges::find_if(passed, [&](size_t at) { return all[at].name == call.names[i]; }) -
                        passed.begin());
    if (position >= passed.size() || (is_named && std::ranges::count(out.parameters, passed[position]) > 0)) return {};
    const RoutineParameter& parameter = all[passed[position]];
    out.packs_array = parameter.mode == ParameterMode::kVariadic && !call.variadic;
    if (out.packs_array && is_named) return {};
    out.parameters.push_back(passed[position]);
    out.types.push_back(out.packs_array ? VariadicElement(parameter.type) : parameter.type);
  }
  for (const size_t at : passed)
    if (all[at].default_sql.empty() && std::ranges::count(out.parameters, at) == 0) return {};
  return out;
}

// The built-in functions that the binder resolves itself. The function catalog lacks these signatures, but they compete
// with routines of the same name like any other.
void AddBinderSignatures(std::string_view name, size_t count, std::vector<std::vector<Oid>>& out) {
  const auto add = [&](std::vector<Oid> types) {
    if (types.size() == count && std::ranges::count(out, types) == 0) out.push_back(std::move(types));
  };
  const auto is_one_of = [&](std::initializer_list<std::string_view> names) {
    return std::ranges::count(names, name) > 0;
  };
  if (name == "generate_series") {
    for (const Oid number : {oid::kInt4, oid::kInt8, oid::kNumeric}) {
      add({number, number});
      add({number, number, number});
    }
    for (const Oid time : {oid::kTimestamp, oid::kTimestamptz}) add({time, time, oid::kInterval});
  } else if (name == "generate_subscripts") {
    add({oid::kAnyarray, oid::kInt4});
    add({oid::kAnyarray, oid::kInt4, oid::kBool});
  } else if (name == "unnest") {
    for (const Oid type : {oid::kAnyarray, kAnymultirange, kTsVector}) add({type});
  } else if (name == "array_agg") {
    for (const Oid type : {oid::kAnyarray, oid::kAnynonarray}) add({type});
  } else if (is_one_of({"regexp_split_to_table", "string_to_table"})) {
    add({oid::kText, oid::kText});
    add({oid::kText, oid::kText, oid::kText});
  } else if (is_one_of({"row_number", "rank", "dense_rank", "percent_rank", "cume_dist", "unique_rowid"})) {
    add({});
  } else if (name == "ntile") {
    add({oid::kInt4});
  }
  if (is_one_of({"lag", "lead", "first_value", "last_value"})) add({oid::kAnyelement});
  if (is_one_of({"lag", "lead", "nth_value"})) add({oid::kAnyelement, oid::kInt4});
  if (is_one_of({"lag", "lead"})) add({oid::kAnycompatible, oid::kInt4, oid::kAnycompatible});
}

// A routine in a schema that the search path names before pg_catalog replaces a built-in one of the same signature.
void HideBuiltIns(CatalogReader& catalog, const std::vector<RoutinePtr>& visible, const CallShape& call,
                  std::vector<std::vector<Oid>>& built_in) {
  if (built_in.empty()) return;
  const std::vector<std::string> path = catalog.SearchPath();
  const auto system = std::ranges::find(path, "pg_catalog");
  for (auto schema = path.begin(); system != path.end() && schema != system; ++schema) {
    for (const RoutinePtr& routine : visible) {
      if (routine->schema != catalog.FindSchema(*schema)) continue;
      if (const RoutineChoice choice = MatchArguments(routine, call); choice.routine)
        std::erase(built_in, choice.types);
    }
  }
}

// `signatures` are the built-in ones. A signature hides an equal one later on the search path.
StatusOr<RoutineChoice> ChooseAmong(const FunctionCatalog& functions, std::vector<std::vector<Oid>> signatures,
                                    const std::vector<RoutinePtr>& visible, const CallShape& call,
                                    const std::function<Status()>& ambiguous) {
  std::vector<RoutineChoice> choices(signatures.size());
  for (const RoutinePtr& routine : visible) {
    RoutineChoice choice = MatchArguments(routine, call);
    if (!choice.routine) continue;
    if (const auto same = std::ranges::find(signatures, choice.types); same != signatures.end()) {
      RoutineChoice& other = choices[size_t(same - signatures.begin())];
      if (!other.routine || other.routine->schema != routine->schema) continue;
      if (other.packs_array != choice.packs_array) {
        if (other.packs_array) other = std::move(choice);
        continue;
      }
    }
    signatures.push_back(choice.types);
    choices.push_back(std::move(choice));
  }
  const std::vector<size_t> best = BestSignatures(functions, signatures, call.types);
  if (best.empty() || !choices[best.back()].routine) return RoutineChoice();
  if (best.size() > 1) return ambiguous();
  RoutineChoice& chosen = choices[best[0]];
  RETURN_IF_ERROR(ResolvePolymorphicTypes(functions, signatures[best[0]], call.types, chosen.types));
  return std::move(chosen);
}

}  // namespace

std::string CallText(std::span<const std::string> name, const CallShape& call) {
  std::string out;
  for (const std::string& part : name) out += (out.empty() ? "" : ".") + part;
  out += "(";
  for (size_t i = 0; i < call.types.size(); ++i) {
    if (i > 0) out += ", ";
    if (i < call.names.size() && !call.names[i].empty()) out += call.names[i] + " => ";
    out += TypeName(call.types[i]);
  }
  return out + ")";
}

bool RoutineResolver::IsStored() const {
  const BindNesting& nesting = context_.nesting();
  const bool is_in_query = context_.is_in_stored_query();
  return nesting.expr != nullptr ? nesting.expr->is_stored || (is_in_query && !nesting.expr->in_routine) : is_in_query;
}

// A stored definition spells out the casts of its arguments, so a cast that was created later must not add candidates.
// Only defaults that older releases have stored can need the second attempt.
template <class Resolve>
auto RoutineResolver::AmongBuiltIns(const Resolve& resolve) const {
  const FunctionCatalog& functions = context_.options().functions;
  if (!functions.additions().casts.empty() && IsStored()) {
    if (auto chosen = resolve(*functions.With({})); chosen.ok()) return chosen;
  }
  return resolve(functions);
}

StatusOr<ResolvedFunction> RoutineResolver::ChooseBuiltIn(std::string_view name, std::span<const Oid> types) const {
  return AmongBuiltIns([&](const FunctionCatalog& among) { return ResolveFunction(among, name, types); });
}

StatusOr<std::vector<RoutinePtr>> RoutineResolver::Visible(std::span<const std::string> name) const {
  std::vector<RoutinePtr> out;
  if (routines() == nullptr) return out;
  // A routine on the reader's search path must not change the meaning of a stored definition.
  const bool is_stored = IsStored();
  const bool is_qualified = name.size() > 1;
  if (const Oid marked = is_qualified ? MarkedRoutine(name[0]) : 0) {
    const RoutinePtr routine = routines()->Find(marked);
    if (routine && routine->kind <= RoutineKind::kOperator &&
        (is_stored || routine->database == context_.options().catalog.database()))
      out.push_back(routine);
    return out;
  }
  const std::span<const RoutinePtr> named = routines()->Named(name.back());
  if (named.empty() || is_stored) return out;
  CatalogReader& catalog = context_.options().catalog;
  ASSIGN_OR_RETURN(const AccessPtr access, catalog.FindAccess(context_.runtime_context()));
  const SessionInfo* const session = context_.options().format.session;
  const RoleDescriptor* const user = session != nullptr ? access->Find(session->current_user()) : nullptr;
  if (is_qualified && context_.options().role != 0) {  // another role may lack USAGE on the schema
    context_.MarkNamesTypes();
    context_.policies().made_for = context_.options().role;
  }
  for (const std::string& schema : is_qualified ? std::vector{name[name.size() - 2]} : catalog.SearchPath()) {
    const DescriptorId id = catalog.FindSchema(schema);
    const bool is_temporary = catalog.temporary() != nullptr && catalog.temporary()->id == id;
    if (!id || (is_temporary && !is_qualified)) continue;
    if (is_temporary) context_.MarkUncacheable();
    if (user != nullptr && !is_temporary && (SchemaPrivileges(*access, user->id, id).held & privilege::kUsage) == 0) {
      if (is_qualified) return PermissionDenied("schema", schema);
      continue;
    }
    for (const RoutinePtr& routine : named) {
      if (routine->schema == id && routine->kind <= RoutineKind::kOperator && std::ranges::count(out, routine) == 0)
        out.push_back(routine);
    }
  }
  return out;
}

StatusOr<RoutineChoice> RoutineResolver::Choose(std::span<const std::string> name,
                                                const std::vector<RoutinePtr>& visible, const CallShape& call) const {
  const FunctionCatalog& functions = context_.options().functions;
  std::vector<std::vector<Oid>> built_in;
  if (name.size() == 1 && call.names.empty()) {
    built_in = BuiltInSignatures(functions, name[0], call.types.size());
    AddBinderSignatures(name[0], call.types.size(), built_in);
  }
  HideBuiltIns(context_.options().catalog, visible, call, built_in);
  return ChooseAmong(functions, std::move(built_in), visible, call, [&] {
    const std::string kind = call.with_outputs ? "procedure" : "function";
    return context_.Error("42725", kind + " " + CallText(name, call) + " is not unique")
        .WithHint("Could not choose a best candidate " + kind + ". You might need to add explicit type casts.");
  });
}

StatusOr<ResolvedOperator> RoutineResolver::ChooseOperator(std::span<const std::string> name, Oid left,
                                                           Oid right) const {
  const FunctionCatalog& functions = context_.options().functions;
  ASSIGN_OR_RETURN(std::vector<RoutinePtr> visible, Visible(name));
  std::erase_if(visible, [](const RoutinePtr& routine) { return routine->kind != RoutineKind::kOperator; });
  if (visible.empty())
    return AmongBuiltIns(
        [&](const FunctionCatalog& among) { return ResolveOperator(among, name.back(), left, right); });
  const auto operands = [](Oid a, Oid b) { return a == oid::kInvalid ? std::vector{b} : std::vector{a, b}; };
  std::vector<std::vector<Oid>> built_in;
  for (const Operator* const op : functions.OperatorOverloads(name.size() == 1 ? name[0] : "")) {
    if ((op->left == oid::kInvalid) == (left == oid::kInvalid)) built_in.push_back(operands(op->left, op->right));
  }
  HideBuiltIns(context_.options().catalog, visible, {operands(left, right)}, built_in);
  const auto exists = [&](const std::vector<Oid>& types) {
    return std::ranges::count(built_in, types) > 0 ||
           std::ranges::count(visible, types, &RoutineDescriptor::InputTypes) > 0;
  };
  // An unknown literal is first assumed to have the type of the other operand, and then both to have its base type.
  std::vector<Oid> assumed = operands(left == oid::kUnknown ? right : left, right == oid::kUnknown ? left : right);
  if ((left == oid::kUnknown || right == oid::kUnknown) && !exists(assumed)) {
    for (Oid& type : assumed) type = BaseTypeOf(type);
  }
  const bool is_exact = exists(assumed);
  const auto ambiguous = [&] {
    return context_.Error(
        "42725", "operator is not unique: " + (left == oid::kInvalid ? "" : FormatType({left}) + " ") + name.back() +
                     " " + FormatType({right}));
  };
  ASSIGN_OR_RETURN(const RoutineChoice choice, ChooseAmong(functions, std::move(built_in), visible,
                                                           {is_exact ? assumed : operands(left, right)}, ambiguous));
  if (!choice.routine) return ResolveOperator(functions, name.back(), left, right);
  ASSIGN_OR_RETURN(const RoutineCall* const call, Instantiate(choice.routine, choice.types));
  context_.NoteCall(call->scalar);
  const Operator& op = context_.mode().folds ? call->executed : call->written;
  return ResolvedOperator{&op, op.left, op.right, op.result};
}

StatusOr<const RoutineCall*> RoutineResolver::Instantiate(const RoutinePtr& routine, std::span<const Oid> inputs,
                                                          uint32_t collation) const {
  ASSIGN_OR_RETURN(const RoutineCall* const call,
                   routines()->instances().Get(context_.options().functions, routine, inputs, collation));
  CatalogResolver catalog(context_);
  for (const Oid type : call->types) RETURN_IF_ERROR(catalog.UseRowType(type));
  RETURN_IF_ERROR(catalog.UseRowType(call->scalar.result));
  return call;
}

}  // namespace orrery::sql
