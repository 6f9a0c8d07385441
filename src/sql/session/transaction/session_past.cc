#include "sql/session/session_past.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <utility>
#include <vector>

#include "orrery/sql/parser/as_of.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {
namespace {

constexpr int64_t kNsPerUs = 1000;
constexpr int kSnapshotWallDigits = 16;  // of an exported snapshot: 18F2A1B3C4D5E6F7-00000000-1
constexpr int64_t kUsPerDay = 86'400'000'000;

// Nanoseconds, and behind a point ten digits of the logical part: as CockroachDB prints its clock.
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

Session::Past::Past(Session& session, Timestamp at)
    : session_(session),
      catalog_(std::move(session.transaction_.catalog)),
      txn_(std::move(session.transaction_.txn)),
      read_at_(std::exchange(session.transaction_.read_at, at)) {
  session_.catalog_info_.reset();
  session_.transaction_.txn = session_.shared_.services.database.Begin({.read_at = at});
}

Session::Past::~Past() {
  SessionTransaction& transaction = session_.transaction_;
  session_.catalog_info_.reset();
  if (transaction.catalog) transaction.catalog->OnRolledBack(CatalogTxn::End::kRolledBack);
  transaction.catalog = std::move(catalog_);
  transaction.txn = std::move(txn_);
  transaction.read_at = read_at_;
}

StatusOr<std::string> Session::Past::TimeOf(const ParsedStatement& statement) {
  ASSIGN_OR_RETURN(const std::vector<AsOfClause> clauses, FindAsOf(statement.text()));
  if (clauses.empty()) return std::string();
  const ParsedNode& node = statement.node;
  // Modes of a transaction, or for the statement inside.
  const bool is_outside = std::holds_alternative<ParsedTransaction>(node) || std::holds_alternative<ParsedSet>(node) ||
                          std::holds_alternative<ParsedPrepare>(node) ||
                          std::holds_alternative<ParsedDeclareCursor>(node) ||
                          std::holds_alternative<ParsedUnsupported>(node);
  if (is_outside) return std::string();
  if (!std::holds_alternative<ParsedSelectPtr>(node)) {
    return UnsupportedError("AS OF SYSTEM TIME in " + std::string(CommandName(node)));
  }
  const bool is_one = std::ranges::all_of(clauses, [&](const AsOfClause& c) { return c.time == clauses[0].time; });
  return is_one ? StatusOr<std::string>(clauses[0].time) : UnsupportedError("a query AS OF several times");
}

StatusOr<Timestamp> Session::Past::Read(Session& session, std::string_view time) {
  // The tables' present versions would be waited for, which this transaction itself keeps from everybody.
  if (session.transaction_.catalog && session.transaction_.catalog->has_changes()) {
    return UnsupportedError("AS OF SYSTEM TIME after a schema change of the same transaction");
  }
  const FormatContext& format = session.eval_.format;
  Timestamp at;
  bool fits = true;
  if (const auto moment = ParseText({oid::kTimestamptz, -1}, time, format); moment.ok()) {
    fits = FromUs(moment->as_int(), at);
  } else if (!ReadClock(time, at)) {
    const auto distance = ParseText({oid::kInterval, -1}, time, format);
    if (!distance.ok()) return Invalid(time, "is neither a time nor an interval");
    fits = AddTo(session.eval_.statement_time, distance->as_interval(), at);
  }
  if (!fits || at.wall_ns <= 0) return Invalid(time, "is out of range");
  if (at > session.shared_.services.database.Now()) return Invalid(time, "lies in the future");
  return at;
}

StatusOr<Timestamp> Session::Past::ReadSnapshot(Session& session, std::string_view snapshot) {
  constexpr Duration kWaitMax = 1s;  // clocks that are further apart stop their nodes
  const Status invalid(Code::kInvalidArgument, "22023",
                       "invalid snapshot identifier: \"" + std::string(snapshot) + "\"");
  Timestamp at;
  const auto* const end = snapshot.data() + snapshot.size();
  const auto wall = std::from_chars(snapshot.data(), end, at.wall_ns, 16);
  const bool is_wall = wall.ec == std::errc() && wall.ptr - snapshot.data() == kSnapshotWallDigits;
  if (!is_wall || wall.ptr == end || *wall.ptr != '-') return invalid;
  const auto logical = std::from_chars(wall.ptr + 1, end, at.logical, 16);
  if (logical.ec != std::errc() || std::string_view(logical.ptr, end) != "-1" || at.wall_ns <= 0) return invalid;
  kv::Database& database = session.shared_.services.database;
  const Duration ahead(at.wall_ns - database.Now().wall_ns);
  if (ahead > kWaitMax) return invalid;
  if (ahead >= Duration::zero()) RETURN_IF_ERROR(session.Sleep(ahead + 1ms));
  return at;
}

StatusOr<std::string> Session::ExportSnapshot() const {
  if (!transaction_.savepoints.empty())
    return Status(Code::kFailedPrecondition, "25001", "cannot export a snapshot from a subtransaction");
  const Timestamp at = transaction_.txn ? transaction_.txn->read_timestamp() : shared_.services.database.Now();
  char text[64];
  const int size = std::snprintf(text, sizeof text, "%0*llX-%08X-1", kSnapshotWallDigits,
                                 static_cast<unsigned long long>(at.wall_ns), unsigned(at.logical));
  return std::string(text, size_t(size));
}

Status Session::Past::Run(Session& session, const CompiledStatement& compiled, std::span<const Datum> parameters,
                          ResultSink& sink, RunResult& result) {
  ASSIGN_OR_RETURN(const Timestamp at, Read(session, compiled.as_of));
  const Past past(session, at);
  std::vector<Oid> types;
  for (const Type& type : compiled.parameter_types) types.push_back(type.oid);
  ASSIGN_OR_RETURN(const CompiledStatementPtr here, session.CompileHere(compiled.parsed, compiled.text, types));
  const auto same_column = [](const ResultColumn& a, const ResultColumn& b) {
    return a.type == b.type && a.name == b.name;
  };
  if (!std::ranges::equal(compiled.result, here->result, same_column)) {
    return UnsupportedError(
        "a query whose tables had other columns as of the time it is run than when it was prepared");
  }
  RETURN_IF_ERROR(session.CheckStart(*here, parameters));
  if (!PlanOf(*here->plan).read_only) {
    return {Code::kFailedPrecondition, "25006", "a query AS OF SYSTEM TIME changes and locks nothing"};
  }
  kv::Txn& then = *session.transaction_.txn;
  RETURN_IF_ERROR(session.RunPlanOnce(*here, parameters, Commit::kLater, &then, sink, result));
  then.LimitCommit(session.Catalog().CommitDeadline());
  return then.Commit(session.context_);
}

}  // namespace orrery::sql
