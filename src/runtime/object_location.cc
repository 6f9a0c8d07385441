#include "runtime/object_location.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <vector>

namespace orrery::runtime {
namespace {

constexpr size_t kNameBytesMax = 700;  // S3 allows 1,024 together with the prefix
constexpr size_t kPartBytesMax = 200;  // a file's name has 255 at most
constexpr size_t kPrefixBytesMax = 300;
constexpr std::string_view kForms = "s3://bucket/prefix?endpoint=http://host:port&region=name, or file:///path";

bool IsAlphanumeric(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9'); }

bool ConsistsOf(std::string_view text, std::string_view others) {
  return std::ranges::all_of(text, [&](char c) { return IsAlphanumeric(c) || others.find(c) != others.npos; });
}

bool HasControlCharacters(std::string_view text) {
  return std::ranges::any_of(text, [](char c) { return (c >= 0 && c < ' ') || c == 0x7f; });
}

std::string Quoted(std::string_view name) { return "\"" + std::string(name) + "\""; }

// "%2F" and the like. Nothing: one is cut off, or none.
std::optional<std::string> Unescaped(std::string_view text) {
  std::string plain;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      plain += text[i];
      continue;
    }
    unsigned byte = 0;
    const char* const end = text.data() + std::min(i + 3, text.size());
    const auto [stop, error] = std::from_chars(text.data() + i + 1, end, byte, 16);
    if (error != std::errc() || stop != text.data() + i + 3) return std::nullopt;
    plain += char(byte);
    i += 2;
  }
  return plain;
}

StatusOr<std::string> PathOf(std::string_view escaped) {
  auto path = Unescaped(escaped);
  if (!path) return InvalidArgumentError("a % in the path must be followed by two hexadecimal digits; % itself is %25");
  if (HasControlCharacters(*path)) return InvalidArgumentError("the path has control characters");
  while (path->ends_with('/')) path->pop_back();
  return std::move(*path);
}

Status CheckParts(std::string_view path, std::string_view of) {
  while (!path.empty()) {
    const std::string_view part = path.substr(0, path.find('/'));
    if (part.empty()) return InvalidArgumentError(std::string(of) + " has two slashes in a row");
    if (part == "." || part == "..") return InvalidArgumentError(std::string(of) + " has a part " + Quoted(part));
    path.remove_prefix(std::min(part.size() + 1, path.size()));
  }
  return OkStatus();
}

StatusOr<ObjectLocation> ParseFolder(std::string_view path, std::string_view parameters) {
  if (!parameters.empty()) {
    return InvalidArgumentError("a directory has no parameter " + Quoted(parameters.substr(0, parameters.find('='))));
  }
  if (!path.starts_with('/')) return InvalidArgumentError("file:// must be followed by an absolute path: file:///path");
  ASSIGN_OR_RETURN(std::string folder, PathOf(path));
  if (folder.empty()) return InvalidArgumentError("the address names no directory: file:///path");
  RETURN_IF_ERROR(CheckParts(std::string_view(folder).substr(1), "the path"));
  return ObjectLocation(FolderLocation{std::move(folder)});
}

// "host", "host:9000", "[::1]:9000"
bool IsHostAndPort(std::string_view text) {
  std::string_view host = text.substr(0, text.find(':'));
  bool is_host = !host.empty() && ConsistsOf(host, ".-");
  if (text.starts_with('[')) {
    host = text.substr(0, text.find(']') + 1);
    is_host = host.size() > 2 && std::ranges::all_of(host.substr(1, host.size() - 2), [](char c) {
                return std::string_view("0123456789abcdefABCDEF:.").find(c) != std::string_view::npos;
              });
  }
  text.remove_prefix(host.size());
  if (!is_host || text.empty()) return is_host;
  uint32_t port = 0;
  const auto [stop, error] = std::from_chars(text.data() + 1, text.data() + text.size(), port);
  return text[0] == ':' && error == std::errc() && stop == text.data() + text.size() && port > 0 && port < 65536;
}

Status SetEndpoint(std::string_view value, BucketLocation& location) {
  if (value.ends_with('/')) value.remove_suffix(1);
  const size_t scheme = value.starts_with("http://") ? 7 : value.starts_with("https://") ? 8 : 0;
  if (scheme == 0 || !IsHostAndPort(value.substr(scheme))) {
    return InvalidArgumentError("the parameter endpoint is not of the form http://host:port or https://host:port");
  }
  location.endpoint = value;
  return OkStatus();
}

Status SetParameter(std::string_view name, std::string_view value, BucketLocation& location, bool& has_style) {
  if (name == "endpoint") return SetEndpoint(value, location);
  if (name == "region") {
    if (value.empty() || !ConsistsOf(value, "-_"))
      return InvalidArgumentError("the parameter region is not a valid region name");
    location.region = value;
    return OkStatus();
  }
  if (name == "path_style") {
    if (value != "true" && value != "false")
      return InvalidArgumentError("the parameter path_style is neither true nor false");
    location.path_style = value == "true";
    has_style = true;
    return OkStatus();
  }
  return InvalidArgumentError("there is no parameter " + Quoted(name) + "; there are endpoint, region and path_style")
      .WithHint("A URL cannot contain credentials. Configure them on the node, or in the environment of dbctl.");
}

std::string AmazonEndpoint(std::string_view region) {
  return "https://s3." + std::string(region) + (region.starts_with("cn-") ? ".amazonaws.com.cn" : ".amazonaws.com");
}

Status ApplyDefaults(const S3Defaults& defaults, BucketLocation& location) {
  if (location.endpoint.empty() && !defaults.endpoint.empty() && !SetEndpoint(defaults.endpoint, location).ok()) {
    return InvalidArgumentError(
        "AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL or the profile's endpoint_url is not of the form https://host:port");
  }
  if (location.region.empty() && !defaults.region.empty() && defaults.region != kDefaultS3Region) {
    if (!ConsistsOf(defaults.region, "-_"))
      return InvalidArgumentError("AWS_REGION, AWS_DEFAULT_REGION or the profile's region is not a valid region name");
    location.region = defaults.region;
    location.fallback_endpoint = location.endpoint.empty() ? AmazonEndpoint(kDefaultS3Region) : location.endpoint;
  }
  if (location.region.empty()) location.region = kDefaultS3Region;
  if (location.endpoint.empty()) location.endpoint = AmazonEndpoint(location.region);
  return OkStatus();
}

StatusOr<ObjectLocation> ParseBucket(std::string_view path, std::string_view parameters, const S3Defaults& defaults) {
  BucketLocation location;
  const std::string_view bucket = path.substr(0, path.find('/'));
  if (bucket.find_first_of("@:") != bucket.npos) {
    return InvalidArgumentError("s3:// must be followed by a bucket name, without user, password or port")
        .WithHint("The server is the parameter endpoint: s3://bucket/prefix?endpoint=http://host:port");
  }
  if (bucket.size() < 3 || bucket.size() > 63 || !ConsistsOf(bucket, ".-_") || !IsAlphanumeric(bucket[0])) {
    return InvalidArgumentError("s3:// must be followed by a bucket name: 3 to 63 letters, digits, dots and hyphens");
  }
  location.bucket = bucket;
  ASSIGN_OR_RETURN(location.prefix, PathOf(path.substr(std::min(bucket.size() + 1, path.size()))));
  RETURN_IF_ERROR(CheckParts(location.prefix, "the prefix"));
  if (location.prefix.size() > kPrefixBytesMax) return InvalidArgumentError("the prefix is longer than 300 bytes");
  if (!location.prefix.empty()) location.prefix += '/';

  bool has_style = false;
  std::vector<std::string_view> seen;
  while (!parameters.empty()) {
    const std::string_view parameter = parameters.substr(0, parameters.find('&'));
    parameters.remove_prefix(std::min(parameter.size() + 1, parameters.size()));
    const std::string_view name = parameter.substr(0, parameter.find('='));
    const auto value = Unescaped(parameter.substr(std::min(name.size() + 1, parameter.size())));
    if (std::ranges::count(seen, name) > 0)
      return InvalidArgumentError("the parameter " + Quoted(name) + " is there twice");
    if (!value)
      return InvalidArgumentError("the parameter " + Quoted(name) + " has a % without two hexadecimal digits");
    RETURN_IF_ERROR(SetParameter(name, *value, location, has_style));
    seen.push_back(name);
  }
  const bool is_public = location.endpoint.empty() && defaults.endpoint.empty();
  RETURN_IF_ERROR(ApplyDefaults(defaults, location));
  // A certificate for *.host covers no bucket with a dot.
  if (!has_style) location.path_style = !is_public || location.bucket.find('.') != std::string::npos;
  return ObjectLocation(std::move(location));
}

}  // namespace

StatusOr<ObjectLocation> ParseObjectAddress(std::string_view url, const S3Defaults& defaults) {
  const std::string_view scheme = url.substr(0, url.find("://"));
  if (url.find('#') != url.npos) return InvalidArgumentError("an object store's address has no #; in a name it is %23");
  const std::string_view rest = url.substr(std::min(scheme.size() + 3, url.size()));
  const std::string_view path = rest.substr(0, rest.find('?'));
  const std::string_view parameters = rest.substr(std::min(path.size() + 1, rest.size()));
  if (scheme == "s3") return ParseBucket(path, parameters, defaults);
  if (scheme == "file") return ParseFolder(path, parameters);
  return InvalidArgumentError("an object store's address is of the form " + std::string(kForms));
}

std::string StoreName(const ObjectLocation& location) {
  if (const auto* const folder = std::get_if<FolderLocation>(&location)) return "file://" + folder->folder;
  const auto& bucket = std::get<BucketLocation>(location);
  std::string name = "s3://" + bucket.bucket + "/" + bucket.prefix;
  name.pop_back();
  return name + " at " + bucket.endpoint;
}

Status CheckObjectName(std::string_view name) {
  const auto refuse = [](std::string_view why) { return InvalidArgumentError("an object's name " + std::string(why)); };
  if (name.empty() || name.size() > kNameBytesMax) return refuse("has 1 to 700 bytes");
  if (HasControlCharacters(name)) return refuse("has no control characters");
  for (std::string_view rest = name;; rest.remove_prefix(rest.find('/') + 1)) {
    const std::string_view part = rest.substr(0, rest.find('/'));
    if (part.empty()) return refuse("neither begins nor ends with a slash, nor has two in a row");
    if (part.starts_with('.')) return refuse("has no part that begins with a dot");
    if (part.size() > kPartBytesMax) return refuse("has at most 200 bytes between two slashes");
    if (part.size() == rest.size()) return OkStatus();
  }
}

}  // namespace orrery::runtime
