#include "orrery/kv/api/commands.h"

#include "orrery/base/assert.h"
#include "orrery/kv/api/key_span.h"

namespace orrery::kv {

Span SpanOfBlock(const KvBlock& rows) {
  auto row = rows.Begin();
  const bool has_row = row.Next();
  ORRERY_ASSERT(has_row, "a block has a pair");
  const std::string_view first = row.key();
  std::string_view last = first;
  while (row.Next()) last = row.key();
  return {std::string(first), std::string(last).append(1, '\0')};
}

const KvBlock* BlockOf(const Request& request) {
  if (const auto* inserts = std::get_if<InsertManyRequest>(&request)) return &inserts->rows;
  if (const auto* changes = std::get_if<ChangeManyRequest>(&request)) return &changes->rows;
  const auto* backfill = std::get_if<BackfillRequest>(&request);
  return backfill != nullptr ? &backfill->rows : nullptr;
}

const std::string* WrittenKeyOf(const Request& request) {
  if (const auto* put = std::get_if<PutRequest>(&request)) return &put->key;
  if (const auto* put = std::get_if<ConditionalPutRequest>(&request)) return &put->key;
  const auto* deletion = std::get_if<DeleteRequest>(&request);
  return deletion != nullptr ? &deletion->key : nullptr;
}

WriteSize WriteSizeOf(const Request& request) {
  const auto size_of = []<class Command>(const Command& command) -> WriteSize {
    if constexpr (Command::kTraits.kind != CommandKind::kRowWrite) return {};
    else if constexpr (requires { command.rows; }) return {command.rows.count(), command.rows.bytes()};
    else if constexpr (requires { command.value; }) return {1, command.key.size() + command.value.size()};
    else return {1, command.key.size()};
  };
  return std::visit(size_of, request);
}

std::optional<KeySpan> KeysRead(const Request& request, const Response* response) {
  if (const auto* get = std::get_if<GetRequest>(&request)) return get->Keys();
  const KeySpan all = KeySpanOf(request, {});
  const std::optional<Span>* rest = nullptr;
  if (const auto* rows = std::get_if<ScanResponse>(response)) rest = &rows->resume;
  if (const auto* versions = std::get_if<ExportResponse>(response)) rest = &versions->resume;
  if (rest == nullptr || !*rest) return all;
  const auto* scan = std::get_if<ScanRequest>(&request);
  const bool is_reverse = scan != nullptr && scan->direction == Direction::kReverse;
  const KeySpan read = is_reverse ? KeySpan{(*rest)->end, all.end} : KeySpan{all.start, (*rest)->start};
  return read.start < read.end ? std::optional(read) : std::nullopt;
}

}  // namespace orrery::kv
