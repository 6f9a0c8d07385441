#include "simulator/workloads/mixed_model.h"

#include <algorithm>
#include <sstream>

namespace orrery::cli {
namespace {

constexpr std::string_view kRolledBackRule = "T47 no snapshot shows a statement that was rolled back";
constexpr std::string_view kWholeRule = "I11 a snapshot shows each commit once and in full";
constexpr std::string_view kRepeatableRule = "I12 a snapshot does not change";
constexpr std::string_view kParentRule = "T23 every row has its parent";

constexpr int64_t kIdsOfGroup = 10'000;
constexpr int64_t kSpareIdsFrom = 5'000;

std::string CellId(size_t group, int64_t offset) { return std::to_string(int64_t(group) * kIdsOfGroup + offset); }

std::string FirstCells(size_t group, int64_t count) {
  return " WHERE id BETWEEN " + CellId(group, 0) + " AND " + CellId(group, count - 1);
}

}  // namespace

MixedModel::MixedModel(RunReport& report, uint64_t seed, ClockPromise clocks) : report_(report), clocks_(clocks) {
  constexpr std::array<int64_t, 5> kSizes = {1, 3, 12, 40, 90};
  Rng rng(seed, "groups");
  for (int64_t& size : sizes_) size = kSizes.at(rng.Below(kSizes.size()));
  if (rng.Percent(25)) sizes_[0] = 1100;  // enough for blocks
}

std::string MixedModel::Schema() const {
  std::string sql =
      "DROP TABLE IF EXISTS cells, children, parents, beats;"
      "CREATE TABLE cells (id int PRIMARY KEY, v bigint);"
      "CREATE TABLE parents (id bigint PRIMARY KEY, slot int);"
      "CREATE TABLE children (parent bigint REFERENCES parents ON DELETE CASCADE, id bigint, PRIMARY KEY (parent, id));"
      "CREATE TABLE beats (id bigint PRIMARY KEY);";
  for (size_t group = 0; group < kGroups; ++group) {
    sql += "INSERT INTO cells SELECT generate_series(" + CellId(group, 0) + ", " + CellId(group, sizes_.at(group) - 1) +
           "), 0;";
  }
  return sql;
}

int64_t MixedModel::AnyId(size_t group, Rng& rng) const {
  const int64_t first = int64_t(group) * kIdsOfGroup + (rng.Percent(20) ? kSpareIdsFrom : 0);
  return first + int64_t(rng.Below(sizes_.at(group)));
}

std::string MixedModel::Increment(size_t group) {
  return "UPDATE cells SET v = v + 1" + FirstCells(group, kSpareIdsFrom);
}

std::string MixedModel::Poison(size_t group, Rng& rng) {
  const uint64_t kind = rng.Below(5);
  if (kind == 0) return "DELETE FROM cells" + FirstCells(group, kSpareIdsFrom);
  if (kind <= 2) return "UPDATE cells SET v = -1000000" + FirstCells(group, kSpareIdsFrom);
  const int64_t first = kSpareIdsFrom + int64_t(rng.Below(2000));
  const int64_t last = first + (rng.Percent(3) ? 1100 : int64_t(rng.Below(80)));
  return "INSERT INTO cells SELECT generate_series(" + CellId(group, first) + ", " + CellId(group, last) + "), -1";
}

void MixedModel::BeginCommit(const Counts& increments) {
  for (size_t group = 0; group < kGroups; ++group) unknown_.at(group) += increments.at(group);
}

void MixedModel::EndCommit(const Counts& increments, Outcome outcome) {
  for (size_t group = 0; group < kGroups && outcome != Outcome::kUnknown; ++group) {
    unknown_.at(group) -= increments.at(group);
    if (outcome == Outcome::kCommitted) committed_.at(group) += increments.at(group);
  }
}

MixedModel::Snapshot MixedModel::BeginSnapshot() const {
  return {.acknowledged = clocks_ == ClockPromise::kWithinBound ? committed_ : Counts{}};
}

Status MixedModel::Read(SqlClient& client, Snapshot& snapshot, size_t group, Rng& rng) {
  return ReadFirst(client, snapshot, group, rng.Percent(50) ? kIdsOfGroup : 20);  // a short scan uses other caches
}

Status MixedModel::CheckFinalState(SqlClient& client) {
  Snapshot snapshot{.acknowledged = committed_};
  for (size_t group = 0; group < kGroups; ++group) RETURN_IF_ERROR(ReadFirst(client, snapshot, group, kIdsOfGroup));
  return FindOrphans(client);
}

Status MixedModel::ReadFirst(SqlClient& client, Snapshot& snapshot, size_t group, int64_t ids) {
  SqlAnswer answer;
  RETURN_IF_ERROR(
      client.Run("SELECT count(*)::text, min(v)::text, max(v)::text FROM cells" + FirstCells(group, ids), answer));
  int64_t rows = 0;
  int64_t least = 0;
  int64_t most = 0;
  std::istringstream(answer.rows.at(0)) >> rows >> least >> most;
  const std::string what = "count, minimum and maximum of group " + std::to_string(group) + " are " + answer.rows[0];
  if (rows != std::min(ids, sizes_.at(group)) || least < 0) {
    report_.Violate(kRolledBackRule, what);
  } else if (least != most || least < snapshot.acknowledged.at(group) ||
             most > committed_.at(group) + unknown_.at(group)) {
    report_.Violate(kWholeRule, what + " after " + std::to_string(snapshot.acknowledged.at(group)) + " commits");
  } else if (snapshot.seen.try_emplace(group, least).first->second != least) {
    report_.Violate(kRepeatableRule, what);
  }
  return OkStatus();
}

Status MixedModel::FindOrphans(SqlClient& client) {
  SqlAnswer orphans;
  RETURN_IF_ERROR(client.Run("SELECT parent::text FROM children EXCEPT SELECT id::text FROM parents", orphans));
  if (!orphans.rows.empty()) report_.Violate(kParentRule, "parent " + orphans.rows[0] + " is missing");
  return OkStatus();
}

Status MixedModel::FindUndoneBeats(SqlClient& client, uint64_t first, uint64_t last) {
  SqlAnswer beats;
  RETURN_IF_ERROR(client.Run(
      "SELECT id::text FROM beats WHERE id BETWEEN " + std::to_string(first) + " AND " + std::to_string(last), beats));
  if (!beats.rows.empty()) report_.Violate(kRolledBackRule, "beat " + beats.rows[0] + " exists");
  return OkStatus();
}

}  // namespace orrery::cli
