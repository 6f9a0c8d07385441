#include "cache/key_place.h"

#include <utility>

#include "cache/commands.h"

namespace orrery::cache {

StatusOr<KeyPlace> PlaceOf(const runtime::Context& context, const ServerState& state, TableDirectory& directory,
                           std::string_view key) {
  KeyPlace place{.database = state.options.database, .row = ParseRowKey(key)};
  if (place.row && !place.row->database.empty()) place.database = place.row->database;
  if (!place.row) return place;
  ASSIGN_OR_RETURN(const bool is_known, directory.HasSchema(context, place.database, place.row->schema));
  if (!is_known) place = {.database = state.options.database, .row = {}};
  return place;
}

std::string NamespaceName(const ServerState& state, int number) {
  return number == 0 ? state.namespace_table : state.namespace_table + "_db" + std::to_string(number);
}

StatusOr<TableShapePtr> FindNamespace(const runtime::Context& context, const ServerState& state,
                                      TableDirectory& directory, int number) {
  const std::string name = NamespaceName(state, number);
  const std::string& database = state.options.database;
  auto table = directory.Find(context, database, state.namespace_schema, name, "");
  if (!table.ok() && table.status().sqlstate() == "42P01" && (state.makes_namespace || number > 0))
    return AbsentNamespace(database, state.namespace_schema, name);
  if (table.ok() && (*table)->kind != TableShape::Kind::kStrings) {
    return Refusal("ERR table \"" + state.namespace_schema + "." + name +
                   "\", the default for keys that name no table, is not a namespace (dbctl cache namespace)");
  }
  return table;
}

StatusOr<KeyInTable> FindInTable(const runtime::Context& context, const ServerState& state, TableDirectory& directory,
                                 KeyPlace place, std::string_view key) {
  KeyInTable found;
  if (!place.row) {
    ASSIGN_OR_RETURN(found.table, FindNamespace(context, state, directory, place.number));
    found.parts.emplace_back(key);
    return found;
  }
  RowKey& row = *place.row;
  ASSIGN_OR_RETURN(found.table, directory.Find(context, place.database, row.schema, row.table, row.index));
  if (found.table->kind == TableShape::Kind::kStrings) {
    found.parts.push_back(std::move(row.rest));
    return found;
  }
  auto parts = PartsOf(row.untagged, found.table->key.size());
  if (!parts) {
    return Refusal("ERR the key of \"" + found.table->name + "\" is " + QuotedList(found.table->key) +
                   ": values with colons between them, percent-encoded");
  }
  found.parts = std::move(*parts);
  return found;
}

}  // namespace orrery::cache
