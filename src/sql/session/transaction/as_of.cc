#include "sql/session/transaction/as_of.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/parser/as_of.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/stale_reads.h"

namespace orrery::sql {

namespace {

constexpr int64_t kNsPerUs = 1000;
constexpr int kSnapshotWallDigits = 16;  // of an exported snapshot: 18F2A1B3C4D5E6F7-00000000-1
constexpr int64_t kUsPerDay = 86'400'000'000;

// False if it does not fit.
bool FromUs(TimestampUs us, Timestamp& out) {
  int64_t unix_us = 0;
  if (__builtin_add_overflow(us, kPostgresEpochUnixUs, &unix_us)) return false;
  out.logical = 0;
  return !__builtin_mul_overflow(unix_us, kNsPerUs, &out.wall_ns);
}

// A month has 30 days, as where PostgreSQL compares intervals.
bool AddTo(TimestampUs us, const Interval& interval, Timestamp& out) {
  constexpr int64_t kDaysPerMonth = 30;
  const int64_t days = interval.months * kDaysPerMonth + interval.days;
  int64_t distance = 0;
  return !__builtin_mul_overflow(days, kUsPerDay, &distance) &&
         !__builtin_add_overflow(distance, interval.micros, &distance) && !__builtin_add_overflow(us, distance, &us) &&
         FromUs(us, out);
}

Status Invalid(std::string_view time, std::string_view why) {
  return {Code::kInvalidArgument, "22023", "AS OF SYSTEM TIME: \"" + std::string(time) + "\" " + std::string(why)};
}

}  // namespace

bool ReadClock(std::string_view text, Timestamp& out) {
  constexpr size_t kLogicalDigits = 10;
  const auto* const end = text.data() + text.size();
  const auto wall = std::from_chars(text.data(), end, out.wall_ns);
  if (wall.ec != std::errc() || text.starts_with('-')) return false;
  out.logical = 0;
  if (wall.ptr == end) return true;
  std::string fraction(wall.ptr + 1, end);
  if (*wall.ptr != '.' || fraction.empty() || fraction.size() > kLogicalDigits) return false;
  fraction.resize(kLogicalDigits, '0');
  const auto logical = std::from_chars(fraction.data(), fraction.data() + fraction.size(), out.logical);
  return logical.ec == std::errc() && logical.ptr == fraction.data() + fraction.size();
}

AsOfScope::AsOfScope(SessionState& state, SessionTransaction& transaction, Timestamp at)
    : state_(state),
      transaction_(transaction),
      outer_catalog_(std::move(transaction.catalog)),
      outer_txn_(std::move(transaction.txn)),
      outer_read_at_(std::exchange(transaction.read_at, at)) {
  state_.frames.DropCatalogInfo();
  transaction_.txn = BeginPastTxn(state_, transaction_);
}

AsOfScope::~AsOfScope() {
  state_.frames.DropCatalogInfo();
  if (transaction_.catalog) transaction_.catalog->OnRolledBack(CatalogTxn::End::kRolledBack);
  transaction_.catalog = std::move(outer_catalog_);
  transaction_.txn = std::move(outer_txn_);
  transaction_.read_at = outer_read_at_;
}

const CreateDatabase* CreatedDatabaseOf(const ParsedNode& node) {
  const auto* const names = std::get_if<NameStatementPtr>(&node);
  return names != nullptr ? std::get_if<CreateDatabase>(&(*names)->action) : nullptr;
}

StatusOr<std::string> AsOfClauseTime(const ParsedStatement& statement) {
  ASSIGN_OR_RETURN(const std::vector<AsOfClause> clauses, FindAsOf(statement.text()));
  if (clauses.empty()) return std::string();
  const ParsedNode& node = statement.node;
  // The clause is a transaction mode, or belongs to the inner statement.
  const bool is_outside = std::holds_alternative<ParsedTransaction>(node) || std::holds_alternative<ParsedSet>(node) ||
                          std::holds_alternative<ParsedPrepare>(node) ||
                          std::holds_alternative<ParsedDeclareCursor>(node) ||
                          std::holds_alternative<ParsedUnsupported>(node) || CreatedDatabaseOf(node) != nullptr;
  if (is_outside) return std::string();
  if (!std::holds_alternative<ParsedSelectPtr>(node)) {
    return UnsupportedError("AS OF SYSTEM TIME in " + std::string(CommandName(node)));
  }
  const bool is_one = std::ranges::all_of(clauses, [&](const AsOfClause& c) { return c.time == clauses[0].time; });
  return is_one ? StatusOr<std::string>(clauses[0].time) : UnsupportedError("a query AS OF several times");
}

StatusOr<Timestamp> ResolveAsOfTime(SessionState& state, const SessionTransaction& transaction, std::string_view time) {
  // The query would wait for descriptors that this transaction has locked.
  if (transaction.catalog && transaction.catalog->has_changes()) {
    return UnsupportedError("AS OF SYSTEM TIME after a schema change of the same transaction");
  }
  const FormatContext& format = state.eval.format;
  Timestamp at;
  if (constexpr std::string_view kBounded = "max "; time.starts_with(kBounded)) {
    const auto bound = ParseText({oid::kInterval, -1}, time.substr(kBounded.size()), format);
    if (!bound.ok() || !AddTo(-kPostgresEpochUnixUs, bound->as_interval(), at) || at.wall_ns <= 0)
      return Invalid(time, "needs a positive interval");
    return ChooseStaleTimestamp(state, Duration(at.wall_ns));
  }
  bool fits = true;
  if (const auto moment = ParseText({oid::kTimestamptz, -1}, time, format); moment.ok()) {
    fits = FromUs(moment->as_int(), at);
  } else if (!ReadClock(time, at)) {
    const auto distance = ParseText({oid::kInterval, -1}, time, format);
    if (!distance.ok()) return Invalid(time, "is neither a time nor an interval");
    // Not from the wall clock, whose leaps timestamps do not follow (T2).
    fits = AddTo(FromUnixUs(state.shared.services.database.Now().wall_ns / kNsPerUs), distance->as_interval(), at);
  }
  if (!fits || at.wall_ns <= 0) return Invalid(time, "is out of range");
  if (at > state.shared.services.database.Now()) return Invalid(time, "lies in the future");
  return at;
}

Status FixSnapshot(const runtime::Context& context, kv::Txn& txn) {
  const auto read_nothing = [](const kv::BatchHeader&) -> StatusOr<std::vector<kv::Span>> {
    return std::vector<kv::Span>();
  };
  return ToSqlError(txn.Delegate(context, {.span = {}, .read = read_nothing}));
}

StatusOr<std::string> ExportSnapshot(SessionState& state, SessionTransaction& transaction) {
  if (!transaction.savepoints.empty())
    return Status(Code::kFailedPrecondition, "25001", "cannot export a snapshot from a subtransaction");
  RETURN_IF_ERROR(state.replay.NoteEffect());
  transaction.has_exported_snapshot = true;
  if (transaction.txn) RETURN_IF_ERROR(FixSnapshot(state.context, *transaction.txn));
  const Timestamp at = transaction.txn ? transaction.txn->read_timestamp() : state.shared.services.database.Now();
  char text[64];
  const int size = std::snprintf(text, sizeof text, "%0*llX-%08X-1", kSnapshotWallDigits,
                                 static_cast<unsigned long long>(at.wall_ns), unsigned(at.logical));
  return std::string(text, size_t(size));
}

StatusOr<Timestamp> ImportSnapshot(SessionState& state, std::string_view snapshot) {
  constexpr Duration kWaitMax = 1s;  // nodes stop if their clocks differ by more
  const Status invalid(Code::kInvalidArgument, "22023",
                       "invalid snapshot identifier: \"" + std::string(snapshot) + "\"");
  Timestamp at;
  const auto* const end = snapshot.data() + snapshot.size();
  const auto wall = std::from_chars(snapshot.data(), end, at.wall_ns, 16);
  const bool is_wall = wall.ec == std::errc() && wall.ptr - snapshot.data() == kSnapshotWallDigits;
  if (!is_wall || wall.ptr == end || *wall.ptr != '-') return invalid;
  const auto logical = std::from_chars(wall.ptr + 1, end, at.logical, 16);
  if (logical.ec != std::errc() || std::string_view(logical.ptr, end) != "-1" || at.wall_ns <= 0) return invalid;
  kv::Database& database = state.shared.services.database;
  const Duration ahead(at.wall_ns - database.Now().wall_ns);
  if (ahead > kWaitMax) return invalid;
  if (ahead >= Duration::zero()) RETURN_IF_ERROR(state.Sleep(ahead + 1ms));
  return at;
}

}  // namespace orrery::sql
