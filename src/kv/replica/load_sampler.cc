#include "kv/replica/load_sampler.h"

#include <algorithm>
#include <string_view>
#include <variant>

#include "orrery/kv/api/key_span.h"

namespace orrery::kv {
namespace {

constexpr size_t kSampledKeyBytesMax = 128;
constexpr size_t kSampledKeysMax = 64;

}  // namespace

RequestSample SampleRequest(const BatchRequest& batch, uint32_t random) {
  const std::string_view key = KeySpanOf(batch.requests[random % batch.requests.size()], batch.header).start;
  RequestSample sample{.key = std::string(key.substr(0, kSampledKeyBytesMax)), .gateway = batch.header.gateway};
  std::string_view first = key;
  std::string_view last = key;
  const auto cover = [&](std::string_view start, std::string_view end) {
    first = std::min(first, start);
    last = std::max({last, start, end});
  };
  for (const Request& request : batch.requests) {
    const KeySpan span = KeySpanOf(request, batch.header);
    cover(span.start, span.end);
    sample.writes = sample.writes || WritesRows(request);
    if (const auto* end = std::get_if<EndTxnRequest>(&request)) {
      for (const Span& lock : end->lock_spans) cover(lock.start, lock.end);
    }
  }
  if (first == last) return sample;
  sample.first = first.substr(0, kSampledKeyBytesMax);
  sample.last = last.substr(0, kSampledKeyBytesMax);
  return sample;
}

CommitSample SampleCommit(const BatchRequest& batch) {
  CommitSample sample;
  for (size_t i = 0; i + 1 < batch.requests.size(); i += 1 + batch.requests.size() / kSampledKeysMax) {
    sample.keys.emplace_back(KeySpanOf(batch.requests[i], batch.header).start.substr(0, kSampledKeyBytesMax));
  }
  return sample;
}

}  // namespace orrery::kv
