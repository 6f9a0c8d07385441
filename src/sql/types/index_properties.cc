// PostgreSQL documentation, tables 9.72 and 9.73. The answers are those of the access method that the index names.
#include "sql/types/index_properties.h"

#include <optional>
#include <string_view>

#include "orrery/sql/types/catalog_info.h"
#include "sql/types/errors.h"
#include "sql/types/text/string_helpers.h"

namespace orrery::sql {
namespace {

using IndexShape = CatalogInfo::IndexShape;

StatusOr<std::optional<IndexShape>> ShapeOfIndex(const EvalContext& context, const Datum& index) {
  CatalogInfo* const catalog = context.format.session ? context.format.session->catalog_info() : nullptr;
  if (catalog == nullptr) return UnsupportedError("this function without a catalog");
  return catalog->ShapeOf(Oid(index.as_int()));
}

Status IndexHasProperty(EvalContext& context, Args args, Datum* out) {
  ASSIGN_OR_RETURN(const std::optional<IndexShape> index, ShapeOfIndex(context, args[0]));
  const auto asks = [&](std::string_view property) { return EqualsIgnoringCase(args[1].as_bytes(), property); };
  *out = Datum();
  if (!index) return OkStatus();
  if (asks("clusterable")) *out = Datum::Bool(index->method == IndexShape::Method::kBtree);
  if (asks("index_scan") || asks("backward_scan")) *out = Datum::Bool(index->method != IndexShape::Method::kGin);
  if (asks("bitmap_scan")) *out = Datum::Bool(true);
  return OkStatus();
}

Status IndexColumnHasProperty(EvalContext& context, Args args, Datum* out) {
  ASSIGN_OR_RETURN(const std::optional<IndexShape> index, ShapeOfIndex(context, args[0]));
  const auto asks = [&](std::string_view property) { return EqualsIgnoringCase(args[2].as_bytes(), property); };
  const int64_t column = args[1].as_int();
  *out = Datum();
  if (!index || column < 1 || size_t(column) > index->keys.size() + index->included) return OkStatus();
  const bool is_btree = index->method == IndexShape::Method::kBtree;
  const bool is_key = size_t(column) <= index->keys.size();
  if (asks("returnable")) *out = Datum::Bool(is_btree);
  if (asks("orderable")) *out = Datum::Bool(is_btree && is_key);
  if (asks("distance_orderable")) *out = Datum::Bool(false);
  if (!is_key) return OkStatus();
  const IndexShape::Key& key = index->keys[size_t(column) - 1];
  if (asks("asc")) *out = Datum::Bool(is_btree && !key.is_descending);
  if (asks("desc")) *out = Datum::Bool(is_btree && key.is_descending);
  if (asks("nulls_first")) *out = Datum::Bool(is_btree && key.has_nulls_first);
  if (asks("nulls_last")) *out = Datum::Bool(is_btree && !key.has_nulls_first);
  if (asks("search_array") || asks("search_nulls")) *out = Datum::Bool(is_btree);
  return OkStatus();
}

}  // namespace

void RegisterIndexProperties(EvaluatorTable& table) {
  table.Add("pg_index_has_property", &IndexHasProperty);
  table.Add("pg_index_column_has_property", &IndexColumnHasProperty);
}

}  // namespace orrery::sql
