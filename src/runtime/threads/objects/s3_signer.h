// How a request to an S3-compatible service says who sends it: AWS Signature Version 4, in the Authorization header.
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace orrery::runtime {

struct S3Credentials {
  std::string access_key;
  std::string secret_key;
  std::string session_token;  // of temporary ones
  bool operator==(const S3Credentials&) const = default;
};

// Whether the access key and the session token can be sent in a header as they are.
bool FitsInHeader(const S3Credentials& credentials);

struct S3Request {
  std::string_view method;
  std::string path = "/";                      // as it is meant, not as it is escaped: "/bucket/a name"
  std::map<std::string, std::string> query;    // likewise
  std::map<std::string, std::string> headers;  // names in lower case; "host" must be there
  std::string_view body;
};

// "/bucket/a%20name?list-type=2": what stands in the request and is signed.
std::string TargetOf(const S3Request& request);

// Adds the headers that sign all of the request. `seconds`: now, since 1970.
void SignRequest(S3Request& request, const S3Credentials& credentials, std::string_view region, int64_t seconds);

// The header "content-md5": buckets whose objects are locked for some time take none without it.
std::string ContentMd5(std::string_view body);

}  // namespace orrery::runtime
