// The checkers of insert-only data: sets, long forks, and the reported outcomes of transactions.
#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "checker/examination.h"

namespace orrery::checker {
namespace {

std::vector<int64_t> SortedValues(const Access& access) {
  std::vector<int64_t> values = access.step->values;
  std::ranges::sort(values);
  return values;
}

// `known` has, for each element, the first operation that added or saw it.
void CheckSetRead(Examination& examination, const Access& read, const std::map<int64_t, Access>& adds,
                  const std::map<int64_t, Access>& known) {
  const auto describe = [&](const char* verb, int64_t element, const char* rest) {
    return absl::StrCat(examination.Name(read), verb, element, " of set ", read.step->key, rest);
  };
  const std::vector<int64_t> members = SortedValues(read);
  if (const auto twice = std::ranges::adjacent_find(members); twice != members.end()) {
    examination.Report("duplicate write", describe(" read element ", *twice, " twice"), {read});
  }
  for (const int64_t element : members) {
    const auto add = adds.find(element);
    if (add == adds.end() || add->second.operation->invoked > read.operation->completed) {
      examination.Report("garbage read", describe(" read element ", element, ", which had not been added"), {read});
    } else if (add->second.failed()) {
      examination.Report("G1a", describe(" read element ", element, ", whose writer aborted"), {add->second, read});
    }
  }
  if (!examination.MustBeFresh(*read.operation)) return;
  for (const auto& [element, earlier] : known) {
    if (earlier.operation->completed >= read.operation->invoked) continue;
    if (std::ranges::binary_search(members, element)) continue;
    examination.Report(read.operation->name == kAudit ? "lost write" : "stale read",
                       describe(" did not see element ", element, ", which had been committed"), {earlier, read});
  }
}

}  // namespace

void CheckSets(Examination& examination) {
  for (const auto& [key, accesses] : examination.ByKey({Verb::kAdd, Verb::kMembers})) {
    std::map<int64_t, Access> adds;
    std::map<int64_t, Access> known;
    for (const Access& access : accesses) {
      if (access.verb() == Verb::kAdd) adds.emplace(access.value(), access);
      if (!access.ok()) continue;
      for (const int64_t element : access.step->values) known.try_emplace(element, access);
    }
    for (const Access& access : accesses) {
      if (access.verb() == Verb::kMembers && access.ok()) CheckSetRead(examination, access, adds, known);
    }
  }
}

// Rows are only inserted, so of any two snapshots one must contain the other.
void CheckLongForks(Examination& examination) {
  for (auto& [key, reads] : examination.ByKey({Verb::kFork})) {
    std::erase_if(reads, [](const Access& read) { return !read.ok(); });
    std::ranges::stable_sort(reads, {}, [](const Access& read) { return read.step->values.size(); });
    for (size_t i = 1; i < reads.size(); ++i) {
      if (std::ranges::includes(SortedValues(reads[i]), SortedValues(reads[i - 1]))) continue;
      examination.Report("long fork", absl::StrCat("each snapshot of group ", key, " has a row that the other lacks"),
                         {reads[i - 1], reads[i]});
    }
  }
}

// T36: IDs are unique, and a transaction is reported as committed if and only if its row exists in the end.
void CheckReportedOutcomes(Examination& examination) {
  const auto transactions = examination.ByKey({Verb::kTakeId, Verb::kStatus});
  if (transactions.empty()) return;
  Access audit;
  for (const auto& [key, reads] : examination.ByKey({Verb::kMembers})) {
    for (const Access& read : reads) {
      if (read.ok() && read.operation->name == kAudit) audit = read;
    }
  }
  if (audit.step == nullptr) return examination.Doubt("the rows were not read in the end");
  const std::vector<int64_t> rows = SortedValues(audit);
  for (const auto& [id, accesses] : transactions) {
    const auto owner = std::ranges::find(accesses, Verb::kTakeId, &Access::verb);
    if (owner == accesses.end()) continue;
    const bool has_row = std::ranges::binary_search(rows, id);
    for (const Access& access : accesses) {
      if (access.verb() == Verb::kTakeId && access.operation != owner->operation) {
        examination.Report("duplicate transaction ID", absl::StrCat("two transactions got ID ", id), {*owner, access});
      }
      if (access.verb() != Verb::kStatus || !access.ok()) continue;
      if (access.value() == (has_row ? kReportedCommitted : kReportedAborted)) continue;
      if (access.value() == kReportedInProgress && access.operation->name != kAudit) continue;
      constexpr const char* kAnswers[] = {"aborted", "committed", "in progress", "NULL"};
      examination.Report("wrong outcome",
                         absl::StrCat("pg_xact_status(", id, ") returned ",
                                      kAnswers[std::min<uint64_t>(access.value(), kReportedNull)],
                                      ", and the transaction's row ", has_row ? "exists" : "does not exist"),
                         {*owner, access, audit});
    }
  }
}

}  // namespace orrery::checker
