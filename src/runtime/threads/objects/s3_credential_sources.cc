#include "runtime/threads/objects/s3_credential_sources.h"

#include <algorithm>
#include <ctime>
#include <nlohmann/json.hpp>
#include <string>
#include <variant>

#include "runtime/threads/objects/s3_answers.h"
#include "runtime/threads/objects/xml_document.h"

namespace orrery::runtime {
namespace {

constexpr Duration kFetchTimeout = 10s;
constexpr Duration kInstanceTokenTimeout = 1s;  // the service is on the same host
constexpr size_t kCredentialsBytesMax = 64 << 10;
constexpr int64_t kExpirationSecondsMax = 9'000'000'000;  // so that its nanoseconds fit

// "2026-12-28T10:15:00Z", perhaps with a fraction, or with an offset in place of the Z.
StatusOr<int64_t> ParseExpiration(const std::string& text) {
  std::tm parts{};
  const char* rest = strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &parts);
  while (rest != nullptr && (*rest == '.' || (*rest >= '0' && *rest <= '9'))) ++rest;
  if (rest != nullptr && *rest != '\0') rest = strptime(rest, "%z", &parts);
  if (rest == nullptr || *rest != '\0') return InvalidArgumentError("the expiration in the response is not a time");
  const int64_t offset = parts.tm_gmtoff;
  return std::clamp<int64_t>(timegm(&parts) - offset, 0, kExpirationSecondsMax) * 1'000'000'000;
}

StatusOr<FetchedCredentials> WithExpiration(S3Credentials credentials, const std::string& expiration) {
  FetchedCredentials fetched{.credentials = std::move(credentials)};
  if (fetched.credentials.access_key.empty() || fetched.credentials.secret_key.empty())
    return InvalidArgumentError("the access key or the secret key is missing");
  if (!FitsInHeader(fetched.credentials))
    return InvalidArgumentError("the access key or the session token contains an invalid character");
  if (expiration.empty()) return fetched;
  ASSIGN_OR_RETURN(fetched.expires_wall_ns, ParseExpiration(expiration));
  return fetched;
}

StatusOr<FetchedCredentials> ParseJsonCredentials(const std::string& body) {
  const auto json = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  const auto text = [&](const char* name) {
    const auto found = json.find(name);
    return found != json.end() && found->is_string() ? found->get<std::string>() : std::string();
  };
  return WithExpiration({text("AccessKeyId"), text("SecretAccessKey"), text("Token")}, text("Expiration"));
}

// Without the line break that ends a file or an answer. It becomes part of a header or of a URL.
StatusOr<std::string> AsOneLine(StatusOr<std::string> text, const std::string& what) {
  if (!text.ok()) return text;
  text->erase(text->find_last_not_of(" \t\r\n") + 1);
  if (text->empty() || std::ranges::any_of(*text, [](char c) { return c < ' ' || c > '~'; }))
    return InvalidArgumentError(what + " is empty or is not one line of text");
  return text;
}

}  // namespace

StatusOr<bool> S3CredentialSources::HasAny() const {
  ASSIGN_OR_RETURN(const S3CredentialSource source, ChooseCredentialSource(environment_, files_));
  return !std::holds_alternative<std::monostate>(source);
}

StatusOr<FetchedCredentials> S3CredentialSources::Fetch(const Context& context) const {
  StatusOr<FetchedCredentials> fetched = FetchFromChosen(context.WithTimeout(kFetchTimeout));
  if (fetched.ok()) return fetched;
  RETURN_IF_ERROR(context.Check());
  const Status& status = fetched.status();
  const bool may_pass = status.code() == Code::kUnavailable || status.code() == Code::kDeadlineExceeded;
  return Status(may_pass ? Code::kUnavailable : Code::kPermissionDenied, status.message()).WithFields(status.fields());
}

StatusOr<FetchedCredentials> S3CredentialSources::FetchFromChosen(const Context& context) const {
  const auto from = [](std::string_view name, StatusOr<FetchedCredentials> fetched) -> StatusOr<FetchedCredentials> {
    if (fetched.ok()) return fetched;
    return fetched.status().Annotate("fetching credentials from " + std::string(name));
  };
  ASSIGN_OR_RETURN(const S3CredentialSource source, ChooseCredentialSource(environment_, files_));
  if (const auto* const keys = std::get_if<S3Credentials>(&source))
    return from("the AWS profile", WithExpiration(*keys, ""));
  if (const auto* const identity = std::get_if<WebIdentitySource>(&source))
    return from("the Security Token Service", FetchFrom(context, *identity));
  if (const auto* const container = std::get_if<ContainerSource>(&source))
    return from("the container's endpoint", FetchFrom(context, *container));
  if (const auto* const instance = std::get_if<InstanceSource>(&source))
    return from("the instance metadata service", FetchFrom(context, *instance));
  return InvalidArgumentError("the AWS profile has no credentials any more");
}

StatusOr<FetchedCredentials> S3CredentialSources::FetchFrom(const Context& context,
                                                            const WebIdentitySource& source) const {
  S3Request form;
  form.query = {{"Action", "AssumeRoleWithWebIdentity"},
                {"Version", "2011-06-15"},
                {"RoleArn", source.role},
                {"RoleSessionName", source.session_name}};
  ASSIGN_OR_RETURN(form.query["WebIdentityToken"], AsOneLine(files_.ReadFile(source.token_file), source.token_file));
  // A form is escaped like a query. In the body the token stays out of access logs.
  const std::string target = TargetOf(form);
  const HttpRequest request{.method = "POST",
                            .url = source.endpoint,
                            .headers = {"content-type: application/x-www-form-urlencoded"},
                            .body = std::string_view(target).substr(target.find('?') + 1)};
  ASSIGN_OR_RETURN(const std::string xml, Call(context, request));
  const XmlDocument document = ParseXml(xml);
  const auto text = [&](std::string_view element) { return FindText(document.top, element).value_or(""); };
  return WithExpiration({text("AccessKeyId"), text("SecretAccessKey"), text("SessionToken")}, text("Expiration"));
}

StatusOr<FetchedCredentials> S3CredentialSources::FetchFrom(const Context& context,
                                                            const ContainerSource& source) const {
  HttpRequest request{.method = "GET", .url = source.url, .bypasses_proxy = true};
  if (!source.token_file.empty() || !source.token.empty()) {
    const StatusOr<std::string> given =
        source.token_file.empty() ? StatusOr<std::string>(source.token) : files_.ReadFile(source.token_file);
    ASSIGN_OR_RETURN(const std::string token, AsOneLine(given, "the authorization token"));
    request.headers.push_back("authorization: " + token);
  }
  ASSIGN_OR_RETURN(const std::string json, Call(context, std::move(request)));
  return ParseJsonCredentials(json);
}

// Version 2 of the service, which wants a session.
StatusOr<FetchedCredentials> S3CredentialSources::FetchFrom(const Context& context,
                                                            const InstanceSource& source) const {
  const HttpRequest session{.method = "PUT",
                            .url = source.endpoint + "/latest/api/token",
                            .headers = {"x-aws-ec2-metadata-token-ttl-seconds: 60"},
                            .bypasses_proxy = true};
  const StatusOr<std::string> response = Call(context.WithTimeout(kInstanceTokenTimeout), session);
  if (response.status().code() == Code::kDeadlineExceeded) {
    return UnavailableError(
        "the request for a token timed out; in a container, the instance's hop limit (HttpPutResponseHopLimit) must be "
        "at least 2");
  }
  ASSIGN_OR_RETURN(const std::string token, AsOneLine(response, "the session's token"));
  HttpRequest request{.method = "GET",
                      .url = source.endpoint + "/latest/meta-data/iam/security-credentials/",
                      .headers = {"x-aws-ec2-metadata-token: " + token},
                      .bypasses_proxy = true};
  ASSIGN_OR_RETURN(const std::string role, AsOneLine(Call(context, request), "the name of the instance's role"));
  request.url += role;
  ASSIGN_OR_RETURN(const std::string json, Call(context, std::move(request)));
  return ParseJsonCredentials(json);
}

StatusOr<std::string> S3CredentialSources::Call(const Context& context, HttpRequest request) const {
  request.answer_bytes_max = kCredentialsBytesMax;
  ASSIGN_OR_RETURN(HttpAnswer answer, client_.Call(context, request));
  if (answer.status == 200) return std::move(answer.body);
  const S3Error error = ParseError(answer.status, answer.body);
  std::string text = "it returned " + std::to_string(answer.status);
  if (!error.code.empty()) text += " " + error.code + ": " + error.message;
  const bool may_pass = MayPass(error) || error.code == "IDPCommunicationError" || error.code == "Throttling";
  return Status(may_pass ? Code::kUnavailable : Code::kPermissionDenied, text);
}

}  // namespace orrery::runtime
