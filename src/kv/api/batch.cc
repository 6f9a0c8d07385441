#include "orrery/kv/api/batch.h"

#include <algorithm>

#include "orrery/base/hash.h"
#include "orrery/kv/api/key_span.h"

namespace orrery::kv {

KeySpan KeySpanOf(const Request& request, const BatchHeader& header) {
  return std::visit(
      [&]<class Command>(const Command& command) {
        if constexpr (Command::kTraits.kind == CommandKind::kOwnRecord) {
          return header.txn ? KeySpan{header.txn->meta.anchor_key} : KeySpan{};
        } else {
          return command.Keys();
        }
      },
      request);
}

Span SpanOf(const Request& request, const BatchHeader& header) {
  const KeySpan span = KeySpanOf(request, header);
  return {std::string(span.start), std::string(span.end)};
}

bool Contains(const RangeDescriptor& descriptor, const KeySpan& span) {
  return descriptor.ContainsKey(span.start) && (span.is_point() || span.end <= std::string_view(descriptor.end));
}

bool Contains(const RangeDescriptor& descriptor, const Request& request, const BatchHeader& header) {
  // Garbage is looked for before its request is sent, and the range may have split since: each key is asked about.
  if (const auto* gc = std::get_if<GcRequest>(&request)) {
    return std::all_of(gc->keys.begin(), gc->keys.end(),
                       [&](const auto& garbage) { return descriptor.ContainsKey(garbage.key); });
  }
  return Contains(descriptor, KeySpanOf(request, header));
}

bool IsPlainRead(const BatchRequest& request) {
  const BatchHeader& header = request.header;
  if (header.txn || !header.ts.IsZero() || header.wait != WaitPolicy::kBlock) return false;
  return std::all_of(request.requests.begin(), request.requests.end(), [](const Request& r) {
    const auto* get = std::get_if<GetRequest>(&r);
    return get && get->lock == LockStrength::kNone;
  });
}

bool IsUnlockedRead(const BatchRequest& request) {
  return !request.requests.empty() && std::ranges::all_of(request.requests, [](const Request& one) {
    return ReadsOnly(one) || std::holds_alternative<RefreshRequest>(one);
  });
}

bool HasWrites(const BatchRequest& batch) { return std::ranges::any_of(batch.requests, IsWrite); }

std::string DebugString(const BatchRequest& request) {
  std::string out = "r" + ToString(request.header.range) + "[";
  for (size_t i = 0; i < request.requests.size(); ++i) {
    if (i > 0) out += ", ";
    out += TraitsOf(request.requests[i]).name;
    const Span span = SpanOf(request.requests[i], request.header);
    out += " " + Printable(span.start);
    if (!span.is_point()) out += "–" + Printable(span.end);
  }
  return out + "]";
}

}  // namespace orrery::kv
