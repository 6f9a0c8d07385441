#include "cache/key_place.h"

#include <utility>

#include "cache/commands.h"
#include "cache/row_keys.h"
#include "orrery/cache/namespace_sql.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/team_settings.h"

namespace orrery::cache {
namespace {

// Whether an ordinary role may have chosen the first names of the key. Keys in `public` have never been plain.
bool IsNamedByOrdinaryRole(const sql::Access& access, const sql::DatabaseDescriptor& database, const RowKey& row) {
  const auto is_ordinary = [&](sql::RoleId owner) { return owner != 0 && !access.IsSuperuser(owner); };
  if (!row.database.empty() && is_ordinary(database.owner)) return true;
  const sql::SchemaDescriptor* const schema = access.FindSchema(database.id, row.schema);
  return row.schema != "public" && (schema == nullptr || is_ordinary(schema->owner));
}

// Whether the namespace has a key that begins with `head`, which ends with a colon.
StatusOr<bool> HasPlainKeys(const runtime::Context& context, const ServerState& state, TableDirectory& directory,
                            std::string head, int number) {
  const auto plain = FindNamespace(context, state, directory, number);
  if (plain.status().code() == Code::kNotFound || IsRefusal(plain.status())) return false;
  RETURN_IF_ERROR(plain.status());
  if ((*plain)->is_absent || !state.services.has_rows) return false;
  const auto start = RowKeyOf(*(*plain)->table, {&head, 1});
  ++head.back();
  const auto end = RowKeyOf(*(*plain)->table, {&head, 1});
  if (!start || !end || *start >= *end) return false;
  return directory.Decide(*start, [&] { return state.services.has_rows(context, *start, *end); });
}

// A role must not capture the plain keys of others by creating a database or schema with a matching name.
StatusOr<bool> NamesRow(const runtime::Context& context, const ServerState& state, TableDirectory& directory,
                        const KeyPlace& place, std::string_view key) {
  ASSIGN_OR_RETURN(const bool is_known, directory.HasSchema(context, place.database, place.row->schema));
  if (!is_known) return false;
  if (place.database == state.options.database && place.row->schema == state.namespace_schema) return true;
  const sql::Access& access = directory.access();
  const sql::DatabaseDescriptor& database = *access.FindDatabase(place.database);
  if (!IsNamedByOrdinaryRole(access, database, *place.row)) return true;
  auto choice = sql::FindStoredSetting(database.settings, sql::kRedisRows);
  if (!choice) choice = sql::FindStoredSetting(access.cluster().settings, sql::kRedisRows);
  if (choice && *choice != "auto") return *choice == "on";
  std::string head(key.substr(0, key.find(':') + 1));
  ASSIGN_OR_RETURN(const bool is_taken, HasPlainKeys(context, state, directory, std::move(head), place.number));
  return !is_taken;
}

// Any role with CREATE on the schema can take the name of a numbered database. Clients use that table only if its owner
// can already read and change their keys in database 0, or if they share its role.
Status CheckOwnerOfNumbered(const runtime::Context& context, const ServerState& state, TableDirectory& directory,
                            const TableShape& numbered) {
  const sql::RoleId owner = sql::OwnerOf(numbered.table->descriptor), client = directory.client();
  if (client == 0 || client == owner || directory.access().IsSuperuser(owner)) return OkStatus();
  ASSIGN_OR_RETURN(const TableShapePtr first, FindNamespace(context, state, directory, 0));
  const sql::Access& access = directory.access();
  if (first->is_absent || (!access.IsSuperuser(client) && access.IsMember(client, owner))) return OkStatus();
  constexpr sql::Privileges kNeeded = sql::privilege::kSelect | sql::privilege::kUpdate;
  if ((sql::TablePrivileges(access, owner, *first->table).held & kNeeded) == kNeeded) return OkStatus();
  const sql::SchemaDescriptor* const schema = access.FindSchema(numbered.table->descriptor.schema);
  if (schema != nullptr && sql::IsOwner(access, owner, schema->owner)) return OkStatus();
  return Refusal("NOPERM table " + numbered.from + " belongs to role \"" + std::string(access.NameOf(owner)) +
                 "\": change its owner, or grant that role SELECT and UPDATE on " + first->from);
}

}  // namespace

StatusOr<KeyPlace> PlaceOf(const runtime::Context& context, const ServerState& state, TableDirectory& directory,
                           std::string_view key, int number) {
  KeyPlace place{.database = state.options.database, .row = ParseRowKey(key), .number = number};
  if (place.row && !place.row->database.empty()) place.database = place.row->database;
  if (!place.row) return place;
  ASSIGN_OR_RETURN(const bool names_row, NamesRow(context, state, directory, place, key));
  if (!names_row) place = {.database = state.options.database, .row = {}, .number = number};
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
  if (!table.ok() || number == 0) return table;
  RETURN_IF_ERROR(CheckOwnerOfNumbered(context, state, directory, **table));
  if (!(*table)->has_types) return table;
  const auto items = directory.Find(context, database, state.namespace_schema, ItemsName(name), "");
  if (items.status().sqlstate() == "42P01") return table;  // strings still work
  RETURN_IF_ERROR(items.status());
  RETURN_IF_ERROR(CheckOwnerOfNumbered(context, state, directory, **items));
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
