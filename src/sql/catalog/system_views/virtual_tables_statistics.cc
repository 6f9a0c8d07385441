// pg_stats, and what is counted of each table.
#include <algorithm>
#include <cmath>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/value_access.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/numeric.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/text_io.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/statistics/statistics_objects.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {
namespace {

Datum TimeOrNull(TimestampUs time) { return time == 0 ? Datum() : Datum::Int(time); }

// Scans are those of all nodes, and changed rows those of this node. Rows read are not counted.
void StatTables(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    if (table->is_view()) continue;
    const RowChanges changes = view.statistics ? view.statistics->ChangesSinceReset(table->id()) : RowChanges();
    const uint64_t since = view.statistics == nullptr ? 0 : view.statistics->ChangesSinceAnalyze(table->id());
    const TableSummary* const known = SummaryOf(view, table->id());
    const TableSummary summary = known == nullptr ? TableSummary() : *known;
    const auto zero = Datum::Int(0);
    const bool has_index = table->has_primary_key() || table->indexes.size() > 1;
    rows.push_back({Datum::Int(TableOid(*table)),
                    Text(table->schema_name),
                    Text(table->name()),
                    ScansOf(view.sequential_scans, table->id()),
                    Datum(),
                    has_index ? ScansOf(view.index_scans, table->id()) : Datum(),
                    Datum(),
                    Datum::Int(int64_t(changes.inserted)),
                    Datum::Int(int64_t(changes.updated)),
                    Datum::Int(int64_t(changes.deleted)),
                    zero,
                    Datum::Int(int64_t(summary.rows)),
                    zero,
                    Datum::Int(int64_t(since)),
                    zero,
                    Datum(),
                    Datum(),
                    TimeOrNull(summary.analyzed),
                    TimeOrNull(summary.autoanalyzed),
                    zero,
                    zero,
                    Datum::Int(int64_t(summary.analyze_count)),
                    Datum::Int(int64_t(summary.autoanalyze_count))});
  }
}

// Scans are not counted for each transaction.
void TransactionStatTables(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    if (table->is_view()) continue;
    const RowChanges changes = view.own_changes ? view.own_changes(table->id()) : RowChanges();
    rows.push_back({Datum::Int(TableOid(*table)), Text(table->schema_name), Text(table->name()), Datum(), Datum(),
                    Datum(), Datum(), Datum::Int(int64_t(changes.inserted)), Datum::Int(int64_t(changes.updated)),
                    Datum::Int(int64_t(changes.deleted)), Datum::Int(0)});
  }
}

// Values as an array's text, as psql shows anyarray. A long one may have been cut off: it is left out.
Datum Values(const CatalogView& view, Oid type, const std::vector<std::string>& keys) {
  if (keys.empty()) return Datum();
  std::vector<Datum> texts;
  for (std::string_view key : keys) {
    Datum value;
    if (!ReadKeyColumn(key, type, ordered::Direction::kAscending, value).ok()) continue;
    std::string text = FormatOrElide(type, value, {});
    if (type == oid::kRegclass) text = view.names->Relation(Oid(value.as_int())).value_or(text);
    texts.push_back(Datum::Bytes(text));
  }
  std::string all;
  AppendText(ArrayTypeOf(oid::kText), Array::OfList(oid::kText, std::move(texts)).Pack(), {}, all);
  return Datum::Bytes(all);
}

Datum Parts(const std::vector<double>& parts) {
  if (parts.empty()) return Datum();
  std::vector<Datum> values;
  for (const double part : parts) values.push_back(Datum::Float(part));
  return Array::OfList(oid::kFloat4, std::move(values)).Pack();
}

// As PostgreSQL says it: a negative part of the rows where the number grows with them.
double ShownDistinct(const ColumnStatistics& c, double rows) {
  return c.distinct > 0.1 * rows && rows > 0 ? -c.distinct / rows : c.distinct;
}

// Statistics are made of the values of all rows: they are for roles that may read those.
void Stats(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    const TableStatisticsPtr known = table->is_view() ? nullptr : view.statistics_of(*table);
    if (!known) continue;
    for (const ColumnDescriptor& column : table->columns()) {
      const ColumnStatistics* const c = column.hidden ? nullptr : known->Find(column.id);
      if (c == nullptr || !MaySeeValues(*view.access, view.role, *table, {column.id})) continue;
      rows.push_back({Text(table->schema_name), Text(table->name()), Text(column.name), Datum::Bool(false),
                      Datum::Float(c->null_part), Datum::Int(std::lround(c->width)),
                      Datum::Float(ShownDistinct(*c, known->rows)), Values(view, column.type, c->common),
                      Parts(c->common_parts), Values(view, column.type, c->bounds), Datum::Float(c->correlation),
                      Datum(), Datum(), Datum()});
    }
  }
}

void StatisticsObjects(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    for (const StatisticsObject& object : table->descriptor.statistics) {
      const SchemaDescriptor* const schema = SchemaOfStatistics(*view.access, *table, object);
      std::vector<Datum> kinds;
      for (const char kind : object.kinds) kinds.push_back(Datum::Int(kind));
      std::string expressions;
      for (const std::string& sql : object.expressions) expressions += (expressions.empty() ? "" : ", ") + sql;
      rows.push_back(MakeRow(
          Datum::Int(int64_t(object.id.value())), Datum::Int(int64_t(table->id().value())), Text(object.name),
          Datum::Int(int64_t((schema != nullptr ? schema->schema : table->descriptor.schema).value())),
          Datum::Int(OwnerOf(table->descriptor)), Datum::Int(object.target.value_or(-1)),
          MakeVector(oid::kInt2, std::vector<int64_t>(object.columns.begin(), object.columns.end())),
          Array::OfList(oid::kChar, std::move(kinds)).Pack(), expressions.empty() ? Datum() : Text(expressions)));
    }
  }
}

// There is no background writer, but postgres_exporter requires its row.
void BackgroundWriter(const CatalogView&, std::vector<Row>& rows) {
  Row& row = rows.emplace_back(11, Datum::Int(0));
  row[2] = row[3] = Datum::Float(0);
}

// Nor is there a write-ahead log of PostgreSQL's kind.
void WalStatistics(const CatalogView&, std::vector<Row>& rows) {
  const Datum zero = Datum::Int(0), no_time = Datum::Float(0);
  rows.push_back({zero, zero, Numeric().ToDatum(), zero, zero, zero, no_time, no_time, Datum()});
}

constexpr FindingColumn kByTableOfObject[] = {{"stxrelid"}};
constexpr FindingColumn kByAnalyzedTable[] = {{"relid"}, {"relname", FindingColumn::By::kName}};
constexpr FindingColumn kByDescribedTable[] = {{"tablename", FindingColumn::By::kName}};

constexpr RowMaker kStatisticsMakers[] = {
    {"pg_catalog.pg_stat_all_tables", kTables, &StatTables, kByAnalyzedTable},
    {"pg_catalog.pg_stat_wal", kNoTables, &WalStatistics},
    {"pg_catalog.pg_stat_bgwriter", kNoTables, &BackgroundWriter},
    {"pg_catalog.pg_stat_user_tables", kTables, &StatTables, kByAnalyzedTable},
    {"pg_catalog.pg_stat_xact_all_tables", kTables, &TransactionStatTables, kByAnalyzedTable},
    {"pg_catalog.pg_stat_xact_user_tables", kTables, &TransactionStatTables, kByAnalyzedTable},
    {"pg_catalog.pg_statistic_ext", kTables, &StatisticsObjects, kByTableOfObject},
    {"pg_catalog.pg_stats", kTables, &Stats, kByDescribedTable},
};

}  // namespace

std::span<const RowMaker> StatisticsRowMakers() { return kStatisticsMakers; }

const TableSummary* SummaryOf(const CatalogView& view, DescriptorId table) {
  if (view.summaries == nullptr) return nullptr;
  const auto found = std::ranges::lower_bound(*view.summaries, table, {}, &TableSummary::table);
  return found == view.summaries->end() || found->table != table ? nullptr : &*found;
}

}  // namespace orrery::sql
