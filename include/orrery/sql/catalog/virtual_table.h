// VirtualTable: a table of pg_catalog or information_schema whose rows are computed from the catalog and
// the session when it is scanned. Immutable; any thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/api/lock_report.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

class CatalogReader;
struct ExtensionPackage;
struct RowChanges;
class StatisticsBook;

// One setting as pg_settings shows it.
struct SettingRow {
  std::string_view name;
  std::string value;  // in its unit, as are the others
  std::string_view unit;
  std::string_view description;
  std::string_view context;  // user, internal
  std::string_view type;     // bool, enum, integer, real, string
  std::string_view source;   // default, client, session
  std::string min;           // of a number
  std::string max;
  std::vector<std::string> choices;  // of an enum
  std::string boot_value;
  std::string reset_value;
};

// One row of pg_cursors, one of pg_prepared_statements.
struct CursorRow {
  std::string name;
  std::string statement;
  bool is_holdable = false;
  bool is_binary = false;
  bool is_scrollable = false;
  TimestampUs created = 0;
};
struct PreparedStatementRow {
  std::string name;
  std::string statement;
  TimestampUs created = 0;
  std::vector<Oid> parameter_types;
  bool from_sql = false;  // PREPARE, not the protocol
  std::vector<Oid> result_types;
};

// One row of pg_prepared_xacts.
struct PreparedTransactionRow {
  uint32_t number = 0;  // an xid, to be shown
  std::string identifier;
  TimestampUs prepared = 0;
  uint32_t owner = 0;  // RoleId
  DescriptorId database;
};

// A session that makes an index, or writes a table anew, as pg_stat_progress_create_index shows it.
struct IndexProgressRow {
  uint64_t table = 0;  // OIDs
  uint64_t index = 0;
  std::string_view command;
  bool writes = false;      // entries, after the rows were read
  uint64_t rows_total = 0;  // zero: not known yet
  uint64_t rows_done = 0;
};

// How a session's connection is encrypted, and whose certificate its client has shown (runtime/tls.h).
struct ActivityTls {
  std::string version;
  std::string cipher;
  int32_t key_bits = 0;
  std::string subject;  // empty: none, as the next two
  std::string serial;
  std::string issuer;
  template <class V> void Visit(V& v) {
    v(1, version); v(2, cipher); v(3, key_bits); v(4, subject); v(5, serial); v(6, issuer);
  }
};

// One session as pg_stat_activity shows it. Times of 0 are NULL.
struct ActivityRow {
  enum class State : uint8_t { kIdle, kActive, kInTransaction, kInFailedTransaction };
  int32_t pid = 0;
  State state = State::kIdle;
  uint32_t role = 0;  // RoleId of whoever came in
  DescriptorId database = kDatabaseId;
  std::string application_name;
  std::string client_address;
  int32_t client_port = -1;
  TimestampUs started = 0;
  TimestampUs transaction_started = 0;
  TimestampUs query_started = 0;
  TimestampUs state_changed = 0;  // 0: track_activities is off
  std::string query;
  std::optional<ActivityTls> tls;
  std::optional<IndexProgressRow> index_progress;  // stays on its node
  std::string wait_type;                           // of an active session; empty: it is running
  std::string wait_event;
  uint64_t query_id = 0;
  template <class V> void Visit(V& v) {
    v(1, pid); v(2, state); v(3, role); v(4, application_name); v(5, client_address); v(6, client_port); v(7, started);
    v(8, transaction_started); v(9, query_started); v(10, state_changed); v(11, query);
    v(12, database);
    v(13, tls);
    v(14, wait_type);
    v(15, wait_event);
    v(16, query_id);
  }
};

// How often plans that read a table or an index have run.
struct ScanCount {
  uint64_t table = 0;
  uint64_t index = 0;  // 0: sequential scans
  uint64_t count = 0;
  uint64_t before_reset = 0;  // the part of them that pg_stat_reset() has hidden; advice still counts it
  template <class V>
  void Visit(V& v) {
    v(1, table);
    v(2, index);
    v(3, count);
    v(4, before_reset);
  }
};

// One row of orrery.index_faults.
struct IndexFaultRow {
  std::string schema;
  std::string table;
  std::string index;
  std::string key;
  std::string fault;
};

// What computing rows may need. All but the first two comes from the session.
struct VirtualContext {
  CatalogReader& catalog;
  const FunctionCatalog& functions;
  std::vector<SettingRow> settings;
  std::vector<CursorRow> cursors;
  std::vector<PreparedStatementRow> prepared_statements;
  std::function<std::vector<ActivityRow>()> activity;  // by pid; asked only where it is shown
  std::function<std::vector<kv::LockReport>()> locks;  // of the cluster's rows; the same
  std::function<StatusOr<std::vector<IndexFaultRow>>()> index_faults;  // reads all tables; the same
  std::function<StatusOr<std::vector<PreparedTransactionRow>>()> prepared_transactions;  // the same
  uint32_t role = 10;  // RoleId of CURRENT_USER
  StatisticsBook* statistics = nullptr;  // null: none are known
  std::function<std::vector<ScanCount>(const runtime::Context&)> scans = {};  // one for each node and index
  std::function<StatusOr<std::vector<ExtensionPackage>>()> extension_packages = {};
  std::function<RowChanges(DescriptorId)> own_changes = {};  // of the current transaction
  bool wants_later_columns = false;  // set while a catalog is read in the shape of PostgreSQL 17 (later_catalogs.h)
};

class VirtualTable {
 public:
  virtual ~VirtualTable() = default;
  // All rows, one Datum a column in the order of the Table's columns. May wait for KV.
  virtual StatusOr<std::vector<std::vector<Datum>>> Rows(const runtime::Context& context,
                                                         VirtualContext& virtual_context) const = 0;
};

// Every virtual table, schema by schema; built once with the Catalog.
std::vector<TablePtr> BuildVirtualTables();

}  // namespace orrery::sql
