#include "runtime/threads/objects/s3_store.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/unanswered_attempt.h"
#include "orrery/runtime/versioned_objects.h"
#include "runtime/threads/objects/s3_answers.h"
#include "runtime/threads/objects/xml_document.h"

namespace orrery::runtime {
namespace {

constexpr size_t kSinglePutBytesMax = 64 << 20;
constexpr size_t kUploadPartBytes = 32 << 20;
constexpr size_t kUploadPartsMax = 10'000;      // what services take
constexpr size_t kObjectBytesMax = 4ull << 30;  // to read at once
constexpr size_t kTellingBytesMax = 16 << 20;   // of an answer that is no object: a listing has 1,000 names
constexpr int kAttemptsMax = 8;
constexpr Duration kFirstPause = 100ms;
constexpr Duration kPauseMax = 5s;
constexpr Duration kAbortMax = 10s;

class S3Store final : public ObjectStore, public VersionedObjects {
 public:
  // `renewed`: null if the `fixed` credentials are to be used.
  S3Store(HttpClient& client, BucketLocation location, S3Credentials fixed, S3CredentialCache* renewed)
      : client_(client), location_(std::move(location)), fixed_(std::move(fixed)), renewed_(renewed) {
    path_ = location_.path_style ? "/" + location_.bucket + "/" : "/";
  }

  Status Put(const Context& context, std::string_view name, std::string_view bytes) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    if (bytes.size() > kSinglePutBytesMax) return Told(PutInParts(context, name, bytes), "writing", name);
    return Told(Ask(context, RequestFor("PUT", name, bytes)).status(), "writing", name);
  }

  StatusOr<std::string> Get(const Context& context, std::string_view name) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    auto object = Ask(context, RequestFor("GET", name), kObjectBytesMax);
    if (!object.ok()) return Told(object.status(), "reading", name);
    return std::move(object->body);
  }

  StatusOr<ObjectPage> List(const Context& context, std::string_view prefix, std::string_view after) override {
    S3Request request{.method = "GET", .path = path_};
    request.query["list-type"] = "2";
    request.query["prefix"] = location_.prefix + std::string(prefix);
    if (!after.empty()) request.query["start-after"] = location_.prefix + std::string(after);
    for (;;) {
      const auto answer = Ask(context, request);
      if (!answer.ok()) return Told(answer.status(), "listing", prefix);
      auto listing = ParseListing(answer->body);
      if (!listing.ok()) return Told(listing.status(), "listing", prefix);
      ObjectPage page{.is_last = listing->continuation.empty()};
      for (auto& [key, size] : listing->objects) {
        if (!key.starts_with(location_.prefix)) continue;
        std::string name = key.substr(location_.prefix.size());
        // What others have put there, such as "folders" that end with a slash.
        if (CheckObjectName(name).ok() && name > after) page.objects.push_back({std::move(name), size});
      }
      // A page may be empty and yet not the last: the caller could not say where to go on.
      if (page.is_last || !page.objects.empty()) return page;
      request.query["continuation-token"] = listing->continuation;
    }
  }

  Status Delete(const Context& context, std::string_view name) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    const StatusOr<HttpAnswer> answer = Ask(context, RequestFor("DELETE", name));
    if (answer.ok() && answer->is_hidden) keeps_versions_ = true;
    return answer.status().code() == Code::kNotFound ? OkStatus() : Told(answer.status(), "deleting", name);
  }

  bool KeepsVersions() const override { return keeps_versions_; }

  std::string name() const override { return StoreName(location_); }

 private:
  struct Route {
    std::string endpoint;
    std::string region;
  };

  Status Told(const Status& status, std::string_view doing, std::string_view what) const {
    return status.Annotate(std::string(doing) + " \"" + std::string(what) + "\" in " + name());
  }

  S3Request RequestFor(std::string_view method, std::string_view name, std::string_view body = "") const {
    return {.method = method, .path = path_ + location_.prefix + std::string(name), .body = body};
  }

  // An answer that says yes. Tries again what may pass.
  StatusOr<HttpAnswer> Ask(const Context& context, const S3Request& request,
                           size_t answer_bytes_max = kTellingBytesMax) {
    Duration pause = kFirstPause;
    for (int attempt = 1;; ++attempt) {
      auto answer = AskOnce(context, request, answer_bytes_max);
      if (answer.ok()) return answer;
      if (answer.status().code() != Code::kUnavailable || attempt == kAttemptsMax)
        return attempt == 1 ? answer.status() : answer.status().WithPayload(std::make_shared<UnansweredAttempt>());
      // Not all at the same moment again.
      const Duration wait = pause / 2 + Duration(context.runtime().random().Below(uint64_t(pause.count())));
      if (const Status slept = context.runtime().scheduler().SleepFor(context, wait); !slept.ok()) {
        return slept.Annotate(answer.status().message());
      }
      pause = std::min(pause * 2, kPauseMax);
    }
  }

  StatusOr<HttpAnswer> AskOnce(const Context& context, const S3Request& request, size_t answer_bytes_max) {
    S3Credentials credentials = fixed_;
    if (renewed_ != nullptr) {
      ASSIGN_OR_RETURN(credentials, renewed_->Get(context));
    }
    ASSIGN_OR_RETURN(HttpAnswer answer, Send(context, request, credentials, answer_bytes_max));
    // A service may begin a successful answer before it knows how the request ends.
    if (answer.status >= 200 && answer.status < 300 && !IsErrorDocument(answer.body)) {
      if (!IsFromService(context, request, answer))
        return UnavailableError("the response does not come from an S3-compatible service");
      const bool completes_upload = request.method == "POST" && request.query.contains("uploadId");
      if (!completes_upload || ConfirmsUpload(answer.body)) return answer;
      return UnavailableError("the service has not confirmed that the upload is complete");
    }
    const S3Error error = ParseError(answer.status, answer.body);
    if (error.status == 404 && error.code.empty() && !IsAbsent(context, request))
      return UnavailableError("the service returned 404 without an error code");
    if (renewed_ != nullptr && RejectsCredentials(error)) {
      renewed_->Reject(credentials);
      ASSIGN_OR_RETURN(const S3Credentials fresh, renewed_->Get(context));
      if (fresh != credentials) return UnavailableError(StatusOf(error).message());
    }
    return answer.was_resent ? StatusOf(error).WithPayload(std::make_shared<UnansweredAttempt>()) : StatusOf(error);
  }

  // A 404 without a code comes from a service that omits the code, or from a gateway that has no route to the service.
  // Only a listing tells them apart.
  bool IsAbsent(const Context& context, const S3Request& failed) {
    if (failed.method == "PUT" || !failed.query.empty()) return false;
    const StatusOr<std::optional<uint64_t>> size = ListedSize(context, failed);
    return size.ok() && !*size;
  }

  // A proxy can answer a change with its maintenance page, or with nothing. The service confirms an object with an ETag
  // and no body, so after any other answer a listing must show the object.
  bool IsFromService(const Context& context, const S3Request& request, const HttpAnswer& answer) {
    if (request.method != "PUT" && request.method != "DELETE") return true;
    if (request.method == "DELETE" || !request.query.empty()) return !answer.tag.empty() || answer.body.empty();
    if (!answer.tag.empty() && answer.body.empty()) return true;
    const StatusOr<std::optional<uint64_t>> size = ListedSize(context, request);
    return size.ok() && *size == request.body.size();
  }

  // Of the object that `about` names; none if it does not exist.
  StatusOr<std::optional<uint64_t>> ListedSize(const Context& context, const S3Request& about) {
    const std::string key = about.path.substr(path_.size());
    S3Request request{.method = "GET", .path = path_};
    request.query = {{"list-type", "2"}, {"max-keys", "1"}, {"prefix", key}};
    ASSIGN_OR_RETURN(const HttpAnswer answer, AskOnce(context, request, kTellingBytesMax));
    ASSIGN_OR_RETURN(const auto listing, ParseListing(answer.body));
    if (listing.objects.empty() && !listing.continuation.empty()) return UnavailableError("the listing is incomplete");
    const bool exists = !listing.objects.empty() && listing.objects.front().key == key;
    return exists ? std::optional<uint64_t>(listing.objects.front().bytes) : std::nullopt;
  }

  StatusOr<HttpAnswer> Send(const Context& context, const S3Request& request, const S3Credentials& credentials,
                            size_t answer_bytes_max) {
    const Route fallback{.endpoint = location_.fallback_endpoint, .region = std::string(kDefaultS3Region)};
    if (uses_fallback_) return SendTo(context, fallback, request, credentials, answer_bytes_max);
    const Route configured{.endpoint = location_.endpoint, .region = location_.region};
    ASSIGN_OR_RETURN(HttpAnswer first, SendTo(context, configured, request, credentials, answer_bytes_max));
    if (fallback.endpoint.empty() || first.status < 300 || !RejectsRegion(ParseError(first.status, first.body)))
      return first;
    ASSIGN_OR_RETURN(HttpAnswer second, SendTo(context, fallback, request, credentials, answer_bytes_max));
    if (second.status >= 300 && RejectsRegion(ParseError(second.status, second.body))) return first;
    if (second.status < 300) uses_fallback_ = true;
    return second;
  }

  // `request` is a copy, so that no header of an earlier signature stays in the next attempt.
  StatusOr<HttpAnswer> SendTo(const Context& context, const Route& route, S3Request request,
                              const S3Credentials& credentials, size_t answer_bytes_max) {
    const size_t scheme_end = route.endpoint.find("://") + 3;
    const std::string host = (location_.path_style ? "" : location_.bucket + ".") + route.endpoint.substr(scheme_end);
    request.headers["host"] = host;
    request.headers["content-type"] = "application/octet-stream";
    if (request.method == "PUT") request.headers["content-md5"] = ContentMd5(request.body);
    SignRequest(request, credentials, route.region, context.runtime().clock().WallNowNs() / 1'000'000'000);
    HttpRequest sent{.method = std::string(request.method),
                     .url = route.endpoint.substr(0, scheme_end) + host + TargetOf(request),
                     .body = request.body,
                     .answer_bytes_max = answer_bytes_max};
    for (const auto& [name, value] : request.headers) sent.headers.push_back(name + ": " + value);
    return client_.Call(context, sent);
  }

  Status PutInParts(const Context& context, std::string_view name, std::string_view bytes) {
    if (bytes.size() > kUploadPartBytes * kUploadPartsMax) return ResourceExhaustedError("the object is too large");
    S3Request begin = RequestFor("POST", name);
    begin.query["uploads"] = "";
    ASSIGN_OR_RETURN(const HttpAnswer begun, Ask(context, begin));
    const auto upload = FindText(ParseXml(begun.body).top, "UploadId");
    if (!upload || upload->empty()) return FailedPreconditionError("the service has begun an upload without naming it");
    const Status status = PutParts(context, name, bytes, *upload);
    if (status.ok()) return status;
    // Parts cost what objects cost, and nobody sees them. The caller's time may be over; this is not for him.
    S3Request abort = RequestFor("DELETE", name);
    abort.query["uploadId"] = *upload;
    IgnoreError(AskOnce(context.Detached().WithTimeout(kAbortMax), abort, kTellingBytesMax),
                "the upload's own error is reported");
    return status;
  }

  Status PutParts(const Context& context, std::string_view name, std::string_view bytes, const std::string& upload) {
    std::string parts;
    for (size_t number = 1; !bytes.empty(); ++number) {
      const std::string_view part = bytes.substr(0, kUploadPartBytes);
      bytes.remove_prefix(part.size());
      S3Request request = RequestFor("PUT", name, part);
      request.query = {{"partNumber", std::to_string(number)}, {"uploadId", upload}};
      ASSIGN_OR_RETURN(const HttpAnswer stored, Ask(context, request));
      parts += "<Part><PartNumber>" + std::to_string(number) + "</PartNumber><ETag>" + stored.tag + "</ETag></Part>";
    }
    const std::string list = "<CompleteMultipartUpload>" + parts + "</CompleteMultipartUpload>";
    S3Request complete = RequestFor("POST", name, list);
    complete.query["uploadId"] = upload;
    return Ask(context, complete).status();
  }

  HttpClient& client_;
  const BucketLocation location_;
  const S3Credentials fixed_;
  S3CredentialCache* const renewed_;
  std::atomic<bool> keeps_versions_ = false;
  std::atomic<bool> uses_fallback_ = false;
  std::string path_;  // what comes before the names
};

}  // namespace

StatusOr<std::unique_ptr<ObjectStore>> OpenS3Store(HttpClient& client, BucketLocation location,
                                                   S3Credentials credentials) {
  if (credentials.access_key.empty() || credentials.secret_key.empty()) {
    return InvalidArgumentError("there is no access key, or no secret key, for " + StoreName(location))
        .WithHint(
            "Configure credentials on each node: --s3-access-key and --s3-secret-key, the "
            "variables and files of AWS, or --s3-instance-metadata.");
  }
  if (!FitsInHeader(credentials)) {
    return InvalidArgumentError("the access key or the session token for " + StoreName(location) +
                                " contains a space or another invalid character");
  }
  return std::make_unique<S3Store>(client, std::move(location), std::move(credentials), nullptr);
}

std::unique_ptr<ObjectStore> OpenS3Store(HttpClient& client, BucketLocation location, S3CredentialCache& credentials) {
  return std::make_unique<S3Store>(client, std::move(location), S3Credentials(), &credentials);
}

}  // namespace orrery::runtime
