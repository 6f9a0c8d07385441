// How much relations and databases take: PostgreSQL documentation, table 9.96. What CatalogInfo says of them.
#include "sql/types/functions/size_functions_catalog.h"

#include "orrery/sql/types/catalog_info.h"
#include "sql/types/errors.h"

namespace orrery::sql {
namespace {

StatusOr<CatalogInfo*> SizesOf(const EvalContext& context) {
  CatalogInfo* const catalog = context.format.session ? context.format.session->catalog_info() : nullptr;
  if (catalog == nullptr) return UnsupportedError("this function without a catalog");
  return catalog;
}

Status SetSize(const StatusOr<std::optional<int64_t>>& size, Datum* out) {
  if (!size.ok()) return size.status();
  *out = *size ? Datum::Int(**size) : Datum();
  return OkStatus();
}

template <CatalogInfo::SizeOf kPart>
Status SizeOfRelation(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, SizesOf(c));
  return SetSize(catalog->RelationSize(Oid(a[0].as_int()), kPart), out);
}

// The other forks are of PostgreSQL's own bookkeeping.
Status SizeOfFork(EvalContext& c, Args a, Datum* out) {
  const std::string_view fork = a[1].as_bytes();
  if (fork == "main") return SizeOfRelation<CatalogInfo::SizeOf::kItself>(c, a, out);
  if (fork != "fsm" && fork != "vm" && fork != "init")
    return InvalidParameter("invalid fork name")
        .WithHint("Valid fork names are \"main\", \"fsm\", \"vm\", and \"init\".");
  *out = Datum::Int(0);
  return OkStatus();
}

Status SizeOfDatabase(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, SizesOf(c));
  if (a[0].kind() != Datum::Kind::kBytes) return SetSize(catalog->DatabaseSize(Oid(a[0].as_int())), out);
  ASSIGN_OR_RETURN(const std::optional<Oid> database, catalog->FindDatabase(a[0].as_bytes()));
  if (database) return SetSize(catalog->DatabaseSize(*database), out);
  return {Code::kNotFound, "3D000", "database \"" + std::string(a[0].as_bytes()) + "\" does not exist"};
}

// All data are in the one that pg_tablespace calls the default.
Status SizeOfTablespace(EvalContext& c, Args a, Datum* out) {
  constexpr int64_t kDefault = 1663;
  constexpr int64_t kGlobal = 1664;
  const bool by_name = a[0].kind() == Datum::Kind::kBytes;
  const std::string name = by_name ? std::string(a[0].as_bytes()) : "";
  const bool is_default = by_name ? name == "pg_default" : a[0].as_int() == kDefault;
  const bool is_global = by_name ? name == "pg_global" : a[0].as_int() == kGlobal;
  if (by_name && !is_default && !is_global)
    return {Code::kNotFound, "42704", "tablespace \"" + name + "\" does not exist"};
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, SizesOf(c));
  if (is_default) return SetSize(catalog->DatabaseSize(std::nullopt), out);
  *out = is_global ? Datum::Int(0) : Datum();
  return OkStatus();
}

}  // namespace

void RegisterCatalogSizes(EvaluatorTable& table) {
  using enum CatalogInfo::SizeOf;
  table.Add("pg_total_relation_size", &SizeOfRelation<kWhole>);
  table.Add("pg_table_size", &SizeOfRelation<kRows>);
  table.Add("pg_indexes_size", &SizeOfRelation<kIndexes>);
  table.Add("sql_pg_relation_size_2325", &SizeOfRelation<kItself>);
  table.Add("pg_relation_size", &SizeOfFork);
  table.Add("pg_database_size_oid", &SizeOfDatabase);
  table.Add("pg_database_size_name", &SizeOfDatabase);
  table.Add("pg_tablespace_size_oid", &SizeOfTablespace);
  table.Add("pg_tablespace_size_name", &SizeOfTablespace);
}

}  // namespace orrery::sql
