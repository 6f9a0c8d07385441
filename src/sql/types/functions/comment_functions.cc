// obj_description() and its kin: comments on objects, by the catalog that has them.
#include <algorithm>
#include <iterator>

#include "orrery/sql/types/catalog_info.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {

namespace {

struct CatalogName {
  std::string_view name;
  Oid oid;
};
constexpr CatalogName kCatalogs[] = {
    {"pg_type", 1247},         {"pg_proc", 1255},        {"pg_class", 1259},         {"pg_authid", 1260},
    {"pg_database", 1262},     {"pg_cast", 2605},        {"pg_constraint", 2606},    {"pg_language", 2612},
    {"pg_namespace", 2615},    {"pg_operator", 2617},    {"pg_rewrite", 2618},       {"pg_trigger", 2620},
    {"pg_extension", 3079},    {"pg_policy", 3256},      {"pg_statistic_ext", 3381}, {"pg_collation", 3456},
    {"pg_subscription", 6100}, {"pg_publication", 6104}, {"pg_ts_config", 3602}};

Status Describe(EvalContext& c, std::optional<Oid> class_oid, Oid object, int64_t part, Datum* out) {
  *out = Datum();
  CatalogInfo* const catalog = c.format.session == nullptr ? nullptr : c.format.session->catalog_info();
  if (catalog == nullptr) return OkStatus();
  ASSIGN_OR_RETURN(const std::optional<std::string> text, catalog->CommentOn(class_oid, object, part));
  if (text) *out = Datum::Bytes(*text);
  return OkStatus();
}

// Of an object in the catalog of that name.
Status OfObjectIn(EvalContext& c, Args a, Datum* out) {
  const auto* const found = std::find_if(std::begin(kCatalogs), std::end(kCatalogs),
                                         [&](const CatalogName& catalog) { return catalog.name == a[1].as_bytes(); });
  *out = Datum();
  return found == std::end(kCatalogs) ? OkStatus() : Describe(c, found->oid, Oid(a[0].as_int()), 0, out);
}
Status OfObject(EvalContext& c, Args a, Datum* out) { return Describe(c, std::nullopt, Oid(a[0].as_int()), 0, out); }
Status OfColumn(EvalContext& c, Args a, Datum* out) {
  constexpr Oid kRelations = 1259;
  return Describe(c, kRelations, Oid(a[0].as_int()), a[1].as_int(), out);
}

}  // namespace

void RegisterCommentFunctions(EvaluatorTable& table) {
  table.Add("sql_obj_description_1215", &OfObjectIn);
  table.Add("sql_shobj_description_1993", &OfObjectIn);
  table.Add("sql_obj_description_1348", &OfObject);
  table.Add("sql_col_description_1216", &OfColumn);
}

}  // namespace orrery::sql
