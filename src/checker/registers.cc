// I13: the operations on each register are linearizable.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "checker/examination.h"
#include "orrery/checker/linearizability.h"

namespace orrery::checker {
namespace {

RegisterVerdict Linearize(const std::vector<Access>& accesses) {
  std::vector<RegisterOp> operations;
  for (const Access& access : accesses) {
    operations.push_back({.kind = access.verb() == Verb::kRead    ? RegisterOp::Kind::kRead
                                  : access.verb() == Verb::kWrite ? RegisterOp::Kind::kWrite
                                                                  : RegisterOp::Kind::kCas,
                          .value = uint64_t(access.value()),
                          .expected = uint64_t(access.step->values.front()),
                          .invoked = access.operation->invoked,
                          .returned = access.ok() ? access.operation->completed : RegisterOp::kNever});
  }
  return CheckRegister(std::move(operations), 0);
}

// Removing a read, or a write that no remaining operation observed, keeps a linearizable history linearizable. What
// remains of a violation is therefore still a proof of it.
std::vector<Access> ShrinkViolation(std::vector<Access> accesses) {
  constexpr int kAttemptsMax = 2000;
  int attempts = 0;
  for (size_t before = 0; std::exchange(before, accesses.size()) != accesses.size();) {
    for (size_t i = accesses.size(); i-- > 0 && ++attempts < kAttemptsMax;) {
      const auto observes = [&](const Access& other) {
        return other.verb() != Verb::kWrite && other.step->values.front() == accesses[i].value();
      };
      if (accesses[i].verb() != Verb::kRead && std::ranges::any_of(accesses, observes)) continue;
      std::vector<Access> fewer = accesses;
      fewer.erase(fewer.begin() + ptrdiff_t(i));
      if (!Linearize(fewer).linearizable) accesses = std::move(fewer);
    }
  }
  return accesses;
}

}  // namespace

void CheckRegisters(Examination& examination) {
  constexpr std::string_view kKind = "not linearizable";
  for (auto& [key, accesses] : examination.ByKey({Verb::kRead, Verb::kWrite, Verb::kCompareAndSet})) {
    std::erase_if(accesses, [&](const Access& access) {
      return access.verb() == Verb::kRead ? !access.ok() || !examination.MustBeFresh(*access.operation)
                                          : access.failed();
    });
    const RegisterVerdict verdict = Linearize(accesses);
    if (verdict.undecided) examination.Doubt(absl::StrCat("register ", key, " has too many concurrent operations"));
    if (verdict.linearizable || !examination.Wants(kKind)) continue;
    examination.Report(kKind, absl::StrCat("no order of these operations on register ", key, " agrees with real time"),
                       ShrinkViolation(accesses));
  }
}

}  // namespace orrery::checker
