#include "sql/catalog/deparse/view_origins.h"

#include <algorithm>
#include <vector>

#include "orrery/base/hash.h"

namespace orrery::sql {
namespace {

const ParsedFrom* FindFromItem(const ParsedFrom& item, const std::string& alias) {
  if (item.alias.name == alias) return &item;
  const ParsedFrom* const left = item.left ? FindFromItem(*item.left, alias) : nullptr;
  return left != nullptr || !item.right ? left : FindFromItem(*item.right, alias);
}

// The position of the name in the first of the lists that is not empty.
size_t PositionAmong(const std::string& name, const std::vector<std::vector<std::string>>& lists) {
  for (const std::vector<std::string>& names : lists)
    if (!names.empty()) return size_t(std::ranges::find(names, name) - names.begin());
  return 0;
}

// Zero for a computed column. ReadStoredQuery has qualified every column and named every target.
PartId OriginOfTarget(const ParsedSelect* query, size_t position, const RelationLookup& lookup) {
  std::vector<const ParsedCte*> ctes;  // the visible ones, the innermost last
  while (position < query->targets.size()) {
    for (const ParsedCte& cte : query->ctes) ctes.push_back(&cte);
    const ParsedExpr& column = *query->targets[position].expr;
    if (column.kind != ParsedExpr::Kind::kColumn || column.names.size() != 2) break;
    const ParsedFrom* item = nullptr;
    for (const ParsedFromPtr& root : query->from) item = item != nullptr ? item : FindFromItem(*root, column.names[0]);
    if (item == nullptr) break;
    std::vector<std::string> own, listed;
    if (!item->table.schema.empty()) {
      const StatusOr<DescriptorPtr> table = lookup(item->table);
      if (!table.ok() || !*table) break;
      for (const ColumnDescriptor& one : (*table)->columns) own.push_back(one.name);
      position = PositionAmong(column.names[1], {item->alias.columns, own});
      return position < own.size() ? PartId{Oid((*table)->id.value()), (*table)->columns[position].id} : PartId();
    }
    for (query = item->subquery.get(); query == nullptr && !ctes.empty(); ctes.pop_back()) {
      if (ctes.back()->name != item->table.name) continue;
      query = ctes.back()->query.get();
      listed = ctes.back()->columns;
    }
    if (query == nullptr) break;
    for (const ParsedTarget& target : query->targets)
      own.push_back(own.size() < listed.size() ? listed[own.size()] : target.alias);
    position = PositionAmong(column.names[1], {item->alias.columns, own});
  }
  return {};
}

}  // namespace

std::string RuleActionOf(const Table& view, const RelationLookup& lookup) {
  const StatusOr<ParsedSelectPtr> query = ReadStoredQuery(view.descriptor.view.query_sql, lookup, QueryUse::kShow);
  std::string targets;
  for (size_t i = 0; i < view.columns().size() && !view.columns()[i].hidden; ++i) {
    const PartId origin = query.ok() ? OriginOfTarget(query->get(), i, lookup) : PartId();
    targets += std::string(i == 0 ? "(" : " ") + "{TARGETENTRY :resno " + std::to_string(i + 1) + " :resorigtbl " +
               std::to_string(origin.object) + " :resorigcol " + std::to_string(origin.number) + " :resjunk false}";
  }
  return "({QUERY :commandType 1 :targetList " + (targets.empty() ? "<>" : targets + ")") +
         " :onConflict <> :storedQuery " + HexEncode(view.descriptor.view.query_sql) + "})";
}

}  // namespace orrery::sql
