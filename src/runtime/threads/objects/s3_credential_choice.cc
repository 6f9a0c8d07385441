#include "runtime/threads/objects/s3_credential_choice.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <string_view>
#include <utility>

#include "orrery/runtime/s3_defaults.h"

namespace orrery::runtime {
namespace {

using AwsProfile = std::map<std::string, std::string>;

// The first of these that is set and not empty.
std::string AwsVariable(const S3Environment& environment, std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) {
    for (const std::string& entry : environment.variables) {
      if (entry.size() > name.size() + 1 && entry.starts_with(name) && entry[name.size()] == '=')
        return entry.substr(name.size() + 1);
    }
  }
  return "";
}

std::string InLowerCase(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = char(std::tolower(static_cast<unsigned char>(c)));
  return lower;
}

std::string_view WithoutBlanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t\r") + 1);
}

// Adds the settings of a section that `profile` does not have yet. A setting that is indented below "s3 =" is named
// "s3.setting".
void ReadProfileSection(std::string_view text, std::string_view section, AwsProfile& profile) {
  bool is_inside = false;
  std::string parent;
  size_t parent_indent = 0;
  while (!text.empty()) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    for (const std::string_view comment : {" #", "\t#", " ;", "\t;"}) line = line.substr(0, line.find(comment));
    const size_t indent = line.find_first_not_of(" \t");
    line = WithoutBlanks(line);
    if (line.starts_with('#') || line.starts_with(';')) continue;
    if (line.starts_with('[')) {
      is_inside = WithoutBlanks(line.substr(1, line.find(']') - 1)) == section;
      parent.clear();
    } else if (const size_t equals = line.find('='); is_inside && equals != line.npos) {
      const std::string name = InLowerCase(WithoutBlanks(line.substr(0, equals)));
      const std::string_view value = WithoutBlanks(line.substr(equals + 1));
      if (indent <= parent_indent) parent.clear();
      profile.emplace(parent + name, value);
      if (!parent.empty() || !value.empty()) continue;
      parent = name + ".";
      parent_indent = indent;
    }
  }
}

// A default file that cannot be read counts as empty: a service's account often has no access to a home folder.
StatusOr<std::string> ReadSharedFile(const S3Environment& environment, FileSystem& files, std::string_view variable,
                                     std::string_view default_name) {
  const std::string home = AwsVariable(environment, {"HOME"});
  const std::string named = AwsVariable(environment, {variable});
  if (named.empty() && home.empty()) return std::string();
  std::string path = named.empty() ? "~/.aws/" + std::string(default_name) : named;
  if (path.starts_with("~/")) path.replace(0, 1, home);
  StatusOr<std::string> text = files.ReadFile(path);
  if (text.ok()) return text;
  if (named.empty() || text.status().code() == Code::kNotFound) return std::string();
  return InvalidArgumentError(text.status().message()).Annotate(variable);
}

StatusOr<AwsProfile> ReadProfile(const S3Environment& environment, FileSystem& files, const std::string& name) {
  ASSIGN_OR_RETURN(const std::string credentials,
                   ReadSharedFile(environment, files, "AWS_SHARED_CREDENTIALS_FILE", "credentials"));
  ASSIGN_OR_RETURN(const std::string config, ReadSharedFile(environment, files, "AWS_CONFIG_FILE", "config"));
  AwsProfile profile;
  ReadProfileSection(credentials, name, profile);
  // A key does not fit the secret or the session token of another one.
  const bool has_keys = profile.contains("aws_access_key_id");
  if (has_keys) profile.try_emplace("aws_secret_access_key");
  if (has_keys) profile.try_emplace("aws_session_token");
  ReadProfileSection(config, "profile " + name, profile);
  if (name == "default") ReadProfileSection(config, name, profile);
  if (profile.contains("services")) ReadProfileSection(config, "services " + profile["services"], profile);
  return profile;
}

// Errors are reported when the profile is needed for credentials.
AwsProfile ReadSelectedProfile(const S3Environment& environment, FileSystem& files) {
  const std::string named = AwsVariable(environment, {"AWS_PROFILE"});
  StatusOr<AwsProfile> profile = ReadProfile(environment, files, named.empty() ? "default" : named);
  return profile.ok() ? std::move(*profile) : AwsProfile();
}

std::string FirstConfigured(std::initializer_list<std::string> values) {
  const auto* const found = std::ranges::find_if(values, [](const std::string& value) { return !value.empty(); });
  return found == values.end() ? "" : *found;
}

StatusOr<S3CredentialSource> ChooseWebIdentity(const S3Environment& environment, WebIdentitySource source,
                                               const std::string& profile_region) {
  if (source.role.empty()) return InvalidArgumentError("a web identity token file is named, but no role ARN");
  if (source.session_name.empty()) source.session_name = "orrerydb";
  source.endpoint = AwsVariable(environment, {"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"});
  if (source.endpoint.empty()) {
    std::string region = AwsVariable(environment, {"AWS_REGION", "AWS_DEFAULT_REGION"});
    if (region.empty()) region = profile_region;
    source.endpoint = "https://sts." + (region.empty() ? "" : region + ".") + "amazonaws.com";
    if (region.starts_with("cn-")) source.endpoint += ".cn";
  }
  return S3CredentialSource(std::move(source));
}

StatusOr<S3CredentialSource> ChooseProfile(const S3Environment& environment, FileSystem& files) {
  const std::string named = AwsVariable(environment, {"AWS_PROFILE"});
  const std::string name = named.empty() ? "default" : named;
  ASSIGN_OR_RETURN(AwsProfile profile, ReadProfile(environment, files, name));
  if (profile.empty() && name != "default")
    return InvalidArgumentError("AWS_PROFILE names the profile \"" + name + "\", which does not exist");
  if (const std::string token_file = profile["web_identity_token_file"]; !token_file.empty()) {
    return ChooseWebIdentity(
        environment,
        {.role = profile["role_arn"], .session_name = profile["role_session_name"], .token_file = token_file},
        profile["region"]);
  }
  const S3Credentials keys{profile["aws_access_key_id"], profile["aws_secret_access_key"],
                           profile["aws_session_token"]};
  const bool has_keys = !keys.access_key.empty() || !keys.secret_key.empty();
  for (const std::string setting : {"role_arn", "sso_session", "sso_start_url", "credential_process"}) {
    if (profile[setting].empty() || (has_keys && setting == "credential_process")) continue;
    return UnsupportedError(setting + " in the AWS profile \"" + name + "\"");
  }
  return has_keys ? S3CredentialSource(keys) : S3CredentialSource();
}

// Without TLS the token and the credentials must stay on this machine.
bool IsSafeContainerUrl(std::string_view url) {
  if (url.starts_with("https://")) return true;
  if (!url.starts_with("http://")) return false;
  url.remove_prefix(std::string_view("http://").size());
  const std::string_view authority = url.substr(0, url.find('/'));
  if (authority.find('@') != authority.npos) return false;
  const std::string_view host =
      authority.substr(0, authority.starts_with('[') ? authority.find(']') + 1 : authority.find(':'));
  constexpr std::array<std::string_view, 5> kHosts = {"localhost", "[::1]", "169.254.170.2", "169.254.170.23",
                                                      "[fd00:ec2::23]"};
  const bool is_loopback = host.starts_with("127.") && host.find_first_not_of("0123456789.") == host.npos;
  return is_loopback || std::ranges::count(kHosts, host) > 0;
}

StatusOr<S3CredentialSource> ChooseContainer(const S3Environment& environment) {
  const std::string relative = AwsVariable(environment, {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"});
  const std::string url = relative.empty() ? AwsVariable(environment, {"AWS_CONTAINER_CREDENTIALS_FULL_URI"})
                                           : "http://169.254.170.2" + relative;
  if (url.empty()) return S3CredentialSource();
  if (!IsSafeContainerUrl(url)) {
    return InvalidArgumentError(
        "the address of the container's credentials must use https, a loopback address, or that of ECS or EKS");
  }
  return S3CredentialSource(
      ContainerSource{.url = url,
                      .token = AwsVariable(environment, {"AWS_CONTAINER_AUTHORIZATION_TOKEN"}),
                      .token_file = AwsVariable(environment, {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"})});
}

S3CredentialSource ChooseInstance(const S3Environment& environment) {
  const bool is_disabled = InLowerCase(AwsVariable(environment, {"AWS_EC2_METADATA_DISABLED"})) == "true";
  if (!environment.instance_metadata || is_disabled) return {};
  std::string endpoint = AwsVariable(environment, {"AWS_EC2_METADATA_SERVICE_ENDPOINT"});
  if (endpoint.empty()) {
    const bool is_ipv6 = InLowerCase(AwsVariable(environment, {"AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"})) == "ipv6";
    endpoint = is_ipv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
  }
  if (endpoint.ends_with('/')) endpoint.pop_back();
  return InstanceSource{std::move(endpoint)};
}

}  // namespace

StatusOr<S3CredentialSource> ChooseCredentialSource(const S3Environment& environment, FileSystem& files) {
  if (const std::string token_file = AwsVariable(environment, {"AWS_WEB_IDENTITY_TOKEN_FILE"}); !token_file.empty()) {
    return ChooseWebIdentity(environment,
                             {.role = AwsVariable(environment, {"AWS_ROLE_ARN"}),
                              .session_name = AwsVariable(environment, {"AWS_ROLE_SESSION_NAME"}),
                              .token_file = token_file},
                             "");
  }
  ASSIGN_OR_RETURN(S3CredentialSource source, ChooseProfile(environment, files));
  if (!std::holds_alternative<std::monostate>(source)) return source;
  ASSIGN_OR_RETURN(source, ChooseContainer(environment));
  if (!std::holds_alternative<std::monostate>(source)) return source;
  return ChooseInstance(environment);
}

S3Defaults FindS3Defaults(const std::vector<std::string>& variables, FileSystem& files) {
  const S3Environment environment{.variables = variables};
  AwsProfile profile = ReadSelectedProfile(environment, files);
  S3Defaults defaults;
  defaults.region =
      FirstConfigured({AwsVariable(environment, {"AWS_REGION", "AWS_DEFAULT_REGION"}), profile["region"]});
  const std::string ignores = FirstConfigured(
      {AwsVariable(environment, {"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"}), profile["ignore_configured_endpoint_urls"]});
  if (InLowerCase(ignores) == "true") return defaults;
  defaults.endpoint = FirstConfigured({AwsVariable(environment, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}),
                                       profile["s3.endpoint_url"], profile["endpoint_url"]});
  return defaults;
}

HttpSettings FindHttpSettings(const S3Environment& environment, FileSystem& files) {
  return {.http_proxy = AwsVariable(environment, {"http_proxy", "HTTP_PROXY"}),
          .https_proxy = AwsVariable(environment, {"https_proxy", "HTTPS_PROXY"}),
          .no_proxy = AwsVariable(environment, {"no_proxy", "NO_PROXY"}),
          .ca_file = FirstConfigured({AwsVariable(environment, {"AWS_CA_BUNDLE"}),
                                      ReadSelectedProfile(environment, files)["ca_bundle"],
                                      AwsVariable(environment, {"SSL_CERT_FILE"})})};
}

}  // namespace orrery::runtime
