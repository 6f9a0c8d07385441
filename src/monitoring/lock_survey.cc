#include "orrery/monitoring/lock_survey.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <tuple>
#include <vector>

#include "orrery/kv/api/keys.h"
#include "orrery/runtime/runtime.h"

namespace orrery::monitoring {
namespace {

constexpr Duration kLeaseMoveTimeout = 2s;
constexpr Duration kFirstSurveyPause = 5ms;

bool OmitsRange(const std::vector<kv::LockList>& lists) {
  std::vector<kv::Span> spans;
  for (const kv::LockList& list : lists) {
    if (list.has_spans == 0) return false;
    spans.insert(spans.end(), list.spans.begin(), list.spans.end());
  }
  std::ranges::sort(spans, {}, &kv::Span::start);
  std::string_view covered = kv::kTableDataStart;
  for (const kv::Span& span : spans) {
    if (span.start > covered) return true;
    covered = std::max<std::string_view>(covered, span.end);
  }
  return covered < kv::kMaxKey;
}

}  // namespace

std::vector<kv::LockReport> SurveyLocks(const runtime::Context& context, const AskForLocks& ask) {
  const runtime::Context limited = context.WithTimeout(kLeaseMoveTimeout);
  std::vector<kv::LockList> lists = ask();
  for (Duration pause = kFirstSurveyPause; OmitsRange(lists); pause *= 2) {
    if (!context.runtime().scheduler().SleepFor(limited, pause).ok()) break;
    lists = ask();
  }
  std::vector<kv::LockReport> locks;
  std::set<std::tuple<std::string_view, std::string_view, kv::LockStrength, kv::LockDurability, uint8_t>> seen;
  for (const kv::LockList& list : lists) {
    for (const kv::LockReport& lock : list.locks) {
      if (seen.emplace(lock.key, lock.txn.id, lock.strength, lock.durability, lock.granted).second)
        locks.push_back(lock);
    }
  }
  return locks;
}

}  // namespace orrery::monitoring
