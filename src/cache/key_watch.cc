#include "cache/key_watch.h"

#include <algorithm>
#include <utility>

#include "cache/key_access.h"
#include "cache/key_place.h"
#include "cache/row_keys.h"
#include "cache/table_directory.h"
#include "orrery/cache/key_name.h"
#include "orrery/cache/namespace_sql.h"
#include "orrery/kv/api/keys.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/oid.h"
#include "orrery/sql/types/row_codec.h"

namespace orrery::cache {
namespace {

constexpr Duration kLook = 200ms;
constexpr Duration kCatalogTimeout = 1s;

bool WantsName(const Broadcasts::Client& client, std::string_view name) {
  const auto begins = [&](const std::string& prefix) { return name.starts_with(prefix); };
  return client.prefixes.empty() || std::any_of(client.prefixes.begin(), client.prefixes.end(), begins);
}

// Whether some key that begins so may be wanted.
bool MayWant(const Broadcasts::Client& client, std::string_view beginning) {
  const auto fits = [&](const std::string& p) { return p.starts_with(beginning) || beginning.starts_with(p); };
  return client.prefixes.empty() || std::any_of(client.prefixes.begin(), client.prefixes.end(), fits);
}

}  // namespace

void KeyWatch::Run(const runtime::Context& context) {
  KeyTracker& tracker = *state_.services.tracker;
  while (!context.cancelled()) {
    const std::vector<std::string> written = tracker.AwaitWritten(context, kLook);
    state_.waiting_clients.WakeDue(state_.services.runtime.clock().MonoNow());
    if (!tracker.is_listening() || context.cancelled()) continue;
    const bool have_rules_changed = HaveRulesChanged(context);
    const bool has_lost_node = HasLostNode();
    if (have_rules_changed || has_lost_node) tracker.TellAllClients();
    tracker.TellEnded(sql::FromUnixUs(state_.services.runtime.clock().WallNowNs() / 1000));
    if (!written.empty()) Broadcast(context, written);
  }
}

bool KeyWatch::HaveRulesChanged(const runtime::Context& context) {
  sql::Catalog& catalog = state_.services.catalog;
  const uint64_t generation = catalog.generation();
  bool have_changed = std::exchange(generation_, generation) != generation;
  if (!access_ || !catalog.IsCurrent(*access_)) {
    const auto access = catalog.FindAccess(context.WithTimeout(kCatalogTimeout));
    have_changed = have_changed || !access_ || !access.ok() || (*access)->version() != access_->version();
    access_ = access.ok() ? *access : nullptr;
  }
  if (have_changed) knows_tables_ = false;
  return have_changed;
}

// What a node that is cut off does not hear of, the others may change.
bool KeyWatch::HasLostNode() {
  std::vector<uint64_t> silent = state_.services.silent_nodes();
  std::sort(silent.begin(), silent.end());
  const bool has_more = !std::includes(silent_.begin(), silent_.end(), silent.begin(), silent.end());
  silent_ = std::move(silent);
  return has_more;
}

Status KeyWatch::ReadTables(const runtime::Context& context) {
  tables_.clear();
  for (const sql::DatabaseDescriptor& database : access_->databases()) {
    const auto reader = state_.services.catalog.BeginTxn();
    reader->SetDatabase(database.id);
    reader->SetAccess(access_);
    auto tables = reader->ListTables(context);
    reader->OnRolledBack(sql::CatalogTxn::End::kRolledBack);
    RETURN_IF_ERROR(tables.status());
    const bool is_own = database.name == state_.options.database;
    for (sql::TablePtr& table : *tables) {
      if (!table->has_primary_key() || tables_.contains(table->descriptor.storage.value())) continue;
      bool is_default = false;
      for (int n = 0; is_own && table->schema_name == state_.namespace_schema && n < kNumberedDatabases; ++n)
        is_default |= table->name() == NamespaceName(state_, n);
      const uint64_t storage = table->descriptor.storage.value();
      Named named{.table = table,
                  .prefix = TablePrefix(is_own ? "" : database.name, table->schema_name, table->name()),
                  .is_string = IsNamespace(*table),
                  .is_default = is_default,
                  .elements = nullptr};
      if (named.is_string) AddElements(*tables, named);
      tables_.insert_or_assign(storage, std::move(named));
    }
  }
  knows_tables_ = true;
  return OkStatus();
}

// Those of its lists, sets and hashes are told by the same names.
void KeyWatch::AddElements(const std::vector<sql::TablePtr>& tables, const Named& named) {
  const std::string name = ItemsName(named.table->name());
  for (const sql::TablePtr& table : tables) {
    if (table->name() != name || table->schema_name != named.table->schema_name || !table->has_primary_key()) continue;
    if (table->key()[0].type != sql::oid::kText || named.table->columns().back().name != "type") continue;
    Named elements = named;
    elements.elements = table;
    tables_.insert_or_assign(table->descriptor.storage.value(), std::move(elements));
  }
}

void KeyWatch::Broadcast(const runtime::Context& context, const std::vector<std::string>& rows) {
  const std::vector<Broadcasts::Client> clients = state_.broadcasts.List();
  if (clients.empty()) return;
  if (!access_ || (!knows_tables_ && !ReadTables(context.WithTimeout(kCatalogTimeout)).ok())) {
    for (const auto& client : clients) state_.services.tracker->TellAll(client.id);
    return;
  }
  for (const std::string& row : rows) {
    std::string_view rest = row;
    uint64_t storage = 0;
    uint64_t index = 0;
    if (!rest.starts_with(kv::kTableDataStart)) continue;
    rest.remove_prefix(kv::kTableDataStart.size());
    if (!sql::ReadIndexPrefix(rest, storage, index).ok()) continue;
    const auto found = tables_.find(storage);
    if (found == tables_.end()) continue;
    const Named& named = found->second;
    if (row.starts_with((named.elements ? named.elements : named.table)->key_prefix()))
      BroadcastRow(named, row, clients);
  }
}

void KeyWatch::BroadcastRow(const Named& table, std::string_view row, const std::vector<Broadcasts::Client>& clients) {
  auto parts = table.elements ? std::nullopt : PartsOfRowKey(*table.table, row);
  if (table.elements) {
    if (auto first = FirstPartOfRowKey(*table.elements, row)) parts.emplace({*std::move(first)});
  }
  std::string name = table.prefix;
  for (size_t i = 0; parts && i < parts->size(); ++i)
    name += (i == 0 ? "" : ":") + (table.is_string ? (*parts)[i] : EncodePart((*parts)[i]));
  for (const Broadcasts::Client& client : clients) {
    Hears hears = WhatHears(*access_, client.role, *table.table);
    if (table.elements) hears = std::min(hears, WhatHears(*access_, client.role, *table.elements));
    if (hears == Hears::kNothing) continue;
    KeyTracker& tracker = *state_.services.tracker;
    if (hears == Hears::kThatSomeChanged || !parts) {
      if (table.is_default || MayWant(client, table.prefix)) tracker.TellAll(client.id);
      continue;
    }
    if (table.is_default && WantsName(client, (*parts)[0])) tracker.Tell(client.id, (*parts)[0]);
    if (WantsName(client, name)) tracker.Tell(client.id, name);
  }
}

}  // namespace orrery::cache
