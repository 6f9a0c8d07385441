// The checkers of counters, sequences, row locks, unique and foreign keys, and account totals.
#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "checker/examination.h"

namespace orrery::checker {
namespace {

std::vector<Access> CommittedSteps(std::vector<Access> accesses, Verb verb) {
  std::erase_if(accesses, [&](const Access& access) { return !access.ok() || access.verb() != verb; });
  return accesses;
}

// `what` is followed by the value in the summary.
void CheckDistinct(Examination& examination, const std::vector<Access>& accesses, std::string_view kind,
                   const std::string& what) {
  std::map<int64_t, Access> seen;
  for (const Access& access : accesses) {
    const auto [first, is_new] = seen.emplace(access.value(), access);
    if (!is_new) examination.Report(kind, absl::StrCat(what, access.value()), {first->second, access});
  }
}

}  // namespace

void CheckCounters(Examination& examination) {
  for (const auto& [key, accesses] : examination.ByKey({Verb::kIncrement, Verb::kCounter})) {
    CheckDistinct(examination, CommittedSteps(accesses, Verb::kIncrement), "lost update",
                  absl::StrCat("two increments of counter ", key, " returned "));
    std::vector<Frontier::Entry> values;
    int64_t increments = 0;
    for (const Access& access : accesses) {
      if (access.ok()) values.push_back({access, access.value()});
      increments += access.verb() == Verb::kIncrement && !access.failed();
    }
    const Frontier frontier(values);
    for (const auto& [access, value] : values) {
      if (value > increments) {
        examination.Report("duplicate write",
                           absl::StrCat("counter ", key, " is ", value, " after ", increments, " increments"),
                           {access});
      }
      const Frontier::Entry* earlier = frontier.Before(access.operation->invoked);
      if (earlier == nullptr || value >= earlier->rank + (access.verb() == Verb::kIncrement)) continue;
      if (access.verb() == Verb::kCounter && !examination.MustBeFresh(*access.operation)) continue;
      examination.Report("not monotonic", absl::StrCat("counter ", key, " went from ", earlier->rank, " to ", value),
                         {earlier->access, access});
    }
  }
}

// I29.
void CheckSequences(Examination& examination) {
  for (const auto& [key, accesses] : examination.ByKey({Verb::kDraw})) {
    std::vector<Frontier::Entry> draws;
    for (const Access& access : accesses)
      if (access.ok() && !access.step->values.empty()) draws.push_back({access, access.value()});
    const Frontier frontier(draws);
    std::map<int64_t, Access> seen;
    for (const auto& [access, last] : draws) {
      const Frontier::Entry* const earlier = frontier.Before(access.operation->invoked);
      Frontier::Entry previous = earlier != nullptr ? *earlier : Frontier::Entry{access, INT64_MIN};
      for (const int64_t value : access.step->values) {
        if (const auto [first, is_new] = seen.emplace(value, access); !is_new) {
          examination.Report("repeated value", absl::StrCat("sequence ", key, " returned ", value, " twice"),
                             {first->second, access});
        } else if (value < previous.rank) {
          examination.Report("not monotonic",
                             absl::StrCat("sequence ", key, " went from ", previous.rank, " to ", value),
                             {previous.access, access});
        }
        previous = {access, value};
      }
    }
  }
}

// T33.
void CheckMutualExclusion(Examination& examination) {
  for (const auto& [key, accesses] : examination.ByKey({Verb::kEnter})) {
    CheckDistinct(examination, CommittedSteps(accesses, Verb::kEnter), "mutual exclusion",
                  absl::StrCat("two transactions held lock ", key, " together, and both committed number "));
  }
}

// The workload never releases a unique key, deletes a child or creates a parent twice.
void CheckKeys(Examination& examination) {
  for (const auto& [key, accesses] : examination.ByKey({Verb::kClaim, Verb::kReference, Verb::kRemove})) {
    if (const auto claims = CommittedSteps(accesses, Verb::kClaim); claims.size() > 1) {
      examination.Report("unique key", absl::StrCat("two rows were committed with key ", key), {claims[0], claims[1]});
    }
    const auto references = CommittedSteps(accesses, Verb::kReference);
    const auto removals = CommittedSteps(accesses, Verb::kRemove);
    if (references.empty() || removals.empty()) continue;
    examination.Report("foreign key", absl::StrCat("parent ", key, " was both referenced and deleted"),
                       {references[0], removals[0]});
  }
}

void CheckBalances(Examination& examination) {
  for (const auto& [total, accesses] : examination.ByKey({Verb::kBalances})) {
    for (const Access& read : CommittedSteps(accesses, Verb::kBalances)) {
      int64_t sum = 0;
      for (const int64_t balance : read.step->values) sum = int64_t(uint64_t(sum) + uint64_t(balance));  // may wrap
      if (sum == total) continue;
      examination.Report("wrong total", absl::StrCat("the balances add up to ", sum, " instead of ", total), {read});
    }
  }
}

}  // namespace orrery::checker
