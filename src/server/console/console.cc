#include "server/console/console.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "orrery/base/hash.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/json_dump.h"
#include "orrery/sql/types/password.h"
#include "orrery/sql/types/text_io.h"
#include "server/console/console_assets.h"
#include "server/console/json_results.h"

namespace orrery::server {
namespace {

HttpResponse Hardened(HttpResponse response, const char* caching) {
  response.headers.insert(response.headers.end(), {{"Content-Security-Policy",
                                                    "default-src 'self'; style-src-attr 'unsafe-inline'; base-uri "
                                                    "'none'; form-action 'none'; frame-ancestors 'none'"},
                                                   {"X-Content-Type-Options", "nosniff"},
                                                   {"Referrer-Policy", "same-origin"},
                                                   {"Cache-Control", caching}});
  return response;
}

HttpResponse ServeAsset(const ConsoleAsset& asset, const HttpRequest& request) {
  const bool is_gzipped = HeaderOf(request, "accept-encoding").find("gzip") != std::string::npos;
  HttpResponse response{200,
                        std::string(asset.content_type),
                        std::string(is_gzipped ? asset.gzipped : asset.plain),
                        {{"Vary", "Accept-Encoding"}}};
  if (is_gzipped) response.headers.emplace_back("Content-Encoding", "gzip");
  // The names below /assets/ contain a hash of the contents.
  return Hardened(std::move(response), asset.path.starts_with("/assets/") ? "max-age=31536000, immutable" : "no-cache");
}

int HttpStatusOf(const Status& status) {
  if (status.sqlstate().starts_with("28")) return 401;
  if (status.code() == Code::kPermissionDenied) return 403;
  return status.code() == Code::kInvalidArgument || status.code() == Code::kNotFound ? 400 : 503;
}

// Whether JSON text has no array, no nested object and only a few fields.
bool IsSmallFlatObject(std::string_view text) {
  constexpr int kFieldsMax = 32;
  int objects = 0, fields = 0;
  bool is_in_string = false;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '"') is_in_string = !is_in_string;
    else if (is_in_string) at += c == '\\' ? 1 : 0;
    else if (c == '[' || (c == '{' && ++objects > 1) || (c == ':' && ++fields > kFieldsMax)) return false;
  }
  return true;
}

CallerCredentials ConsoleCredentials(const HttpRequest& request, const nlohmann::json& body,
                                     std::string authorization) {
  // The rules may trust the address of a proxy, but that says nothing about the proxy's client.
  const bool is_relayed = request.headers.contains("forwarded") || request.headers.contains("x-forwarded-for") ||
                          request.headers.contains("x-real-ip") || request.headers.contains("via");
  return {.peer = is_relayed ? "0.0.0.0:0" : request.peer,
          .tls = request.tls,
          .authorization = std::move(authorization),
          .database = body.value("database", "postgres"),
          .application = body.value("application", "orrery console")};
}

}  // namespace

StatusOr<nlohmann::json> ParseConsoleRequest(const std::string& text) {
  constexpr size_t kFieldBytesMax = 1024, kTokenBytesMax = 16384;
  if (!IsSmallFlatObject(text)) return InvalidArgumentError("the request has nested values or too many fields");
  auto body = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!body.is_object()) return InvalidArgumentError("the request is not a JSON object");
  for (const auto& field : body.items()) {
    const auto* const value = field.value().get_ptr<const std::string*>();
    const size_t bytes_max = field.key() == "password" ? kTokenBytesMax : kFieldBytesMax;
    if (value == nullptr || (field.key() != "sql" && value->size() > bytes_max))
      return InvalidArgumentError("a field of the request is not a string, or is too long");
    RETURN_IF_ERROR(sql::CheckText(*value));
  }
  return body;
}

bool IsOwnHost(const std::string& host, const std::vector<std::string>& names) {
  const auto name_of = [](const std::string& text) { return absl::AsciiStrToLower(text.substr(0, text.find(':'))); };
  const std::string name = name_of(host);
  if (name.empty()) return false;
  return name[0] == '[' || name == "localhost" || name.find_first_not_of("0123456789.") == std::string::npos ||
         std::ranges::count(names, name, name_of) > 0;
}

Console::Console(HttpServer& http, std::vector<std::string> host_names) : host_names_(std::move(host_names)) {
  for (const ConsoleAsset& asset : ConsoleAssets()) {
    http.Handle(asset.path,
                [&asset](const runtime::Context&, const HttpRequest& request) { return ServeAsset(asset, request); });
  }
  const auto add = [&](std::string_view path, Action action) {
    http.HandlePost(path, [this, action](const runtime::Context&, const HttpRequest& request) {
      const StatusOr<nlohmann::json> result = Run(action, request);
      if (result.ok()) return Hardened({.body = DumpJson(*result)}, "no-store");
      return Hardened({.status = HttpStatusOf(result.status()),
                       .body = DumpJson(nlohmann::json{{"error", ErrorJson(result.status())}})},
                      "no-store");
    });
  };
  add("/api/console/login", &Console::LogIn);
  add("/api/console/logout", &Console::LogOut);
  add("/api/console/sql", &Console::Query);
}

void Console::Open(const runtime::Context& context, CallerLogin& login) {
  const runtime::MutexLock lock(mutex_);
  login_ = &login;
  scope_ = context.WithCancel();
}

void Console::Close() {
  std::optional<runtime::Context::Cancellable> scope;
  {
    const runtime::MutexLock lock(mutex_);
    scope.swap(scope_);
  }
  if (!scope) return;
  scope->Cancel();
  const runtime::MutexLock lock(mutex_);
  IgnoreError(runtime::WaitUntil(runtime::Context(scope->context.runtime()), mutex_, idle_,
                                 [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return running_ == 0; }),
              "this context is never cancelled");
}

// A page of another origin can send JSON only after a preflight request, which is never granted.
Status Console::CheckCaller(const HttpRequest& request) const {
  const std::string host = HeaderOf(request, "host"), origin = HeaderOf(request, "origin");
  if (!IsOwnHost(host, host_names_)) {
    return Status(Code::kPermissionDenied, "42501", "the console does not accept logins under the name " + host)
        .WithHint("Use the node's IP address, or start it with --console-host and that name.");
  }
  const bool is_same_origin = origin.empty() || origin == "http://" + host || origin == "https://" + host;
  if (is_same_origin && HeaderOf(request, "content-type") == "application/json") return OkStatus();
  return {Code::kPermissionDenied, "42501", "the console accepts only application/json from its own origin"};
}

StatusOr<nlohmann::json> Console::Run(Action action, const HttpRequest& request) {
  constexpr int kRunningMax = 24;  // leaves connections for probes and scrapers
  RETURN_IF_ERROR(CheckCaller(request));
  ASSIGN_OR_RETURN(const nlohmann::json body, ParseConsoleRequest(request.body));
  std::optional<runtime::Context> context;
  {
    const runtime::MutexLock lock(mutex_);
    if (!scope_) return Status(Code::kUnavailable, "57P03", "this node is starting or stopping");
    if (running_ == kRunningMax) return Status(Code::kResourceExhausted, "53300", "too many console requests");
    ++running_;
    context = scope_->context;
  }
  StatusOr<nlohmann::json> result = (this->*action)(*context, request, body);
  const runtime::MutexLock lock(mutex_);
  --running_;
  idle_.NotifyAll();
  return result;
}

StatusOr<nlohmann::json> Console::LogIn(const runtime::Context& context, const HttpRequest& request,
                                        const nlohmann::json& body) {
  constexpr ptrdiff_t kLoginsPerRoleMax = 100;
  const MonoTime now = context.runtime().clock().MonoNow();
  const std::string user = body.value("user", "");
  if (user.find(':') != std::string::npos)
    return UnsupportedError("a console login of a role with a colon in its name");
  Login login{user, "Basic " + sql::ToBase64(user + ":" + body.value("password", "")), now + 8h};
  RETURN_IF_ERROR(
      login_->OpenSession(context.WithTimeout(15s), ConsoleCredentials(request, body, login.authorization)).status());
  std::string secret(32, '\0');
  for (char& byte : secret) byte = char(context.runtime().random().Next());
  const std::string token = HexEncode(secret);
  const runtime::MutexLock lock(mutex_);
  std::erase_if(logins_, [&](const auto& item) { return item.second.expires < now; });
  const auto order = [&](const auto& item) { return std::pair(item.second.user != user, item.second.expires.ns); };
  if (std::ranges::count_if(logins_, [&](const auto& item) { return item.second.user == user; }) >= kLoginsPerRoleMax)
    logins_.erase(std::ranges::min_element(logins_, {}, order));
  logins_["Bearer " + token] = std::move(login);
  return nlohmann::json{{"token", token}};
}

StatusOr<nlohmann::json> Console::LogOut(const runtime::Context&, const HttpRequest& request, const nlohmann::json&) {
  const runtime::MutexLock lock(mutex_);
  logins_.erase(HeaderOf(request, "authorization"));
  return nlohmann::json::object();
}

StatusOr<nlohmann::json> Console::Query(const runtime::Context& context, const HttpRequest& request,
                                        const nlohmann::json& body) {
  Login login;
  {
    const std::string presented = HeaderOf(request, "authorization");
    const runtime::MutexLock lock(mutex_);
    for (const auto& [header, known] : logins_) {
      if (sql::IsSameSecret(header, presented)) login = known;
    }
  }
  if (login.authorization.empty() || login.expires < context.runtime().clock().MonoNow())
    return Status(Code::kPermissionDenied, "28000", "the login has expired");
  const runtime::Context limited = context.WithDeadline(login.expires);
  ASSIGN_OR_RETURN(const auto session,
                   login_->OpenSession(limited, ConsoleCredentials(request, body, login.authorization)));
  constexpr int kOrdinaryQueriesMax = 20;  // the other requests are for logins and superusers
  const std::pair<std::string, std::string> of_superuser("is_superuser", "on");
  const int ordinary = std::ranges::count(session->TakeReportedParameters(), of_superuser) == 0 ? 1 : 0;
  const absl::Cleanup leave = [&] { ordinary_queries_ -= ordinary; };
  if ((ordinary_queries_ += ordinary) > kOrdinaryQueriesMax && ordinary != 0)
    return Status(Code::kResourceExhausted, "53300", "the remaining console requests are reserved for superusers");
  return RunScript(limited, *session, body.value("sql", ""));
}

}  // namespace orrery::server
