#include "runtime/threads/objects/s3_answers.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "runtime/threads/objects/xml_document.h"

namespace orrery::runtime {
namespace {

constexpr size_t kMessageBytesMax = 300;  // what a stranger says has its limit

struct Meaning {
  std::string_view code;
  Code status;
  std::string_view text;
};

// What an operator can do something about.
constexpr std::array kMeanings = {
    Meaning{"NoSuchKey", Code::kNotFound, "there is no such object"},
    Meaning{"NoSuchBucket", Code::kFailedPrecondition, "there is no such bucket"},
    Meaning{"InvalidAccessKeyId", Code::kPermissionDenied, "the service does not know the access key"},
    Meaning{"SignatureDoesNotMatch", Code::kPermissionDenied, "the secret key is not that of the access key"},
    Meaning{"ExpiredToken", Code::kPermissionDenied, "the session token has expired"},
    Meaning{"InvalidToken", Code::kPermissionDenied, "the session token is not valid"},
    Meaning{"AccessDenied", Code::kPermissionDenied, "the access key may not do this"},
    Meaning{"RequestTimeTooSkewed", Code::kFailedPrecondition,
            "the clocks of this node and of the service differ by too much"},
    Meaning{"PermanentRedirect", Code::kFailedPrecondition, "the bucket is in another region, or at another endpoint"},
    Meaning{"AuthorizationHeaderMalformed", Code::kFailedPrecondition, "the region is not the bucket's"},
    // The upload was completed by an earlier attempt whose answer was lost, or somebody aborted it.
    Meaning{"NoSuchUpload", Code::kUnavailable, "the upload is no longer known"},
};

}  // namespace

StatusOr<S3Listing> ParseListing(std::string_view xml) {
  const XmlDocument document = ParseXml(xml);
  const XmlElement* const list = FindElement(document.top, "ListBucketResult");
  if (list != nullptr && !list->is_closed && !document.error.empty())
    return DataLossError("the service's listing is not valid XML: " + document.error);
  if (list == nullptr || !list->is_closed)
    return FailedPreconditionError("the endpoint is not an S3-compatible service: it returned no listing");
  S3Listing listing;
  for (const XmlElement& contents : list->children) {
    if (contents.name != "Contents") continue;
    const auto key = FindText(contents, "Key");
    const std::string size = FindText(contents, "Size").value_or("");
    S3Listing::Object object{.key = key.value_or("")};
    const auto [stop, error] = std::from_chars(size.data(), size.data() + size.size(), object.bytes);
    if (!key || error != std::errc() || stop != size.data() + size.size()) {
      return DataLossError("the service's listing has an object without name or size");
    }
    listing.objects.push_back(std::move(object));
  }
  if (FindText(*list, "IsTruncated") == "true") {
    listing.continuation = FindText(*list, "NextContinuationToken").value_or("");
    if (listing.continuation.empty()) return DataLossError("the service's listing is cut off and does not say where");
  }
  return listing;
}

S3Error ParseError(int64_t status, std::string_view xml) {
  S3Error error{.status = status};
  const XmlDocument document = ParseXml(xml);
  const XmlElement* const element = FindElement(document.top, "Error");
  // A truncated response has no code, but a code before malformed text counts: without it, a missing bucket would be
  // taken for a missing object.
  if (element == nullptr || (!element->is_closed && document.error.empty())) return error;
  error.code = FindText(*element, "Code").value_or("");
  error.message = FindText(*element, "Message").value_or("").substr(0, kMessageBytesMax);
  error.region = FindText(*element, "Region").value_or("").substr(0, kMessageBytesMax);
  return error;
}

bool IsErrorDocument(std::string_view body) {
  // The body may be a large object, or end within the start tag, so it is not parsed.
  body = SkipXmlDeclaration(body);
  return body.starts_with("<Error>") || body.starts_with("<Error ") || body.starts_with("<Error/");
}

bool ConfirmsUpload(std::string_view xml) {
  const XmlDocument document = ParseXml(xml);
  const XmlElement* const result = FindElement(document.top, "CompleteMultipartUploadResult");
  return result != nullptr && result->is_closed;
}

bool RejectsCredentials(const S3Error& error) {
  constexpr std::array<std::string_view, 5> kCodes = {"ExpiredToken", "InvalidToken", "TokenRefreshRequired",
                                                      "InvalidAccessKeyId", "SignatureDoesNotMatch"};
  return std::ranges::count(kCodes, error.code) > 0;
}

bool RejectsRegion(const S3Error& error) {
  // Some services report a wrong region only as a wrong signature.
  constexpr std::array<std::string_view, 6> kCodes = {
      "PermanentRedirect", "AuthorizationHeaderMalformed", "IllegalLocationConstraintException", "InvalidRegion",
      "InvalidRegionName", "SignatureDoesNotMatch"};
  return std::ranges::count(kCodes, error.code) > 0;
}

bool MayPass(const S3Error& error) {
  constexpr std::array<std::string_view, 5> kCodes = {"RequestTimeout", "SlowDown", "InternalError",
                                                      "ServiceUnavailable", "OperationAborted"};
  const bool is_overload = error.status == 408 || error.status == 429 || (error.status >= 500 && error.status != 501);
  const bool is_cut_off = error.status / 100 == 2 && error.code.empty();
  return is_overload || is_cut_off || std::ranges::count(kCodes, error.code) > 0;
}

Status StatusOf(const S3Error& error) {
  const auto* const meaning = std::ranges::find(kMeanings, error.code, &Meaning::code);
  if (meaning != kMeanings.end()) {
    // Also a lock of the object is told so, and the message alone says it.
    constexpr std::string_view kUsual = "Access Denied";
    const bool says_more = error.code == "AccessDenied" && error.message.size() > kUsual.size() + 1;
    const Status status(meaning->status, std::string(meaning->text) + (says_more ? ": " + error.message : ""));
    return error.region.empty() ? status : status.WithHint("The bucket's region is " + error.region + ".");
  }
  std::string text = "the service returned " + std::to_string(error.status);
  if (!error.code.empty()) text += " " + error.code + ": " + error.message;
  else if (error.status / 100 == 2) text += " with an error in its body";
  if (MayPass(error)) return UnavailableError(text);
  if (error.status == 404 && error.code.empty()) return NotFoundError(text);
  if (error.status == 401 || error.status == 403) return {Code::kPermissionDenied, text};
  return FailedPreconditionError(text);
}

}  // namespace orrery::runtime
