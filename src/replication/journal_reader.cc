#include "replication/journal_reader.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/wire.h"

namespace orrery::replication {

using StepKind = sql::JournalStep::Kind;

Status JournalReader::Load(const kv::ResolvedInterval& interval, Timestamp from, Timestamp to) {
  constexpr size_t kBytesMax = size_t{64} << 20, kStepBytes = 200;
  last_.clear();
  steps_.clear();
  size_t bytes = 0;
  for (std::optional rest = sql::JournalsBefore(Timestamp::Max()); rest && bytes < kBytesMax;) {
    ASSIGN_OR_RETURN(const kv::ExportedPart part, interval.Export(context_, *rest, {from, to}));
    for (auto pair = part.versions.Begin(); pair.Next() && bytes < kBytesMax;) {
      kv::ExportedVersion version;
      if (!kv::DecodeExportedVersion(pair.value(), version)) return DataLossError("malformed version in an export");
      sql::JournalRecord record;
      RETURN_IF_ERROR(wire::Decode(version.value.value_or(""), record));
      bytes += pair.value().size() + record.steps.size() * kStepBytes;
      for (sql::JournalStep& own : record.steps) {
        steps_.push_back({std::move(own), {}});
        const auto [last, is_first] = last_.try_emplace({steps_.back().own.key, version.ts}, steps_.size() - 1);
        if (!is_first) steps_.back().previous = std::exchange(last->second, steps_.size() - 1);
      }
    }
    rest = part.resume;
  }
  return OkStatus();
}

StatusOr<std::vector<sql::Datum>> JournalReader::RowBefore(const sql::ExportedRowReader& rows, const Step& step,
                                                           Timestamp ts) {
  if (step.previous) {
    const std::string& value = steps_[*step.previous].own.value;
    return value.empty() ? std::vector<sql::Datum>() : rows.Decode(context_, step.own.key, {ts, value});
  }
  kv::Batch read;
  read.Get(step.own.key);
  RETURN_IF_ERROR(database_.Begin({.read_at = ts.Prev()})->Run(context_, read));
  return rows.Decode(context_, step.own.key, {ts.Prev(), std::get<kv::GetResponse>(read.responses[0]).value});
}

Status JournalReader::Expand(const feeds::RowChange& net, const Consumer& consume) {
  const auto last = last_.extract({net.key, net.ts});
  if (!last) return consume(net, std::nullopt);
  const auto has_arrived = [&](size_t at) { return at > 0 && steps_[at - 1].own.kind == StepKind::kLeave; };
  const Step& only = steps_[last.mapped()];
  if (!only.previous && !has_arrived(last.mapped()) && only.own.kind != StepKind::kLeave)
    return consume(net, last.mapped());
  const sql::ExportedRowReader rows(database_, net.table);
  std::vector<sql::Datum> after(net.after.begin(), net.after.end());
  for (std::optional at = last.mapped(); at; at = steps_[*at].previous) {
    const Step& step = steps_[*at];
    std::vector<sql::Datum> before(net.before.begin(), net.before.end()), moved;
    if (step.previous) {
      ASSIGN_OR_RETURN(before, RowBefore(rows, step, net.ts));
    }
    if (has_arrived(*at)) {
      ASSIGN_OR_RETURN(moved, RowBefore(rows, steps_[*at - 1], net.ts));
    }
    if (step.own.kind != StepKind::kLeave)
      RETURN_IF_ERROR(consume({net.kind, net.table, net.ts, net.eval, moved.empty() ? before : moved, after}, at));
    after = std::move(before);
  }
  return OkStatus();
}

bool JournalReader::HasRest(const sql::Table& table) const {
  const auto first = last_.lower_bound({table.key_prefix(), {}});
  return first != last_.end() && first->first.first.starts_with(table.key_prefix());
}

Status JournalReader::ExpandRest(const feeds::RowChange& of_table, Timestamp from, const Consumer& consume) {
  const std::string& prefix = of_table.table.key_prefix();
  for (auto next = last_.lower_bound({prefix, {}}); next != last_.end() && next->first.first.starts_with(prefix);) {
    const auto [key, ts] = next->first;
    const StepKind last = steps_[next++->second].own.kind;
    if (ts > from && ts <= of_table.ts && (last == StepKind::kDelete || last == StepKind::kLeave))
      RETURN_IF_ERROR(Expand({of_table.kind, of_table.table, ts, of_table.eval, {}, {}, key}, consume));
  }
  return OkStatus();
}

}  // namespace orrery::replication
