#include "kv/replica/eval/written_keys.h"

#include <algorithm>
#include <variant>

#include "orrery/kv/api/change_block.h"

namespace orrery::kv {

bool IsDeletion(const Request& request) {
  if (const auto* block = std::get_if<InsertManyRequest>(&request); block != nullptr && block->is_changes) {
    for (auto change = block->rows.Begin(); change.Next();) {
      if (DecodeBlockChange(change.value()).value) return false;
    }
    return true;
  }
  const auto* cput = std::get_if<ConditionalPutRequest>(&request);
  return std::holds_alternative<DeleteRequest>(request) || (cput != nullptr && cput->deletes != 0);
}

std::optional<std::string_view> WrittenKey(const Request& request) {
  if (const auto* many = std::get_if<InsertManyRequest>(&request)) return many->span.start;
  if (const auto* put = std::get_if<PutRequest>(&request)) return put->key;
  if (const auto* cput = std::get_if<ConditionalPutRequest>(&request)) return cput->key;
  if (const auto* del = std::get_if<DeleteRequest>(&request)) return del->key;
  return std::nullopt;
}

// For a span, the cache counts the reads of all single keys. That would move most changes on a busy range, whose
// earlier intents are then rewritten at the commit.
Timestamp BlockWritableAt(const TimestampCache& reads, const InsertManyRequest& block, Timestamp ts,
                          std::string_view txn_id) {
  const ReadMark read = reads.GetMax(SpanRef(block.span));
  const Timestamp of_span = !read.txn_id.empty() && read.txn_id == txn_id ? read.ts : read.ts.Next();
  if (of_span <= ts || !block.is_changes) return std::max(ts, of_span);
  for (auto change = block.rows.Begin(); change.Next();) ts = reads.WritableAt(change.key(), ts, txn_id);
  return ts;
}

}  // namespace orrery::kv
