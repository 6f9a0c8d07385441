#include "orrery/sql/exec/change_journal.h"

#include <absl/container/flat_hash_set.h>

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/api/residence.h"
#include "orrery/sql/catalog/advisory_keys.h"
#include "orrery/sql/catalog/publications.h"
#include "orrery/sql/types/stored_row.h"

namespace orrery::sql {
namespace {

constexpr size_t kJournalBytesMax = size_t{4} << 20;
constexpr uint64_t kJournalIndex = 7;

size_t BytesOfStep(const JournalStep& step) { return sizeof step + step.key.size() + step.value.size(); }

}  // namespace

kv::Span JournalsBefore(Timestamp time) {
  kv::Span span{std::string(kv::kTableDataStart), {}};
  AppendIndexPrefix(span.start, kSessionTableId.value(), kJournalIndex);
  ordered::AppendInt(span.end = span.start, time.wall_ns);
  return span;
}

void ChangeJournal::Add(const Table& table, JournalStep::Kind kind, std::string_view key, std::string_view value) {
  // R17: journals are stored in any region.
  if (is_abandoned_ || !IsPublishable(table) || kv::ResidenceOf(table.descriptor.storage)) return;
  steps_.push_back({std::string(key), kind, std::string(value)});
  bytes_ += BytesOfStep(steps_.back());
  if (bytes_ > kJournalBytesMax) Abandon();
}

void ChangeJournal::Abandon() {
  is_abandoned_ = true;
  steps_ = std::vector<JournalStep>();
}

void ChangeJournal::RollBackTo(size_t size) {
  for (; steps_.size() > size; steps_.pop_back()) bytes_ -= BytesOfStep(steps_.back());
}

Status ChangeJournal::Write(const runtime::Context& context, kv::Txn& txn, Timestamp now) const {
  if (!is_needed()) return OkStatus();
  JournalRecord record{steps_};
  absl::flat_hash_set<std::string_view> later;
  for (auto step = record.steps.rbegin(); step != record.steps.rend(); ++step) {
    if (later.insert(step->key).second) step->value.clear();
    if (step->value.starts_with(char(kValuesApartMark))) return OkStatus();  // its large values may be gone
  }
  kv::Batch write;
  write.Insert(JournalsBefore(now).end + txn.id(), wire::Encode(record), kv::InsertedKey::kFresh);
  return txn.Run(context, write);
}

}  // namespace orrery::sql
