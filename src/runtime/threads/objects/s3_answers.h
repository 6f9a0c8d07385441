// What an S3-compatible service answers, out of its XML. Pure; the bytes come from outside, so none of them is trusted.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"

namespace orrery::runtime {

struct S3Listing {
  struct Object {
    std::string key;
    uint64_t bytes = 0;
  };
  std::vector<Object> objects;
  std::string continuation;  // where the rest begins; empty: there is none
};
// FailedPrecondition: this is no listing, and who sent it no S3-compatible service.
StatusOr<S3Listing> ParseListing(std::string_view xml);

struct S3Error {
  int64_t status = 0;  // of HTTP
  std::string code;    // "NoSuchKey"; empty if the answer has none
  std::string message;
  std::string region;  // where the bucket is, if it is elsewhere
};
S3Error ParseError(int64_t status, std::string_view xml);
// Whether the root element is Error, even if the document is cut off. It can come with the status 200.
bool IsErrorDocument(std::string_view body);
// Whether this is the whole answer to a CompleteMultipartUpload that has succeeded.
bool ConfirmsUpload(std::string_view xml);

// Whether other credentials may succeed because these have expired or been replaced.
bool RejectsCredentials(const S3Error& error);
// Whether the request might succeed in another region.
bool RejectsRegion(const S3Error& error);
// Whether the same request may succeed a little later.
bool MayPass(const S3Error& error);
// NotFound is for a missing object alone.
Status StatusOf(const S3Error& error);

}  // namespace orrery::runtime
