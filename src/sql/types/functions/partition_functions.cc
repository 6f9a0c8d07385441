// The functions that describe partition trees.
#include <algorithm>

#include "orrery/sql/types/catalog_info.h"
#include "orrery/sql/types/partition_hash.h"
#include "orrery/sql/types/quoted_identifiers.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {
namespace {

StatusOr<CatalogInfo*> PartitionCatalog(const EvalContext& context) {
  CatalogInfo* const catalog = context.format.session != nullptr ? context.format.session->catalog_info() : nullptr;
  if (catalog == nullptr) return UnsupportedError("this function without a catalog");
  return catalog;
}

template <CatalogInfo::Text (CatalogInfo::*kMethod)(Oid)>
Status PartitionText(EvalContext& context, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, PartitionCatalog(context));
  ASSIGN_OR_RETURN(const std::optional<std::string> text, (catalog->*kMethod)(Oid(a[0].as_int())));
  *out = text ? Datum::Bytes(*text) : Datum();
  if (text && context.format.dialect == Dialect::k17)
    *out = Datum::Bytes(WithLaterKeywordsQuoted(*text, GeneratedText::kStatement));
  return OkStatus();
}

Status PartitionAncestors(EvalContext& context, Args a, const EmitRow& emit) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, PartitionCatalog(context));
  for (Datum relation = a[0]; relation.as_int() != 0;) {
    ASSIGN_OR_RETURN(const CatalogInfo::PartitionLinks links, catalog->LinksOf(Oid(relation.as_int())));
    if (links.parent != 0 || links.is_partitioned) RETURN_IF_ERROR(emit({&relation, 1}));
    relation = Datum::Int(links.parent);
  }
  return OkStatus();
}

Status PartitionRoot(EvalContext& context, Args a, Datum* out) {
  *out = Datum();
  return PartitionAncestors(context, a, [&](Args row) { return SetInt(row[0].as_int(), out); });
}

Status PartitionTree(EvalContext& context, Args a, const EmitRow& emit) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, PartitionCatalog(context));
  std::vector<std::pair<Oid, int>> tree{{Oid(a[0].as_int()), 0}};
  for (size_t i = 0; i < tree.size(); ++i) {
    const auto [relation, level] = tree[i];
    ASSIGN_OR_RETURN(const CatalogInfo::PartitionLinks links, catalog->LinksOf(relation));
    if (links.parent == 0 && !links.is_partitioned) break;
    const Datum row[] = {Datum::Int(relation), links.parent != 0 ? Datum::Int(links.parent) : Datum(),
                         Datum::Bool(!links.is_partitioned), Datum::Int(level)};
    RETURN_IF_ERROR(emit(row));
    for (const Oid child : links.children) tree.emplace_back(child, level + 1);
  }
  return OkStatus();
}

// The arguments are a table, the modulus, the remainder and the key.
Status SatisfiesHashPartition(EvalContext& context, Args a, Datum* out) {
  constexpr size_t kKey = 3;
  *out = Datum::Bool(false);
  if (std::ranges::any_of(a.first(kKey), &Datum::is_null)) return OkStatus();
  if (a[2].as_int() < 0 || a[2].as_int() >= a[1].as_int())
    return {Code::kInvalidArgument, "22023", "remainder for hash partition must be less than modulus"};
  const std::span<const Oid> types = context.argument_types.subspan(kKey);
  if (!std::ranges::all_of(types, HasPartitionHash)) return UnsupportedError("hash partitioning by this type");
  *out = Datum::Bool(PartitionHash(types, a.subspan(kKey)) % uint64_t(a[1].as_int()) == uint64_t(a[2].as_int()));
  return OkStatus();
}

}  // namespace

void RegisterPartitionFunctions(EvaluatorTable& table) {
  table.Add("pg_get_partkeydef", &PartitionText<&CatalogInfo::PartitionKeyDefinition>);
  table.Add("pg_get_partition_constraintdef", &PartitionText<&CatalogInfo::PartitionCondition>);
  table.Add("pg_partition_root", &PartitionRoot);
  table.AddTyped("satisfies_hash_partition", &SatisfiesHashPartition);
  table.AddRows("pg_partition_ancestors", &PartitionAncestors);
  table.AddRows("pg_partition_tree", &PartitionTree);
}

}  // namespace orrery::sql
