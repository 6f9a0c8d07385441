#include "kv/replica/eval/written_keys.h"

#include <algorithm>
#include <variant>

#include "orrery/kv/api/change_block.h"
#include "orrery/kv/api/key_span.h"

namespace orrery::kv {

bool IsDeletion(const Request& request) {
  if (const auto* block = std::get_if<ChangeManyRequest>(&request)) {
    for (auto change = block->rows.Begin(); change.Next();) {
      if (DecodeBlockChange(change.value()).value) return false;
    }
    return true;
  }
  const auto* cput = std::get_if<ConditionalPutRequest>(&request);
  return std::holds_alternative<DeleteRequest>(request) || (cput != nullptr && cput->deletes != 0);
}

Timestamp WritableAt(const TimestampCache& reads, const Request& write, Timestamp ts, std::string_view txn_id) {
  if (const std::string* key = WrittenKeyOf(write)) return reads.WritableAt(*key, ts, txn_id);
  const KeySpan keys = KeySpanOf(write, {});
  const ReadMark read = reads.GetMax(SpanRef(keys.start, keys.end));
  const Timestamp of_span = !read.txn_id.empty() && read.txn_id == txn_id ? read.ts : read.ts.Next();
  const auto* block = std::get_if<ChangeManyRequest>(&write);
  if (of_span <= ts || block == nullptr) return std::max(ts, of_span);
  // For a span, the cache counts the reads of all single keys. That would move most changes on a busy range, whose
  // earlier intents are then rewritten at the commit.
  for (auto change = block->rows.Begin(); change.Next();) ts = reads.WritableAt(change.key(), ts, txn_id);
  return ts;
}

}  // namespace orrery::kv
