// Settings: the parameters of one session (SET, SHOW, RESET), validated, and undone with the transaction
// that changed them. The values the hot path needs are kept ready in hot(). Not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/time.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/stream_server.h"
#include "orrery/sql/exec/workspace.h"
#include "orrery/sql/optimizer/planner_controls.h"
#include "orrery/sql/parser/escaped_strings.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/encoding.h"
#include "orrery/sql/types/eval_context.h"
#include "sql/session/settings/setting_layer.h"
#include "sql/session/settings/staleness.h"

namespace orrery::sql {

class RetainedMemory;

struct SettingDefinition {
  enum class Kind : uint8_t { kBool, kInt, kReal, kString, kEnum, kDuration, kBytes };
  enum class Access : uint8_t { kUser, kReadOnly };
  std::string_view name;
  Kind kind = Kind::kString;
  std::string_view default_value;
  std::string_view description;
  Access access = Access::kUser;
  bool reported = false;          // ParameterStatus
  std::string_view choices = {};  // kEnum: "a|b|c"
  double min = -2147483648.0;
  double max = 2147483647.0;
  std::string_view unit = {};  // of kInt and kReal: s, 8kB …; kDuration has ms, kBytes kB
  std::optional<Dialect> only_in = {};  // where pg_settings lists it; SET and SHOW know it everywhere
};
// By name, in either case.
const std::vector<SettingDefinition>& SettingDefinitions();
// Those of PostgreSQL's that steer parts which this server does not have: accepted, checked and shown.
std::vector<SettingDefinition> InertSettingDefinitions();

// Those that PostgreSQL 16 and 17 added.
std::vector<SettingDefinition> LaterSettingDefinitions();
// The options that createrole_self_grant names; nullopt if the value is invalid.
std::optional<MembershipOptions> ReadSelfGrant(std::string_view value);

// Whether EXPLAIN (SETTINGS) shows it where it is not the default: PostgreSQL's planner goes by it.
bool IsPlannerSetting(std::string_view name);

// Whether PostgreSQL would visibly behave differently with that value while this server does not: SET warns of it.
// Mere tuning of PostgreSQL's internals does not count. `name` is in lower case, `value` as SHOW prints it.
bool IsIgnoredSetting(std::string_view name, std::string_view value);

// Until RESET; until the transaction ends; what RESET goes back to.
enum class SettingScope : uint8_t { kSession, kLocal, kDefault };

class Settings {
 public:
  explicit Settings(const TimeZoneDatabase* time_zones);
  // From now on, Set fails with 53200 if there is no memory for the value.
  void ChargeTo(RetainedMemory& memory) { memory_ = &memory; }

  // 42704 for an unknown name, 22023 for a bad value, 55P02 for one that cannot be changed. Names with a
  // dot are free for anybody.
  Status Set(std::string_view name, std::string_view value, SettingScope scope);
  // Whether Set would take it.
  Status Check(std::string_view name, std::string_view value) const;
  // The value as SHOW would print it; as it is if Set would not take it.
  std::string Canonical(std::string_view name, std::string_view value) const;
  // Whether a role may have it as a default: 42704, 22023, 55P02.
  Status CheckStored(std::string_view name, std::string_view value) const;
  // `role` or `session_authorization`, which ends the former: what SHOW prints, and beside it the role's id, which no SET
  // can reach. Role 0: none.
  struct Identity {
    uint32_t role = 0;
    std::string name;
    bool is_superuser = false;
  };
  void SetIdentity(std::string_view setting, const Identity& identity, SettingScope scope);
  // A security-restricted operation: this role acts, whatever `role` says, until the next RollbackTo.
  void Restrict(const Identity& owner);
  bool IsRestricted() const;
  // The owner of the running SECURITY DEFINER routine, who acts until the returned value is passed back. Role 0: none.
  struct Definer {
    Identity owner;
    std::optional<std::string> restricted;  // a restricted operation that begins later takes precedence
  };
  Definer ExchangeDefiner(Definer definer);
  bool has_definer() const { return definer_.owner.role != 0; }
  // A routine's SET clause. Leave restores what Enter has returned, unless the routine has used a plain SET.
  StatusOr<std::optional<std::string>> EnterClause(const std::string& key, std::string_view value);
  void LeaveClause(const std::string& key, const std::optional<std::string>& before);
  // Sets the reported version and hot().format.dialect.
  void SetDialect(Dialect dialect);
  // What RESET goes back to; no access check.
  Status SetDefault(std::string_view name, std::string_view value);
  Status Reset(std::string_view name);
  // The same until the transaction ends.
  Status ResetLocally(std::string_view name);
  void ResetAll();
  // As SHOW prints it. nullopt: no such parameter.
  std::optional<std::string> Get(std::string_view name) const;
  // SHOW's column heading.
  static std::string DisplayName(std::string_view name);
  struct Row {
    const SettingDefinition* definition;
    std::string value;  // as SHOW prints it
    std::string reset_value;
    std::string_view source;  // default, client, session
  };
  std::vector<Row> All() const;  // by name

  // Changes are undone by a rollback, SET LOCAL by either end.
  void BeginTransaction();
  void EndTransaction(bool committed);
  struct Savepoint;
  std::shared_ptr<const Savepoint> CreateSavepoint() const;
  void RollbackTo(const Savepoint& savepoint);
  class Attempt;

  // Reported parameters that changed since the last call; all of them the first time.
  std::vector<std::pair<std::string, std::string>> TakeReported();

  // plan_cache_mode: what texts that differ in literals alone share (session_literals.h).
  enum class SharedPlans : uint8_t { kWhereTheyAreAsGood, kAlways, kNever };
  enum class LoggedStatements : uint8_t { kNone, kDdl, kMod, kAll };
  struct Logging {
    LoggedStatements statements = LoggedStatements::kNone;
    bool durations = false;
    std::optional<Duration> min_duration;         // log_min_duration_statement
    std::optional<Duration> min_sample_duration;  // log_min_duration_sample
    bool is_on = false;                           // any of these
    std::optional<Duration> slow_duration;        // orrery.slow_statement_threshold
    bool traces = false;
  };
  struct Hot {
    Duration statement_timeout{0};
    Duration transaction_timeout{0};
    Duration lock_timeout{0};
    Duration idle_in_transaction_timeout{0};
    Duration idle_session_timeout{0};
    kv::IsolationLevel default_isolation = kv::IsolationLevel::kReadCommitted;
    std::string_view default_isolation_name = "read committed";  // READ UNCOMMITTED keeps its name
    bool default_read_only = false;
    bool default_deferrable = false;
    Staleness staleness;
    Severity client_min_messages = Severity::kNotice;
    SharedPlans shared_plans = SharedPlans::kWhereTheyAreAsGood;
    PlannerControls planner;
    ExecutionSettings execution;
    Logging logging;
    bool tracks_activity = true;
    bool takes_certain_snapshots = true;
    bool has_regions = false;  // the database says what it survives
    bool replays_transactions = false;
    bool is_replica = false;  // session_replication_role
    bool quotes_all_identifiers = false;
    runtime::Keepalive keepalive;
    Encoding client_encoding = Encoding::kUtf8;
    StringSyntax strings;
    uint32_t session_role = 10;  // RoleIds of SESSION_USER and CURRENT_USER
    uint32_t acting_role = 10;
    FormatContext format;                  // session and transaction_time are the caller's
    std::vector<std::string> search_path;  // names as they are written; SessionNames knows what they come to
    std::string plan_key;                  // what else binding reads: part of a cached plan's key
    uint64_t changes = 0;                  // grows with each change of any setting
  };
  const Hot& hot() const { return hot_; }

 private:
  using Values = std::map<std::string, std::string, std::less<>>;  // keys in lower case
  StatusOr<std::string> Validate(const SettingDefinition& definition, std::string_view value) const;
  StatusOr<std::string> ValidateString(const SettingDefinition& definition, std::string_view value) const;
  Status Declare(const std::string& key);
  Status Charge(uint64_t bytes);
  void ReleaseMemory();
  void Changed();
  void RefreshIdentity();
  void RefreshSearchPath();
  void RefreshFormat();
  void RefreshLogging();
  void RefreshPlanner();
  void RefreshExecution();
  const std::string* Find(std::string_view key) const;  // the value in force; null: the definition's

  const TimeZoneDatabase* time_zones_;
  RetainedMemory* memory_ = nullptr;
  uint64_t charged_bytes_ = 0;
  SettingLayer defaults_;
  SettingLayer session_;
  SettingLayer local_;
  Values session_at_begin_;
  bool in_transaction_ = false;
  bool report_pending_ = true;
  Values reported_;
  Definer definer_;
  bool shows_superuser_ = true;  // is_superuser ignores definers and restricted operations
  Hot hot_;
};

// The values at the start of a statement that may run again.
class Settings::Attempt {
 public:
  explicit Attempt(Settings& settings) : settings_(settings), session_(settings.session_), local_(settings.local_) {}
  void Undo() {
    const bool has_changed = session_.Restore();
    if (local_.Restore() || has_changed) settings_.Changed();
  }

 private:
  Settings& settings_;
  SettingLayer::LazyMark session_;
  SettingLayer::LazyMark local_;
};

struct Settings::Savepoint {
  explicit Savepoint(const Settings& settings) : session(settings.session_), local(settings.local_) {}
  SettingLayer::Mark session;
  SettingLayer::Mark local;
};

// PostgreSQL's words for levels and booleans.
std::optional<kv::IsolationLevel> ParseIsolation(std::string_view text);
std::string_view IsolationName(kv::IsolationLevel level);
// The same of a level's own words, in lower case; READ UNCOMMITTED keeps its name. Precondition: it parses.
std::string_view IsolationName(std::string_view words);
std::optional<bool> ParseBoolSetting(std::string_view text);
std::string ToLower(std::string_view text);

}  // namespace orrery::sql
