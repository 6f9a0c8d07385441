// pg_proc, pg_operator, pg_cast, pg_aggregate: rows from the function catalogue, so they list what this server has.
#include <algorithm>
#include <charconv>

#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/types/administrative_functions.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/ordered_set.h"
#include "sql/catalog/system_views/shown_privileges.h"
#include "sql/catalog/system_views/user_routines.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

constexpr Oid kInternalLanguage = 12;
constexpr int64_t kPgCatalog = 11;

Datum OidVector(std::span<const Oid> oids) {
  return MakeVector(oid::kOid, std::vector<int64_t>(oids.begin(), oids.end()));
}

char VolatilityLetter(Volatility volatility) {
  switch (volatility) {
    case Volatility::kImmutable: return 'i';
    case Volatility::kStable: return 's';
    case Volatility::kVolatile: break;
  }
  return 'v';
}

// What the arguments from the last one on are, if that repeats.
Oid VariadicOf(const Function& function) {
  if (!function.variadic_any || function.arguments.empty()) return 0;
  const Oid last = function.arguments.back();
  return last == oid::kAny ? last : ElementTypeOf(last);
}


// Types, modes and names of all arguments, where some are outputs.
void AddOutputs(const Function& function, Row& row) {
  if (function.outputs.empty()) return;
  std::vector<Datum> types, modes, names;
  const auto add = [&](Oid type, char mode, std::string_view name) {
    types.push_back(Datum::Int(type));
    modes.push_back(Datum::Int(mode));
    names.push_back(Datum::Bytes(name));
  };
  for (const Oid argument : function.arguments) add(argument, 'i', "from_json");
  for (const Function::Output& output : function.outputs) add(output.type, 'o', output.name);
  row[20] = Array::OfList(oid::kOid, std::move(types)).Pack();
  row[21] = Array::OfList(oid::kChar, std::move(modes)).Pack();
  row[22] = Array::OfList(oid::kText, std::move(names)).Pack();
}

constexpr size_t kProAcl = 29;
Datum GrantsOfFunction(const CatalogView& view, Oid function) {
  return GrantItems(GrantsOfBuiltIn(*view.access, view.database, BuiltInGrants::Kind::kFunction, function));
}

void Proc(const CatalogView& view, std::vector<Row>& rows) {
  const auto no = Datum::Bool(false);
  const auto zero = Datum::Int(0);
  for (const Function* f : view.functions.functions()) {
    if (!IsWanted(view, f->oid, f->name)) continue;
    const bool aggregate = f->kind == FunctionKind::kAggregate;
    const auto schema = IsAdministrative(f->oid)      ? int64_t(kOrrerySchemaId.value())
                        : f->name.starts_with("_pg_") ? int64_t(kInformationSchemaId.value())
                                                      : kPgCatalog;
    Row& row = rows.emplace_back(Row{
        Datum::Int(f->oid), Text(f->name), Datum::Int(schema), Datum::Int(kRoleOid), Datum::Int(kInternalLanguage),
        Datum::Float(1), Datum::Float(0), Datum::Int(VariadicOf(*f)), zero,
        Char(aggregate ? 'a' : 'f'), no, no, Datum::Bool(f->strict), Datum::Bool(ReturnsRows(*f)),
        Char(VolatilityLetter(f->volatility)),
        Char('s'), Datum::Int(int64_t(f->arguments.size())), Datum::Int(f->defaults), Datum::Int(f->result),
        OidVector(f->arguments)});
    row.resize(30);
    AddOutputs(*f, row);
    row[25] = Text(aggregate ? "aggregate_dummy" : f->name);  // prosrc
    row[kProAcl] = GrantsOfFunction(view, f->oid);
  }
  for (const SupportFunction& f : SupportFunctions()) {
    if (!IsWanted(view, f.oid, f.name) || view.functions.FindFunction(f.oid) != nullptr) continue;
    const std::vector<Oid> arguments = ArgumentsOf(f);
    Row& row = rows.emplace_back(Row{
        Datum::Int(f.oid), Text(f.name), Datum::Int(kPgCatalog), Datum::Int(kRoleOid), Datum::Int(kInternalLanguage),
        Datum::Float(1), Datum::Float(0), zero, zero, Char(f.kind), no, no, Datum::Bool(f.strict), Datum::Bool(f.returns_set),
        Char(f.volatility),
        Char('s'), Datum::Int(int64_t(arguments.size())), zero, Datum::Int(f.result), OidVector(arguments)});
    row.resize(30);
    row[25] = Text(f.name);
    row[kProAcl] = GrantsOfFunction(view, f.oid);
  }
  AddUserFunctions(view, rows);
}

}  // namespace

// json_to_record and its kind are made like those that return a set, for the columns that the query gives them.
bool ReturnsRows(const Function& function) { return function.rows != nullptr && !function.name.ends_with("_record"); }

std::vector<Oid> ArgumentsOf(const SupportFunction& function) {
  std::vector<Oid> out;
  for (std::string_view rest = function.arguments; !rest.empty();) {
    const size_t blank = std::min(rest.find(' '), rest.size());
    std::from_chars(rest.data(), rest.data() + blank, out.emplace_back());
    rest.remove_prefix(std::min(blank + 1, rest.size()));
  }
  return out;
}

const SupportFunction* FindSupportFunction(Oid oid) {
  const std::span<const SupportFunction> all = SupportFunctions();
  const auto found = std::ranges::lower_bound(all, oid, {}, &SupportFunction::oid);
  return found != all.end() && found->oid == oid ? &*found : nullptr;
}

namespace {

void Aggregates(const CatalogView& view, std::vector<Row>& rows) {
  const auto no = Datum::Bool(false);
  const auto zero = Datum::Int(0);
  for (const Function* f : view.functions.functions()) {
    if (f->kind != FunctionKind::kAggregate) continue;
    const auto set = OrderedSetOf(*f);
    const bool hypothetical = set && IsHypothetical(*set);
    const int64_t direct = !set ? 0 : hypothetical ? 1 : int64_t(f->arguments.size()) - 1;
    rows.push_back({Datum::Int(f->oid), Char(!set ? 'n' : hypothetical ? 'h' : 'o'), Datum::Int(direct), zero, zero,
                    zero, zero, zero, zero, zero, zero, no, no, Char('r'), Char('r'), zero, Datum::Int(f->result), zero,
                    zero, zero, Datum(), Datum()});
  }
  AddUserAggregates(view, rows);
}

void Operators(const CatalogView& view, std::vector<Row>& rows) {
  for (const Operator* op : view.functions.operators()) {
    rows.push_back({Datum::Int(op->oid), Text(op->name), Datum::Int(kPgCatalog), Datum::Int(kRoleOid),
                    Char(op->left == 0 ? 'l' : 'b'), Datum::Bool(op->merges), Datum::Bool(op->hashes),
                    Datum::Int(op->left), Datum::Int(op->right), Datum::Int(op->result), Datum::Int(op->commutator),
                    Datum::Int(op->negator), Datum::Int(op->function->oid), Datum::Int(0), Datum::Int(0)});
  }
  AddUserOperators(view, rows);
}

void Casts(const CatalogView& view, std::vector<Row>& rows) {
  int64_t oid = 10000;  // initdb numbers them too
  for (const FunctionCatalog::CastRow& cast : view.functions.casts()) {
    rows.push_back({Datum::Int(oid++), Datum::Int(cast.source), Datum::Int(cast.target), Datum::Int(cast.function),
                    Char(cast.context), Char(cast.method)});
  }
  AddUserCasts(view, rows);
}

constexpr FindingColumn kByFunction[] = {{"oid", FindingColumn::By::kBuiltIn},
                                         {"proname", FindingColumn::By::kBuiltIn}};
constexpr RowMaker kFunctionMakers[] = {
    {"pg_catalog.pg_proc", kNoTables, &Proc, kByFunction},
    {"pg_catalog.pg_aggregate", kNoTables, &Aggregates},
    {"pg_catalog.pg_operator", kNoTables, &Operators},
    {"pg_catalog.pg_cast", kNoTables, &Casts},
};

}  // namespace

std::span<const RowMaker> FunctionRowMakers() { return kFunctionMakers; }

}  // namespace orrery::sql
