#include "runtime/threads/objects/s3_answers.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

namespace orrery::runtime {
namespace {

constexpr size_t kMessageBytesMax = 300;  // what a stranger says has its limit
constexpr size_t kEntityBytesMax = 12;    // "&#x10FFFF;"

void AppendUtf8(std::string& out, uint32_t point) {
  if (point < 0x80) {
    out += char(point);
    return;
  }
  const int more = point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
  constexpr std::array<unsigned, 4> kFirst = {0, 0xC0, 0xE0, 0xF0};
  out += char(kFirst[size_t(more)] | (point >> (6 * more)));
  for (int i = more - 1; i >= 0; --i) out += char(0x80 | ((point >> (6 * i)) & 0x3F));
}

// "lt", "#38", "#x26". False: nothing that XML knows.
bool AppendEntity(std::string& out, std::string_view name) {
  constexpr std::array<std::pair<std::string_view, char>, 5> kNamed = {
      {{"amp", '&'}, {"lt", '<'}, {"gt", '>'}, {"quot", '"'}, {"apos", '\''}}};
  const auto* const named = std::ranges::find(kNamed, name, &std::pair<std::string_view, char>::first);
  if (named != kNamed.end()) {
    out += named->second;
    return true;
  }
  if (!name.starts_with('#')) return false;
  const bool is_hexadecimal = name.starts_with("#x");
  name.remove_prefix(is_hexadecimal ? 2 : 1);
  uint32_t point = 0;
  const auto [stop, error] = std::from_chars(name.data(), name.data() + name.size(), point, is_hexadecimal ? 16 : 10);
  if (error != std::errc() || stop != name.data() + name.size() || point == 0 || point > 0x10FFFF) return false;
  AppendUtf8(out, point);
  return true;
}

std::string Plain(std::string_view text) {
  std::string plain;
  while (!text.empty()) {
    const size_t end = text[0] == '&' ? text.substr(0, kEntityBytesMax).find(';') : text.npos;
    if (end != text.npos && AppendEntity(plain, text.substr(1, end - 1))) {
      text.remove_prefix(end + 1);
    } else {
      plain += text[0];
      text.remove_prefix(1);
    }
  }
  return plain;
}

// What is between its tags. The tag may have attributes, but begins no longer name.
std::optional<std::string_view> Inside(std::string_view xml, std::string_view element) {
  const std::string open = "<" + std::string(element);
  for (size_t at = xml.find(open); at != xml.npos; at = xml.find(open, at + 1)) {
    const size_t end = xml.find('>', at);
    if (end == xml.npos) return std::nullopt;
    const char next = xml[at + open.size()];
    if (next != '>' && next != ' ' && next != '/') continue;
    if (xml[end - 1] == '/') return std::string_view();
    const std::string_view rest = xml.substr(end + 1);
    const size_t close = rest.find("</" + std::string(element) + ">");
    if (close == rest.npos) return std::nullopt;
    return rest.substr(0, close);
  }
  return std::nullopt;
}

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

std::optional<std::string> XmlText(std::string_view xml, std::string_view element) {
  const auto inside = Inside(xml, element);
  if (!inside || inside->find('<') != inside->npos) return std::nullopt;
  return Plain(*inside);
}

StatusOr<S3Listing> ParseListing(std::string_view xml) {
  const auto list = Inside(xml, "ListBucketResult");
  if (!list) return FailedPreconditionError("what answers there is no S3-compatible service: it sends no listing");
  S3Listing listing;
  std::string_view rest = *list;
  while (const auto contents = Inside(rest, "Contents")) {
    const auto key = XmlText(*contents, "Key");
    const std::string size = XmlText(*contents, "Size").value_or("");
    S3Listing::Object object{.key = key.value_or("")};
    const auto [stop, error] = std::from_chars(size.data(), size.data() + size.size(), object.bytes);
    if (!key || error != std::errc() || stop != size.data() + size.size()) {
      return DataLossError("the service's listing has an object without name or size");
    }
    listing.objects.push_back(std::move(object));
    rest.remove_prefix(size_t(contents->data() + contents->size() - rest.data()));
  }
  if (XmlText(*list, "IsTruncated") == "true") {
    listing.continuation = XmlText(*list, "NextContinuationToken").value_or("");
    if (listing.continuation.empty()) return DataLossError("the service's listing is cut off and does not say where");
  }
  return listing;
}

S3Error ParseError(int64_t status, std::string_view xml) {
  S3Error error{.status = status};
  const auto inside = Inside(xml, "Error");
  if (!inside) return error;
  error.code = XmlText(*inside, "Code").value_or("");
  error.message = XmlText(*inside, "Message").value_or("").substr(0, kMessageBytesMax);
  error.region = XmlText(*inside, "Region").value_or("").substr(0, kMessageBytesMax);
  return error;
}

bool IsErrorDocument(std::string_view body) {
  // While it works, the service sends white space to keep the connection open.
  const auto skip_space = [&] { body.remove_prefix(std::min(body.find_first_not_of(" \t\r\n"), body.size())); };
  skip_space();
  if (const size_t end = body.starts_with("<?xml") ? body.find("?>") : body.npos; end != body.npos) {
    body.remove_prefix(end + 2);
    skip_space();
  }
  return body.starts_with("<Error>") || body.starts_with("<Error ") || body.starts_with("<Error/");
}

bool ConfirmsUpload(std::string_view xml) { return Inside(xml, "CompleteMultipartUploadResult").has_value(); }

bool RejectsCredentials(const S3Error& error) {
  constexpr std::array<std::string_view, 5> kCodes = {"ExpiredToken", "InvalidToken", "TokenRefreshRequired",
                                                      "InvalidAccessKeyId", "SignatureDoesNotMatch"};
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
  std::string text = "the service answers " + std::to_string(error.status);
  if (!error.code.empty()) text += " " + error.code + ": " + error.message;
  else if (error.status / 100 == 2) text += " with an error in its body";
  if (MayPass(error)) return UnavailableError(text);
  if (error.status == 404 && error.code.empty()) return NotFoundError(text);
  if (error.status == 401 || error.status == 403) return {Code::kPermissionDenied, text};
  return FailedPreconditionError(text);
}

}  // namespace orrery::runtime
