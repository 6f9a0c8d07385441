// EvalContext: all that evaluating an expression may depend on besides its arguments — settings,
// the three clocks of PostgreSQL, randomness, the session. Built by the session for a statement;
// one thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/time.h"
#include "orrery/sql/types/dialect.h"
#include "orrery/sql/types/oid.h"
#include "orrery/sql/types/time_zone.h"

namespace orrery::sql {

// Microseconds since 2000-01-01 00:00 UTC: timestamptz's representation.
using TimestampUs = int64_t;
inline constexpr int64_t kPostgresEpochUnixUs = 946'684'800'000'000;
constexpr TimestampUs FromUnixUs(int64_t unix_us) { return unix_us - kPostgresEpochUnixUs; }

enum class ByteaOutput : uint8_t { kHex, kEscape };
enum class DateOrder : uint8_t { kMdy, kDmy, kYmd };
enum class DateStyle : uint8_t { kIso, kSql, kPostgres, kGerman };
enum class IntervalStyle : uint8_t { kPostgres, kPostgresVerbose, kSqlStandard, kIso8601 };

class CatalogInfo;  // catalog_info.h
class SessionInfo;
class SequenceSource;  // sequence_source.h
class AdvisoryLocks;   // advisory_locks.h
class RowHandles;      // row_handles.h
class Datum;
struct UserType;       // user_types.h
struct SearchMapping;  // text_search.h

// Settings that text input and output depend on.
struct FormatContext {
  std::shared_ptr<const TimeZone> time_zone = TimeZone::Utc();  // never null
  DateOrder date_order = DateOrder::kMdy;                       // reading of 1/2/2003
  DateStyle date_style = DateStyle::kIso;
  IntervalStyle interval_style = IntervalStyle::kPostgres;
  int extra_float_digits = 1;  // >= 1: shortest digits that read back the same
  ByteaOutput bytea_output = ByteaOutput::kHex;
  Dialect dialect = Dialect::k15;
  TimestampUs transaction_time = 0;  // 'now', 'today', 'tomorrow' in date and time input
  const TimeZoneDatabase* time_zones =
      nullptr;  // names in input and AT TIME ZONE; null: UTC and offsets only
  const SessionInfo* session = nullptr;  // names of reg* types; null: numbers only
};

// What functions may ask of the session. Defaults are those of a session without a catalog.
class SessionInfo {
 public:
  virtual ~SessionInfo() = default;
  virtual std::string_view current_user() const { return "postgres"; }
  virtual std::string_view session_user() const { return "postgres"; }
  // The method and the identity of the login, as in "scram-sha-256:ann". Empty if the client was trusted.
  virtual std::string_view system_user() const { return {}; }
  // False while nodes may exist that cannot read infinite intervals and the later methods of jsonpath.
  virtual bool has_version_26() const { return true; }
  virtual std::string_view current_database() const { return "postgres"; }
  // First existing schema of search_path; empty: none (NULL in SQL).
  virtual std::string_view current_schema() const { return "public"; }
  virtual int32_t backend_pid() const { return 0; }
  // The setting as SHOW prints it; nullopt if there is none of that name.
  virtual std::optional<std::string> Setting(std::string_view) const { return std::nullopt; }
  // Name of the object of a reg* type as PostgreSQL prints it; nullopt: print the number.
  virtual std::optional<std::string> RegName(Oid, Oid) const { return std::nullopt; }
  // OID of a name given as text to a reg* type: regclass 'public.t'. Error 42P01 and the like if
  // there is none.
  virtual StatusOr<Oid> RegLookup(Oid reg_type, std::string_view name) const;
  // Answers about catalog objects, for the statement that runs; null: such functions fail with 0A000.
  virtual CatalogInfo* catalog_info() const { return nullptr; }
  virtual bool is_standby() const { return false; }
  virtual RowHandles* row_handles() const { return nullptr; }
  // Schemas that names are looked for in, as they exist: current_schemas().
  virtual std::vector<std::string> SearchPath() const { return {"public"}; }
  // A type as this transaction sees it, its own changes included; null: as everybody does.
  virtual std::shared_ptr<const UserType> TypeAsChanged(Oid) const { return nullptr; }
  // Of a user-defined text search configuration; null if there is none.
  virtual std::shared_ptr<const std::vector<SearchMapping>> SearchMappings(Oid) const { return nullptr; }
};

// Time and randomness that move while a statement runs.
class VolatileSource {
 public:
  virtual ~VolatileSource() = default;
  virtual TimestampUs WallNow() = 0;  // clock_timestamp()
  virtual uint64_t NextRandom() = 0;  // gen_random_uuid(): uniform over 64 bits
  virtual uint64_t NextSeeded() { return NextRandom(); }  // random(): the same, but follows SeedRandom
  virtual uint64_t NextSecret() { return NextRandom(); }  // nobody can foresee it
  virtual void SeedRandom(double) {}  // setseed(): −1 … 1
  // Key of a row that has none: unique in the cluster, growing on a node, so that such rows lie in the order in
  // which they came.
  virtual int64_t NextRowId() { return int64_t(NextRandom() >> 1); }
  // pg_sleep(): waits, unless the statement is cancelled or has had its time.
  virtual Status Sleep(Duration duration);
  // pg_cancel_backend(): ends what another session does. False: there is no such session. 42501: it is none
  // of the caller's.
  virtual StatusOr<bool> CancelOther(int32_t) { return false; }
  // pg_terminate_backend(): ends another session, and waits for that if a timeout is given. False: there is none of that
  // number, or it goes on. 42501 as above.
  virtual StatusOr<bool> TerminateOther(int32_t, Duration /*timeout*/) { return false; }
  // pg_advisory_lock() and its kin; null: there are none.
  virtual AdvisoryLocks* advisory_locks() { return nullptr; }
  // pg_notify(), and pg_listening_channels().
  virtual Status SendNotification(std::string_view channel, std::string_view payload);
  virtual std::vector<std::string> ListeningChannels() { return {}; }
  // set_config(): sets a parameter of the session, `local` to the transaction. Its new value as SHOW prints it.
  enum class SettingReach : uint8_t { kSession, kTransaction };
  virtual StatusOr<std::string> ChangeSetting(std::string_view name, std::string_view value, SettingReach reach);
  // Functions of the schema `orrery` that administer the cluster: a command's name, its arguments and its answer as JSON
  // texts. 42501 unless the session's role is a superuser.
  virtual StatusOr<std::string> Administer(std::string_view command, std::string_view arguments);
  // nextval() and its kin; null: there are no sequences.
  virtual SequenceSource* sequences() { return nullptr; }
};

class AssignedRowValues;  // assigned_rows.h
class EvalCache;  // eval_cache.h: compiled patterns and looked-up zones of one executor
class RoutineCaller;  // routine_caller.h

struct EvalContext {
  FormatContext format;
  TimestampUs statement_time = 0;  // statement_timestamp()
  uint32_t row_version = 0;        // the xmin of rows that are written; 0: they get none
  VolatileSource* volatile_source =
      nullptr;                 // null: volatile functions fail with an internal error
  EvalCache* cache = nullptr;  // null: nothing is remembered between calls
  // Set by the caller before evaluating a Function with needs_argument_types; else unused.
  std::span<const Oid> argument_types;
  const Datum* checked_value = nullptr;  // VALUE in the condition of a domain
  const Datum* let_value = nullptr;      // of the innermost Expr::Kind::kLet
  AssignedRowValues* assigned_rows = nullptr;
  uint32_t aggregate_owner = 0;  // not 0: this role needs the privilege for the next routine, a support function
  RoutineCaller* routines = nullptr;     // null: user-defined routines cannot be called
};

}  // namespace orrery::sql
