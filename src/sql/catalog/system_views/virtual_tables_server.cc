// Schemas, the database, its sessions, settings: what PostgreSQL keeps for the server as a whole.
#include <algorithm>
#include <iterator>
#include <map>
#include <tuple>

#include "orrery/kv/api/txn_owner.h"
#include "orrery/sql/catalog/advisory_keys.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/table_locks.h"
#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/text_io.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/system_views/shown_privileges.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

constexpr int64_t kUtf8 = 6;  // pg_enc of PostgreSQL's pg_wchar.h
constexpr int64_t kDefaultTablespace = 1663;

void Namespace(const CatalogView& view, std::vector<Row>& rows) {
  ForSchemas(view, [&](const SchemaDescriptor& schema) {
    const SchemaRights rights = RightsOf(*view.access, schema.schema);
    rows.push_back({Datum::Int(int64_t(schema.schema.value())), Text(schema.name), Datum::Int(rights.owner),
                    rights.is_unchanged ? Datum() : GrantItems(rights.grants)});
  });
  if (view.temporary != nullptr && view.temporary->id)
    rows.push_back(
        {Datum::Int(int64_t(view.temporary->id.value())), Text(view.temporary->name), Datum::Int(kRoleOid), Datum()});
}

void Database(const CatalogView& view, std::vector<Row>& rows) {
  for (const DatabaseDescriptor& database : view.access->databases()) {
    const Datum locale = Text(database.locale.empty() ? "C.UTF-8" : database.locale);
    const bool is_builtin = view.wants_later_columns && !database.builtin_locale.empty();
    const std::string version = is_builtin ? "1" : CollationVersion(view.access->CollationOf(database.id));
    const std::string& provided = is_builtin ? database.builtin_locale : database.icu_locale;
    const char provider = is_builtin ? 'b' : provided.empty() ? 'c' : 'i';
    rows.push_back(
        {Datum::Int(int64_t(database.id.value())), Text(database.name), Datum::Int(database.owner), Datum::Int(kUtf8),
         Char(provider), Datum::Bool(database.is_template), Datum::Bool(!database.refuses_connections),
         Datum::Int(database.sessions_max ? int64_t(*database.sessions_max) : -1), Datum::Int(0), Datum::Int(0),
         Datum::Int(kDefaultTablespace), locale, locale, provided.empty() ? Datum() : Text(provided),
         version.empty() ? Datum() : Text(version), GrantItems(database.grants)});
    if (view.wants_later_columns && database.id == view.database)  // the triggers of other databases are not known
      rows.back().push_back(Datum::Bool(HasLoginTrigger(*view.access, database.id)));
  }
}

void DatabaseStatistics(const CatalogView& view, std::vector<Row>& rows) {
  const std::vector<ActivityRow> sessions = view.activity ? view.activity() : std::vector<ActivityRow>();
  for (const DatabaseDescriptor& database : view.access->databases()) {
    Row& row = rows.emplace_back(28);
    row[0] = Datum::Int(int64_t(database.id.value()));
    row[1] = Text(database.name);
    row[2] = Datum::Int(std::count_if(sessions.begin(), sessions.end(),  // numbackends
                                      [&](const ActivityRow& a) { return a.database == database.id; }));
  }
}

std::string DatabaseOf(const CatalogView& view, const ActivityRow& activity) {
  const DatabaseDescriptor* const database = view.access->FindDatabase(activity.database);
  return database != nullptr ? database->name : "";
}

std::string_view StateName(const ActivityRow& activity) {
  if (activity.state_changed == 0) return "disabled";
  switch (activity.state) {
    case ActivityRow::State::kActive: return "active";
    case ActivityRow::State::kIdle: return "idle";
    case ActivityRow::State::kInTransaction: return "idle in transaction";
    case ActivityRow::State::kInFailedTransaction: return "idle in transaction (aborted)";
  }
  return "";
}

constexpr RoleId kReadsAllStatistics = 3375;

// Of sessions of other roles only who they are, unless the reader may see all statistics.
void Activity(const CatalogView& view, std::vector<Row>& rows) {
  if (!view.activity) return;
  const bool sees_all = view.access->Inherits(view.role, kReadsAllStatistics);
  const Datum null{};
  const auto time = [](TimestampUs at) { return at == 0 ? Datum() : Datum::Int(at); };
  for (const ActivityRow& a : view.activity()) {
    const auto wait = [&](std::string_view idle, std::string_view active) {
      return a.state != ActivityRow::State::kActive ? Text(idle) : active.empty() ? null : Text(active);
    };
    Row& row =
        rows.emplace_back(Row{Datum::Int(int64_t(a.database.value())), Text(DatabaseOf(view, a)), Datum::Int(a.pid),
                              null, Datum::Int(a.role), Text(view.access->NameOf(a.role)), Text(a.application_name)});
    if (!sees_all && !view.access->Inherits(view.role, a.role)) {
      constexpr size_t kQueryColumn = 20;
      row.resize(kQueryColumn + 2);
      row[kQueryColumn] = Text("<insufficient privilege>");
      continue;
    }
    const auto address = ParseText({oid::kInet, -1}, a.client_address, FormatContext());
    for (Datum& value : Row{address.ok() ? *address : null, null, Datum::Int(a.client_port), time(a.started),
                            time(a.transaction_started), time(a.query_started), time(a.state_changed),
                            wait("Client", a.wait_type), wait("ClientRead", a.wait_event), Text(StateName(a)), null,
                            null, a.query_id == 0 ? null : Datum::Int(int64_t(a.query_id)), Text(a.query),
                            Text(a.wait_event == "WalSenderMain" ? "walsender" : "client backend")})
      row.push_back(std::move(value));
  }
}

// Of the sessions whose client's address the reader may see.
void TlsOfSessions(const CatalogView& view, std::vector<Row>& rows) {
  if (!view.activity) return;
  const bool sees_all = view.access->Inherits(view.role, kReadsAllStatistics);
  const Datum null{};
  const auto text = [&](const std::string& value) { return value.empty() ? null : Text(value); };
  for (const ActivityRow& a : view.activity()) {
    if (!sees_all && !view.access->Inherits(view.role, a.role)) continue;
    if (!a.tls) {
      rows.push_back({Datum::Int(a.pid), Datum::Bool(false), null, null, null, null, null, null});
      continue;
    }
    const auto serial = ParseText({oid::kNumeric, -1}, a.tls->serial, FormatContext());
    rows.push_back({Datum::Int(a.pid), Datum::Bool(true), text(a.tls->version), text(a.tls->cipher),
                    Datum::Int(a.tls->key_bits), text(a.tls->subject), serial.ok() ? *serial : null,
                    text(a.tls->issuer)});
  }
}

void IndexProgress(const CatalogView& view, std::vector<Row>& rows) {
  if (!view.activity) return;
  const auto zero = Datum::Int(0);
  for (const ActivityRow& a : view.activity()) {
    if (!a.index_progress) continue;
    const IndexProgressRow& p = *a.index_progress;
    const std::string_view phase =
        p.writes ? "building index: loading tuples in tree" : "building index: scanning table";
    rows.push_back({Datum::Int(a.pid), Datum::Int(int64_t(a.database.value())), Text(DatabaseOf(view, a)),
                    Datum::Int(int64_t(p.table)), Datum::Int(int64_t(p.index)), Text(p.command), Text(phase), zero,
                    zero, zero, zero, zero, Datum::Int(int64_t(p.rows_total)), Datum::Int(int64_t(p.rows_done)), zero,
                    zero});
    if (view.access->Inherits(view.role, kReadsAllStatistics) || view.access->Inherits(view.role, a.role)) continue;
    constexpr size_t kPublicColumns = 3;  // the process and its database
    std::fill(rows.back().begin() + kPublicColumns, rows.back().end(), Datum());
  }
}

// PostgreSQL's names of the locks that a row's four strengths are made of.
std::string_view ModeOf(kv::LockStrength strength) {
  using enum kv::LockStrength;
  switch (strength) {
    case kNone:
    case kKeyShared: return "AccessShareLock";
    case kShared: return "RowShareLock";
    case kNoKeyExclusive:
    case kNoKeyIntent: return "ExclusiveLock";
    case kExclusive:
    case kIntent: return "AccessExclusiveLock";
  }
  return "";
}

std::string TransactionOf(const kv::LockReport& lock) {
  return std::to_string(kv::OwnerOf(lock.txn.id)) + "/" + std::to_string(lock.txn.min_ts.wall_ns);
}

// An exclusive lock has a shared one below it (SessionLocks), which is not shown.
void AdvisoryRows(const std::vector<kv::LockReport>& locks, std::vector<Row>& rows) {
  using Place = std::tuple<std::string_view, uint32_t, bool>;  // key, pid, granted
  std::map<Place, const kv::LockReport*> strongest;
  for (const kv::LockReport& lock : locks) {
    if (!ReadAdvisoryLockKey(lock.key)) continue;
    const kv::LockReport*& shown = strongest[{lock.key, kv::OwnerOf(lock.txn.id), lock.granted != 0}];
    if (shown == nullptr || shown->strength == kv::LockStrength::kShared) shown = &lock;
  }
  const Datum null{};
  for (const auto& [place, lock] : strongest) {
    const AdvisoryLockAt at = *ReadAdvisoryLockKey(lock->key);
    const bool is_shared = lock->strength == kv::LockStrength::kShared;
    rows.push_back({Text("advisory"), Datum::Int(int64_t(at.database.value())), null, null, null, null, null,
                    Datum::Int(at.key.class_id), Datum::Int(at.key.object_id), Datum::Int(at.key.form),
                    Datum::Bytes(TransactionOf(*lock)).Owned(), Datum::Int(int32_t(std::get<uint32_t>(place))),
                    Text(is_shared ? "ShareLock" : "ExclusiveLock"), Datum::Bool(lock->granted != 0),
                    Datum::Bool(false), null});
  }
}

void RelationLockRows(const CatalogView& view, const std::vector<kv::LockReport>& locks, std::vector<Row>& rows) {
  const Datum null{};
  for (const TableLock& lock : TableLocksIn(locks)) {
    const auto is_locked = [&](const TablePtr& table) { return table->id() == lock.table; };
    if (std::ranges::none_of(view.tables, is_locked) && std::ranges::none_of(view.sequences, is_locked)) continue;
    rows.push_back({Text("relation"), Datum::Int(int64_t(view.database.value())),
                    Datum::Int(int64_t(lock.table.value())), null, null, null, null, null, null, null,
                    Datum::Bytes(std::to_string(lock.pid) + "/0"), lock.pid == 0 ? null : Datum::Int(int32_t(lock.pid)),
                    Text(LockModeName(lock.mode)), Datum::Bool(lock.granted),
                    Datum::Bool(lock.granted && IsWeak(lock.mode)), null});
  }
}

// Advisory locks, table locks and row locks, and the waits for them.
void Locks(const CatalogView& view, std::vector<Row>& rows) {
  if (!view.locks) return;
  const std::vector<kv::LockReport> locks = view.locks();
  AdvisoryRows(locks, rows);
  RelationLockRows(view, locks, rows);
  std::map<std::string_view, Oid> tables;  // and indexes, by what their keys begin with
  for (const TablePtr& table : view.tables) {
    tables.emplace(table->key_prefix(), TableOid(*table));
    for (size_t i = 1; i < table->indexes.size(); ++i)
      tables.emplace(table->indexes[i].key_prefix, Oid(table->indexes[i].descriptor.id.value()));
  }
  const Datum null{};
  for (const kv::LockReport& lock : locks) {
    const auto after = tables.upper_bound(lock.key);
    if (after == tables.begin() || !lock.key.starts_with(std::prev(after)->first)) continue;  // of the system itself
    const uint32_t pid = kv::OwnerOf(lock.txn.id);
    rows.push_back({Text("tuple"), Datum::Int(int64_t(view.database.value())), Datum::Int(std::prev(after)->second),
                    null, null, null, null, null, null, null, Datum::Bytes(TransactionOf(lock)).Owned(),
                    pid == 0 ? null : Datum::Int(int32_t(pid)), Text(ModeOf(lock.strength)),
                    Datum::Bool(lock.granted != 0), Datum::Bool(false), null});
  }
}

void Settings(const CatalogView& view, std::vector<Row>& rows) {
  for (const SettingRow& setting : view.settings) {
    std::vector<Datum> choices;
    for (const std::string& choice : setting.choices) choices.push_back(Text(choice));
    const auto filled = [](std::string_view text) { return text.empty() ? Datum() : Text(text); };
    rows.push_back({Text(setting.name), Text(setting.value), filled(setting.unit), Text("Ungrouped"),
                    Text(setting.description), Datum(), Text(setting.context), Text(setting.type), Text(setting.source),
                    filled(setting.min), filled(setting.max),
                    choices.empty() ? Datum() : Array::OfList(oid::kText, std::move(choices)).Pack(),
                    Text(setting.boot_value), Text(setting.reset_value), Datum(), Datum(), Datum::Bool(false)});
  }
}

std::string_view CategoryText(char category) {
  switch (category) {
    case 'U': return "unreserved";
    case 'C': return "unreserved (cannot be function or type name)";
    case 'T': return "reserved (can be function or type name)";
    default: return "reserved";
  }
}

void KeywordRows(const CatalogView& view, std::vector<Row>& rows) {
  for (const Keyword& keyword : Keywords(view.dialect())) {
    const std::string_view label = keyword.is_bare_label ? "can be bare label" : "requires AS";
    rows.push_back({Text(keyword.word), Char(keyword.category), Datum::Bool(keyword.is_bare_label),
                    Text(CategoryText(keyword.category)), Text(label)});
  }
}

void Cursors(const CatalogView& view, std::vector<Row>& rows) {
  for (const CursorRow& cursor : view.cursors) {
    rows.push_back({Text(cursor.name), Text(cursor.statement), Datum::Bool(cursor.is_holdable),
                    Datum::Bool(cursor.is_binary), Datum::Bool(cursor.is_scrollable), Datum::Int(cursor.created)});
  }
}

void PreparedStatements(const CatalogView& view, std::vector<Row>& rows) {
  const auto never = Datum::Int(0);  // plans are shared by all sessions: nobody counts their uses by one
  for (const PreparedStatementRow& statement : view.prepared_statements) {
    std::vector<Datum> types;
    for (Oid type : statement.parameter_types) types.push_back(Datum::Int(type));
    rows.push_back({Text(statement.name), Text(statement.statement), Datum::Int(statement.created),
                    Array::OfList(oid::kRegtype, std::move(types)).Pack(), Datum::Bool(statement.from_sql), never,
                    never});
    if (!view.wants_later_columns || statement.result_types.empty()) continue;
    std::vector<Datum> results;
    for (const Oid type : statement.result_types) results.push_back(Datum::Int(type));
    rows.back().push_back(Array::OfList(oid::kRegtype, std::move(results)).Pack());
  }
}

void PreparedRows(const CatalogView& view, std::vector<Row>& rows) {
  for (const PreparedTransactionRow& p : view.prepared_transactions) {
    const DatabaseDescriptor* const database = view.access->FindDatabase(p.database);
    rows.push_back({Datum::Int(p.number), Text(p.identifier), Datum::Int(p.prepared),
                    Text(view.access->NameOf(p.owner)), database != nullptr ? Text(database->name) : Datum()});
  }
}

constexpr RowMaker kServerMakers[] = {
    {"pg_catalog.pg_namespace", kNoTables, &Namespace},
    {"pg_catalog.pg_database", kNoTables, &Database},
    {"pg_catalog.pg_stat_database", kNoTables, &DatabaseStatistics},
    {"pg_catalog.pg_stat_activity", kNoTables, &Activity},
    {"pg_catalog.pg_stat_ssl", kNoTables, &TlsOfSessions},
    {"pg_catalog.pg_stat_progress_create_index", kNoTables, &IndexProgress},
    {"pg_catalog.pg_locks", kTables, &Locks},
    {"pg_catalog.pg_settings", kNoTables, &Settings},
    {"pg_catalog.pg_cursors", kNoTables, &Cursors},
    {"pg_catalog.pg_prepared_statements", kNoTables, &PreparedStatements},
    {"pg_catalog.pg_prepared_xacts", kNoTables, &PreparedRows},
    {"pg_catalog.pg_get_keywords()", kNoTables, &KeywordRows},
};

}  // namespace

std::span<const RowMaker> ServerRowMakers() { return kServerMakers; }

}  // namespace orrery::sql
