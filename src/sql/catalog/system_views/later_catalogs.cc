#include "sql/catalog/system_views/later_catalogs.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>

#include "orrery/sql/catalog/finding_table.h"
#include "orrery/sql/catalog/wait_events.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {
namespace {

// Where the values of a column come from.
struct CellSource {
  int ordinal = -1;  // in the earlier form's rows; -1: none
  Datum (*convert)(const Datum&) = nullptr;
};

Datum AlwaysFalse(const Datum&) { return Datum::Bool(false); }
Datum AlwaysZero(const Datum&) { return Datum::Int(0); }
Datum AnyOrigin(const Datum&) { return Text("any"); }
Datum AlwaysTrue(const Datum&) { return Datum::Bool(true); }
Datum ApplyWorker(const Datum&) { return Text("apply"); }
Datum NullIfDefault(const Datum& target) { return target.is_null() || target.as_int() < 0 ? Datum() : target; }
Datum LetterOfFlag(const Datum& flag) { return Char(!flag.is_null() && flag.as_bool() ? 't' : 'f'); }

// Removes the column `removed`, and inserts `added` before the column `before`, or last. The new column has the values
// of the removed one, or of the next appended cell, or else NULL; `convert` may change them.
struct ColumnEdit {
  std::string_view relation;  // % stands for all, sys and user
  std::string_view removed;
  std::string_view added = {};  // as in RelationSpec
  std::string_view before = {};
  Datum (*convert)(const Datum&) = nullptr;
  bool is_appended = false;
};

constexpr ColumnEdit kColumnEdits[] = {
    {"element_types", "domain_default"},
    {"pg_attribute", "attndims", "attndims int2!", "attbyval"},
    {"pg_attribute", "attinhcount", "attinhcount int2!", "attcollation"},
    {"pg_attribute", "attstattarget", "attstattarget int2", "attacl", &NullIfDefault},
    {"pg_auth_members", "", "oid oid!", "roleid", nullptr, true},
    {"pg_auth_members", "", "inherit_option bool!", "", nullptr, true},
    {"pg_auth_members", "", "set_option bool!", "", nullptr, true},
    {"pg_collation", "colliculocale", "colllocale text", "collversion"},
    {"pg_collation", "", "collicurules text", "collversion"},
    {"pg_constraint", "coninhcount", "coninhcount int2!", "connoinherit"},
    {"pg_database", "", "dathasloginevt bool", "datconnlimit", nullptr, true},
    {"pg_database", "daticulocale", "datlocale text", "datcollversion"},
    {"pg_database", "", "daticurules text", "datcollversion"},
    {"pg_hba_file_rules", "", "rule_number int4", "line_number", nullptr, true},
    {"pg_hba_file_rules", "", "file_name text", "line_number"},
    {"pg_ident_file_mappings", "", "map_number int4", "line_number"},
    {"pg_ident_file_mappings", "", "file_name text", "line_number"},
    {"pg_prepared_statements", "", "result_types _regtype", "from_sql", nullptr, true},
    {"pg_replication_slots", "", "inactive_since timestamptz"},
    {"pg_replication_slots", "", "conflicting bool", "", &AlwaysFalse},
    {"pg_replication_slots", "", "invalidation_reason text"},
    {"pg_replication_slots", "", "failover bool", "", &AlwaysFalse},
    {"pg_replication_slots", "", "synced bool", "", &AlwaysFalse},
    {"pg_stat_%_indexes", "", "last_idx_scan timestamptz", "idx_tup_read"},
    {"pg_stat_%_tables", "", "last_seq_scan timestamptz", "seq_tup_read"},
    {"pg_stat_%_tables", "", "last_idx_scan timestamptz", "idx_tup_fetch"},
    {"pg_stat_%_tables", "", "n_tup_newpage_upd int8", "n_live_tup", &AlwaysZero},
    {"pg_stat_xact_%_tables", "", "n_tup_newpage_upd int8", "", &AlwaysZero},
    {"pg_stat_bgwriter", "checkpoints_timed"},
    {"pg_stat_bgwriter", "checkpoints_req"},
    {"pg_stat_bgwriter", "checkpoint_write_time"},
    {"pg_stat_bgwriter", "checkpoint_sync_time"},
    {"pg_stat_bgwriter", "buffers_checkpoint"},
    {"pg_stat_bgwriter", "buffers_backend"},
    {"pg_stat_bgwriter", "buffers_backend_fsync"},
    {"pg_stat_database_conflicts", "", "confl_active_logicalslot int8", "", &AlwaysZero},
    {"pg_stat_gssapi", "", "credentials_delegated bool", "", &AlwaysFalse},
    {"pg_stat_progress_copy", "", "tuples_skipped int8"},
    {"pg_stat_progress_vacuum", "max_dead_tuples", "max_dead_tuple_bytes int8"},
    {"pg_stat_progress_vacuum", "", "dead_tuple_bytes int8"},
    {"pg_stat_progress_vacuum", "num_dead_tuples", "num_dead_item_ids int8"},
    {"pg_stat_progress_vacuum", "", "indexes_total int8"},
    {"pg_stat_progress_vacuum", "", "indexes_processed int8"},
    {"pg_stat_subscription", "", "worker_type text", "pid", &ApplyWorker},
    {"pg_stat_subscription", "", "leader_pid int4", "relid"},
    {"pg_statistic_ext", "stxstattarget", "stxstattarget int2", "stxkind", &NullIfDefault},
    {"pg_stats", "", "range_length_histogram text"},
    {"pg_stats", "", "range_empty_frac float4"},
    {"pg_stats", "", "range_bounds_histogram text"},
    {"pg_subscription", "substream", "substream char!", "subtwophasestate", &LetterOfFlag},
    {"pg_subscription", "", "subpasswordrequired bool!", "subconninfo", &AlwaysTrue},
    {"pg_subscription", "", "subrunasowner bool!", "subconninfo", &AlwaysTrue},
    {"pg_subscription", "", "subfailover bool!", "subconninfo", &AlwaysFalse},
    {"pg_subscription", "", "suborigin text", "", &AnyOrigin},
};

// The first two describe processes and buffers that this server does not have.
constexpr RelationSpec kCheckpointer = {
    15880, 'v', "pg_stat_checkpointer",
    "num_timed int8, num_requested int8, restartpoints_timed int8, restartpoints_req int8, restartpoints_done int8, "
    "write_time float8, sync_time float8, buffers_written int8, stats_reset timestamptz"};
constexpr RelationSpec kStatIo = {
    15884, 'v', "pg_stat_io",
    "backend_type text, object text, context text, reads int8, read_time float8, writes int8, write_time float8, "
    "writebacks int8, writeback_time float8, extends int8, extend_time float8, op_bytes int8, hits int8, "
    "evictions int8, reuses int8, fsyncs int8, fsync_time float8, stats_reset timestamptz"};
constexpr RelationSpec kWaitEvents = {15888, 'v', "pg_wait_events", "type text, name text, description text"};

constexpr Schema kCatalogSchema = {"pg_catalog", kPgCatalogSchemaId};

class FixedRows final : public VirtualTable {
 public:
  explicit FixedRows(StatusOr<std::vector<Row>> rows) : rows_(std::move(rows)) {}
  StatusOr<std::vector<Row>> Rows(const runtime::Context&, VirtualContext&) const override { return rows_; }

 private:
  const StatusOr<std::vector<Row>> rows_;
};

class ReshapedTable final : public FindingTable {
 public:
  ReshapedTable(TablePtr earlier, std::vector<CellSource> sources)
      : earlier_(std::move(earlier)), sources_(std::move(sources)) {}

  bool FindsBy(uint32_t ordinal) const override {
    return IsPlain(ordinal) && FinderBy(*earlier_, uint32_t(sources_[ordinal].ordinal)) != nullptr;
  }
  bool FiltersBy(uint32_t ordinal) const override {
    return IsPlain(ordinal) && FilterBy(*earlier_, uint32_t(sources_[ordinal].ordinal)) != nullptr;
  }
  StatusOr<std::vector<Row>> Rows(const runtime::Context& context, VirtualContext& source) const override {
    return Reshaped(source, [&] { return earlier_->virtual_table->Rows(context, source); });
  }
  StatusOr<std::vector<Row>> Find(const runtime::Context& context, VirtualContext& source,
                                  const WantedRows& wanted) const override {
    if (!FiltersBy(wanted.ordinal)) return Rows(context, source);
    const auto ordinal = uint32_t(sources_[wanted.ordinal].ordinal);
    return Reshaped(source, [&] {
      return FilterBy(*earlier_, ordinal)->Find(context, source, {ordinal, wanted.values});
    });
  }

 private:
  bool IsPlain(uint32_t ordinal) const {
    return ordinal < sources_.size() && sources_[ordinal].ordinal >= 0 && sources_[ordinal].convert == nullptr;
  }

  template <class Read>
  StatusOr<std::vector<Row>> Reshaped(VirtualContext& source, const Read& read) const {
    source.wants_later_columns = true;
    StatusOr<std::vector<Row>> rows = read();
    source.wants_later_columns = false;
    if (!rows.ok()) return rows;
    for (Row& row : *rows) {
      Row later;
      later.reserve(sources_.size());
      for (const CellSource& from : sources_) {
        Datum value = size_t(from.ordinal) < row.size() ? std::move(row[size_t(from.ordinal)]) : Datum();
        later.push_back(from.convert != nullptr ? from.convert(value) : std::move(value));
      }
      row = std::move(later);
    }
    return rows;
  }

  const TablePtr earlier_;
  const std::vector<CellSource> sources_;
};

bool EditApplies(const ColumnEdit& edit, const Table& table) {
  if (table.descriptor.schema == kOrrerySchemaId) return false;
  const size_t gap = edit.relation.find('%');
  if (gap == std::string_view::npos) return edit.relation == table.name();
  return std::ranges::any_of(std::array{"all", "sys", "user"}, [&](const char* part) {
    return std::string(edit.relation).replace(gap, 1, part) == table.name();
  });
}

TablePtr LaterForm(const TablePtr& earlier) {
  TableDescriptor descriptor = earlier->descriptor;
  std::vector<ColumnDescriptor>& columns = descriptor.columns;
  std::vector<CellSource> sources(columns.size());
  for (size_t i = 0; i < sources.size(); ++i) sources[i].ordinal = int(i);
  const auto position = [&](std::string_view name) {
    const auto found = std::ranges::find(columns, name, &ColumnDescriptor::name);
    ORRERY_ASSERT(name.empty() || found != columns.end(), "an edit of a catalog names one of its columns");
    return found - columns.begin();
  };
  bool is_changed = false;
  int next_appended = int(columns.size());
  for (const ColumnEdit& edit : kColumnEdits) {
    if (!EditApplies(edit, *earlier)) continue;
    is_changed = true;
    CellSource source{edit.is_appended ? next_appended++ : -1, edit.convert};
    if (!edit.removed.empty()) {
      const ptrdiff_t at = position(edit.removed);
      source.ordinal = sources[size_t(at)].ordinal;
      sources.erase(sources.begin() + at);
      columns.erase(columns.begin() + at);
    }
    if (edit.added.empty()) continue;
    const ptrdiff_t at = position(edit.before);
    sources.insert(sources.begin() + at, source);
    columns.insert(columns.begin() + at, MakeVirtualTable(kCatalogSchema, {0, 'v', "", edit.added})->columns()[0]);
  }
  if (!is_changed) return earlier;
  descriptor.next_column_id = 1;
  for (ColumnDescriptor& column : columns) column.id = descriptor.next_column_id++;
  auto later = std::make_shared<Table>(*MakeTable(std::move(descriptor), earlier->schema_name));
  later->virtual_table = std::make_shared<ReshapedTable>(earlier, std::move(sources));
  return later;
}

TablePtr WithFixedRows(const RelationSpec& relation, StatusOr<std::vector<Row>> rows) {
  auto table = MakeVirtualTable(kCatalogSchema, relation);
  table->virtual_table = std::make_shared<FixedRows>(std::move(rows));
  return table;
}

}  // namespace

std::vector<TablePtr> LaterCatalogs(const std::vector<TablePtr>& earlier) {
  std::vector<TablePtr> later;
  later.reserve(earlier.size());
  for (const TablePtr& table : earlier) later.push_back(LaterForm(table));
  const Datum zero = Datum::Int(0), no_time = Datum::Float(0);
  later.push_back(
      WithFixedRows(kCheckpointer, std::vector<Row>{{zero, zero, zero, zero, zero, no_time, no_time, zero, Datum()}}));
  later.push_back(
      WithFixedRows(kStatIo, UnsupportedError("the view pg_stat_io").WithHint("Use the metrics of the nodes.")));
  std::vector<Row> waits;
  waits.reserve(kShownWaitEvents.size());
  for (const ShownWaitEvent& wait : kShownWaitEvents)
    waits.push_back({Text(wait.type), Text(wait.name), Text(wait.description)});
  later.push_back(WithFixedRows(kWaitEvents, std::move(waits)));
  return later;
}

}  // namespace orrery::sql
