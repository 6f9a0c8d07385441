#include "runtime/threads/objects/s3_signer.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <ctime>

#include "orrery/base/assert.h"
#include "orrery/base/hash.h"

namespace orrery::runtime {
namespace {

constexpr std::string_view kAlgorithm = "AWS4-HMAC-SHA256";
constexpr std::string_view kScopeEnd = "aws4_request";

std::string Sha256(std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  const int done = EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, EVP_sha256(), nullptr);
  ORRERY_ASSERT(done == 1, "OpenSSL has SHA-256");
  return HexEncode({reinterpret_cast<const char*>(digest.data()), size});
}

std::string Hmac(std::string_view key, std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  const auto* const data = reinterpret_cast<const unsigned char*>(bytes.data());
  const auto* const done = HMAC(EVP_sha256(), key.data(), int(key.size()), data, bytes.size(), digest.data(), &size);
  ORRERY_ASSERT(done != nullptr, "OpenSSL has HMAC-SHA-256");
  return {reinterpret_cast<const char*>(digest.data()), size};
}

// All but the unreserved characters of RFC 3986 and those of `kept`.
void AppendEscaped(std::string& out, std::string_view text, std::string_view kept) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  for (const char c : text) {
    const bool is_alphanumeric = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    if (is_alphanumeric || std::string_view("-._~").find(c) != std::string_view::npos || kept.find(c) != kept.npos) {
      out += c;
    } else {
      const auto byte = static_cast<unsigned char>(c);
      out.append({'%', kDigits[byte >> 4], kDigits[byte & 15]});
    }
  }
}

std::string EscapedPath(const S3Request& request) {
  std::string path;
  AppendEscaped(path, request.path, "/");
  return path;
}

// In the order of the names, which a map has. Each has its "=", also without a value.
std::string EscapedQuery(const S3Request& request) {
  std::string query;
  for (const auto& [name, value] : request.query) {
    if (!query.empty()) query += '&';
    AppendEscaped(query, name, "");
    query += '=';
    AppendEscaped(query, value, "");
  }
  return query;
}

// "20130524T000000Z"
std::string TimeText(int64_t seconds) {
  const auto when = time_t(seconds);
  std::tm parts{};
  gmtime_r(&when, &parts);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y%m%dT%H%M%SZ", &parts)};
}

}  // namespace

bool FitsInHeader(const S3Credentials& credentials) {
  const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
  return std::ranges::all_of(credentials.access_key, is_visible) &&
         std::ranges::all_of(credentials.session_token, is_visible);
}

std::string TargetOf(const S3Request& request) {
  const std::string query = EscapedQuery(request);
  return EscapedPath(request) + (query.empty() ? "" : "?" + query);
}

void SignRequest(S3Request& request, const S3Credentials& credentials, std::string_view region, int64_t seconds) {
  const std::string now = TimeText(seconds);
  const std::string body_hash = Sha256(request.body);
  request.headers.erase("authorization");  // of an earlier attempt
  request.headers["x-amz-date"] = now;
  request.headers["x-amz-content-sha256"] = body_hash;
  if (!credentials.session_token.empty()) request.headers["x-amz-security-token"] = credentials.session_token;

  std::string headers;
  std::string names;
  for (const auto& [name, value] : request.headers) {
    headers.append(name).append(":").append(value).append("\n");
    names.append(names.empty() ? "" : ";").append(name);
  }
  const std::string canonical = std::string(request.method) + "\n" + EscapedPath(request) + "\n" +
                                EscapedQuery(request) + "\n" + headers + "\n" + names + "\n" + body_hash;

  const std::string day = now.substr(0, 8);
  const std::string scope = day + "/" + std::string(region) + "/s3/" + std::string(kScopeEnd);
  const std::string to_sign = std::string(kAlgorithm) + "\n" + now + "\n" + scope + "\n" + Sha256(canonical);
  const std::string key = Hmac(Hmac(Hmac(Hmac("AWS4" + credentials.secret_key, day), region), "s3"), kScopeEnd);
  request.headers["authorization"] = std::string(kAlgorithm) + " Credential=" + credentials.access_key + "/" + scope +
                                     ", SignedHeaders=" + names + ", Signature=" + HexEncode(Hmac(key, to_sign));
}

std::string ContentMd5(std::string_view body) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  const int done = EVP_Digest(body.data(), body.size(), digest.data(), &size, EVP_md5(), nullptr);
  ORRERY_ASSERT(done == 1, "OpenSSL has MD5");
  std::array<unsigned char, size_t{2} * EVP_MAX_MD_SIZE> text{};
  const int length = EVP_EncodeBlock(text.data(), digest.data(), int(size));
  return {reinterpret_cast<const char*>(text.data()), size_t(length)};
}

}  // namespace orrery::runtime
