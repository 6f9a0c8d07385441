// Catalogs of views: pg_views, pg_matviews, pg_rewrite and what information_schema says of them.
#include <algorithm>
#include <unordered_map>

#include "orrery/sql/catalog/changeable_views.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/query_text.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/sequences/sequences.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

void AllViews(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.virtual_tables) {
    if (RelationKindLetter(*table) != 'v') continue;
    rows.push_back({Text(table->schema_name), Text(table->name()), Text(kRoleName), Datum()});
  }
  for (const TablePtr& table : view.tables) {
    if (!table->is_view()) continue;
    rows.push_back({Text(table->schema_name), Text(table->name()),
                    Text(view.access->NameOf(OwnerOf(table->descriptor))), view.definition(*table)});
  }
}

void MaterializedViews(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    if (RelationKindLetter(*table) != 'm') continue;
    rows.push_back({Text(table->schema_name), Text(table->name()),
                    Text(view.access->NameOf(OwnerOf(table->descriptor))), Datum(),
                    Datum::Bool(!ShownIndexes(*table).empty()), Datum::Bool(!table->descriptor.view.awaits_refresh),
                    view.definition(*table)});
  }
}

bool HasRule(const Table& table) { return !table.descriptor.view.query_sql.empty(); }

void Rewrite(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    for (const RuleDescriptor& rule : table->descriptor.rules) {
      const char event = rule.event == TriggerEvent::kUpdate ? '2' : rule.event == TriggerEvent::kInsert ? '3' : '4';
      rows.push_back({Datum::Int(rule.oid), Text(rule.name), Datum::Int(TableOid(*table)), Char(event),
                      Char("ODRA"[size_t(rule.firing)]), Datum::Bool(rule.is_instead),
                      Text(rule.condition_sql.empty() ? "<>" : "{EXPR}"), Text("({QUERY :targetList ()})")});
    }
    if (!HasRule(*table)) continue;
    rows.push_back({Datum::Int(RuleOid(*table)), Text("_RETURN"), Datum::Int(TableOid(*table)), Char('1'), Char('O'),
                    Datum::Bool(true), Text("<>"), Text(RuleAction(*table, view.relations()))});
  }
}

void UserRules(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    for (const RuleDescriptor& rule : table->descriptor.rules) {
      rows.push_back({Text(table->schema_name), Text(table->name()), Text(rule.name),
                      Datum::Bytes(RuleText(rule, *table, *view.names, Parentheses::kAll))});
    }
  }
}

void InformationViews(const CatalogView& view, std::vector<Row>& rows) {
  const auto yes_no = [](bool value) { return Text(value ? "YES" : "NO"); };
  for (const TablePtr& table : view.virtual_tables) {
    if (RelationKindLetter(*table) != 'v') continue;
    const Datum no = yes_no(false);
    rows.push_back({Text(view.database_name), Text(table->schema_name), Text(table->name()), Datum(), Text("NONE"), no,
                    no, no, no, no});
  }
  const auto find = [&](DescriptorId id) -> const Table* {
    const Table* const found = view.relations().FindTable(id);
    return found == nullptr || found->is_sequence() || found->virtual_table ? nullptr : found;
  };
  for (const TablePtr& table : view.tables) {
    if (!table->is_view()) continue;
    using Check = ViewDescriptor::Check;
    const Check check = table->descriptor.view.check;
    const bool shown = IsOwner(*view.access, view.role, OwnerOf(table->descriptor));
    constexpr int kInserts = 8, kUpdatesAndDeletes = 4 | 16;
    const int changes = ChangesOf(*table, view.functions, find);
    const auto has_trigger = [&](TriggerEvent event) {
      return yes_no(std::ranges::any_of(table->descriptor.triggers, [&](const TriggerDescriptor& trigger) {
        return trigger.timing == TriggerTiming::kInsteadOf && trigger.IsFor(event);
      }));
    };
    rows.push_back({Text(view.database_name), Text(table->schema_name), Text(table->name()),
                    shown ? view.definition(*table) : Datum(),
                    Text(check == Check::kNone    ? "NONE"
                         : check == Check::kLocal ? "LOCAL"
                                                  : "CASCADED"),
                    yes_no((changes & kUpdatesAndDeletes) == kUpdatesAndDeletes), yes_no((changes & kInserts) != 0),
                    has_trigger(TriggerEvent::kUpdate), has_trigger(TriggerEvent::kDelete),
                    has_trigger(TriggerEvent::kInsert)});
  }
}

// Calls visit(view, needed, dependency).
template <class Visit>
void ForAllUses(const CatalogView& view, const Visit& visit) {
  std::unordered_map<uint64_t, const Table*> by_id;
  for (const TablePtr& table : view.tables) by_id.emplace(table->id().value(), table.get());
  for (const CatalogReader::Dependency& dependency : view.dependencies) {
    const auto dependent = by_id.find(dependency.dependent.value());
    const auto needed = by_id.find(dependency.needed.value());
    if (dependent == by_id.end() || needed == by_id.end() || !HasRule(*dependent->second)) continue;
    if (dependency.columns != std::vector{kRulesPart}) visit(*dependent->second, *needed->second, dependency);
  }
}

Row UseRow(const CatalogView& view, const Table& user, const Table& needed) {
  return {Text(view.database_name), Text(user.schema_name),   Text(user.name()),
          Text(view.database_name), Text(needed.schema_name), Text(needed.name())};
}

void TableUsage(const CatalogView& view, std::vector<Row>& rows) {
  ForAllUses(view, [&](const Table& user, const Table& needed, const CatalogReader::Dependency&) {
    if (user.is_view() && IsOwner(*view.access, view.role, OwnerOf(needed.descriptor)))
      rows.push_back(UseRow(view, user, needed));
  });
}

void ColumnUsage(const CatalogView& view, std::vector<Row>& rows) {
  ForAllUses(view, [&](const Table& user, const Table& needed, const CatalogReader::Dependency& dependency) {
    if (!user.is_view() || !IsOwner(*view.access, view.role, OwnerOf(needed.descriptor))) return;
    for (const uint32_t id : dependency.columns) {
      const int ordinal = needed.OrdinalOfId(id);
      if (ordinal < 0) continue;
      Row& row = rows.emplace_back(UseRow(view, user, needed));
      row.push_back(Text(needed.columns()[size_t(ordinal)].name));
    }
  });
}

using By = FindingColumn::By;
constexpr FindingColumn kByView[] = {{"viewname", By::kName}};
constexpr FindingColumn kByMaterializedView[] = {{"matviewname", By::kName}};
constexpr FindingColumn kByRuleClass[] = {{"ev_class"}};
constexpr FindingColumn kByNamedView[] = {{"table_name", By::kName}};

constexpr RowMaker kViewMakers[] = {
    {"pg_catalog.pg_views", kTables, &AllViews, kByView},
    {"pg_catalog.pg_matviews", kTables, &MaterializedViews, kByMaterializedView},
    {"pg_catalog.pg_rewrite", kTables, &Rewrite, kByRuleClass},
    {"pg_catalog.pg_rules", kTables, &UserRules},
    {"information_schema.views", kTables, &InformationViews, kByNamedView},
    {"information_schema.view_table_usage", kDependencies, &TableUsage},
    {"information_schema.view_column_usage", kDependencies, &ColumnUsage},
};

}  // namespace

std::span<const RowMaker> ViewRowMakers() { return kViewMakers; }

}  // namespace orrery::sql
