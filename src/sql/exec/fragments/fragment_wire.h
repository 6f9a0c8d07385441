// The messages of Method::kFragment (docs/formats/fragments.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sql/exec/fragments/bucket.h"
#include "sql/exec/fragments/fragment.h"

namespace orrery::sql::columnar {

inline constexpr Duration kFragmentTimeout = 10s;

// What another node can do of a fragment: its steps up to the first that needs a user-defined object, or a join table
// that is too large to send.
struct Program {
  std::string bytes;  // empty if not even the scan can be sent
  size_t steps = 0;   // without the filter below
};
enum class Remainder : uint8_t {
  kOmitted,
  kFiltered,  // a filter of that table's keys is sent in its place
};
Program EncodeFragment(const Fragment& fragment, const QueryEngineOptions& node, Remainder remainder);
StatusOr<Fragment> DecodeProgram(std::string_view bytes, const QueryEngineOptions& node);

StatusOr<Outcome> CallFragment(const runtime::Context& context, const QueryEngineOptions& node, NodeId to,
                               const Program& program, const Assignment& assignment);
std::string EncodeBucket(const Bucket& bucket);
StatusOr<BucketResult> DecodeBucketResult(std::string_view bytes);

// A request that is neither a fragment nor a bucket is the only field of its message. Older releases refuse it.
inline constexpr uint32_t kSurveyField = 5;
inline constexpr uint32_t kBoundsField = 6;
template <uint32_t kField, class Request>
struct OtherRequest {
  Request request;
  static bool Matches(std::string_view bytes) { return bytes.starts_with(char(kField << 3U | 2U)); }
  template <class V>
  void Visit(V& v) {
    v(kField, request);
  }
};

// A bucket, or else a fragment with its assignment.
struct FragmentRequest {
  std::optional<Bucket> bucket;
  Fragment fragment = {};
  Assignment assignment = {};
};
StatusOr<FragmentRequest> DecodeRequest(std::string_view bytes, const QueryEngineOptions& node);
std::string EncodeOutcome(const StatusOr<Outcome>& outcome);
std::string EncodeBucketResult(const StatusOr<BucketResult>& result);

}  // namespace orrery::sql::columnar
