// I27: a stale read sees exactly the commits up to its timestamp, and that timestamp obeys the read's bounds and token.
#include "absl/strings/str_cat.h"
#include "checker/examination.h"
#include "orrery/base/time.h"

namespace orrery::checker {
namespace {

enum StaleField : size_t { kCount, kTimestamp, kAgeMinMs, kAgeMaxMs, kToken };
constexpr int64_t kClockOffsetMs = 500;

int64_t FieldOf(const Access& access, StaleField field) { return access.step->values[field]; }
int64_t MillisecondsBetween(int64_t from, int64_t to) { return Duration(to - from) / 1ms; }

// `write` is the last known increment that the read saw, or the first that it did not see.
void CompareWithWrite(Examination& examination, const Access& read, const Access& write) {
  const bool is_seen = FieldOf(write, kCount) <= FieldOf(read, kCount);
  const auto report = [&](std::string_view kind, const char* why) {
    examination.Report(
        kind,
        absl::StrCat(examination.Name(read), is_seen ? " sees " : " misses ", examination.Name(write), ", which ", why),
        {write, read});
  };
  const int64_t committed = FieldOf(write, kTimestamp);
  if (is_seen && committed > FieldOf(read, kTimestamp)) report("inconsistent snapshot", "has a later timestamp");
  if (!is_seen && committed < FieldOf(read, kTimestamp)) report("inconsistent snapshot", "has an earlier timestamp");
  if (!is_seen && committed < FieldOf(read, kToken)) report("token ignored", "precedes its token");
  if (!examination.MustBeFresh(*read.operation) || !examination.MustBeFresh(*write.operation)) return;
  // The commit's timestamp may be ahead of its node's clock, which may be ahead of the reader's.
  if (!is_seen && MillisecondsBetween(write.operation->completed, read.operation->invoked) - 2 * kClockOffsetMs >
                      FieldOf(read, kAgeMaxMs))
    report("too stale", "is older than its bound");
  if (is_seen && MillisecondsBetween(write.operation->invoked, read.operation->completed) + 2 * kClockOffsetMs <
                     FieldOf(read, kAgeMinMs))
    report("too fresh", "is younger than its exact staleness");
}

}  // namespace

void CheckStaleReads(Examination& examination) {
  for (const auto& [key, accesses] : examination.ByKey({Verb::kStamp, Verb::kSnapshot})) {
    std::map<int64_t, Access> writes;
    for (const Access& access : accesses) {
      if (access.ok() && access.verb() == Verb::kStamp) writes.emplace(FieldOf(access, kCount), access);
    }
    for (const Access& read : accesses) {
      if (!read.ok() || read.verb() != Verb::kSnapshot) continue;
      const auto unseen = writes.upper_bound(FieldOf(read, kCount));
      if (unseen != writes.end()) CompareWithWrite(examination, read, unseen->second);
      if (unseen != writes.begin()) CompareWithWrite(examination, read, std::prev(unseen)->second);
    }
  }
}

}  // namespace orrery::checker
