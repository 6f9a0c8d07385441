#include "cli/configuration.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <regex>

#include "cli/suggest.h"
#include "orrery/base/json_dump.h"

namespace orrery::cli {
namespace {

constexpr std::string_view kPrefix = "ORRERY_";
// Nobody is shown them.
constexpr std::array<std::string_view, 6> kSecrets = {"trace-collector", "encryption-key-command", "token",
                                                      "alert-webhook",   "s3-secret-key",          "s3-session-token"};
// Credentials by the names that the tools of S3 use.
constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kUsualNames = {
    {{"AWS_ACCESS_KEY_ID", "s3-access-key"},
     {"AWS_SECRET_ACCESS_KEY", "s3-secret-key"},
     {"AWS_SESSION_TOKEN", "s3-session-token"}}};

struct Given {
  std::string value;
  std::string where;
};
using GivenByName = std::map<std::string, Given>;

std::string VariableOf(const std::string& name) {
  std::string variable(kPrefix);
  for (const char c : name) variable.push_back(c == '-' ? '_' : char(std::toupper(static_cast<unsigned char>(c))));
  return variable;
}

// Neither a setting nor a mistake: the first password, dbctl's, what the tools and tests of the source tree use, and
// what Kubernetes (and Docker's links) tell each container of a service whose name begins with "orrery".
bool IsForOthers(const std::string& variable) {
  static const std::regex kOthers(
      "ORRERY_(PASSWORD|HOST|BACKUP_PASSPHRASE|BIN|PRESET|DIFFERENCES|REWRITE|COMMIT_SEEDS)|"
      "ORRERY_(TEST|SIM|RAFT|FAILOVER|LINT)_.*|"
      "ORRERY(_.*)?_(SERVICE_HOST|SERVICE_PORT(_.*)?|PORT(_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?)");
  return std::regex_match(variable, kOthers);
}

std::vector<CLI::Option*> SettingsOf(CLI::App& command) {
  return command.get_options([](const CLI::Option* option) {
    const auto& names = option->get_lnames();
    return !names.empty() && names[0] != "help" && names[0] != "version" && option->get_group() != kNoSettings;
  });
}

const std::string& NameOf(const CLI::Option& option) { return option.get_lnames()[0]; }

// Of those that are shown.
std::vector<std::string> NamesOf(CLI::App& command, std::string (*spell)(const std::string&)) {
  std::vector<std::string> names;
  for (const CLI::Option* option : SettingsOf(command)) {
    if (!option->get_group().empty()) names.push_back(spell(NameOf(*option)));
  }
  return names;
}

StatusOr<GivenByName> ReadEnvironment(CLI::App& command, const std::vector<std::string>& environment) {
  std::map<std::string, std::string> by_variable;
  for (const CLI::Option* option : SettingsOf(command)) by_variable[VariableOf(NameOf(*option))] = NameOf(*option);
  GivenByName given;
  for (const std::string& entry : environment) {
    const std::string variable = entry.substr(0, entry.find('='));
    const bool is_empty = variable.size() + 1 >= entry.size();  // as good as none
    if (!variable.starts_with(kPrefix) || is_empty || IsForOthers(variable)) continue;
    const auto known = by_variable.find(variable);
    if (known == by_variable.end()) {
      return InvalidArgumentError("the environment has " + variable + ", which is not a setting." +
                                  Suggestion(variable, NamesOf(command, VariableOf)));
    }
    given[known->second] = {entry.substr(variable.size() + 1), variable};
  }
  return given;
}

std::string Trimmed(const std::string& text) {
  const size_t begin = text.find_first_not_of(" \t\r");
  return begin == std::string::npos ? "" : text.substr(begin, text.find_last_not_of(" \t\r") + 1 - begin);
}

// What stands behind "=": up to a comment, without the quotes that may be around it.
StatusOr<std::string> ValueOf(const std::string& written) {
  const std::string text = Trimmed(written);
  if (text.starts_with('"') || text.starts_with('\'')) {
    const size_t end = text.find(text[0], 1);
    if (end == std::string::npos) return InvalidArgumentError("the quote is not closed");
    const std::string rest = Trimmed(text.substr(end + 1));
    if (!rest.empty() && rest[0] != '#') return InvalidArgumentError("unexpected text after the closing quote");
    return text.substr(1, end - 1);
  }
  if (text.starts_with('#')) return std::string();
  return Trimmed(text.substr(0, std::min(text.find(" #"), text.find("\t#"))));
}

StatusOr<GivenByName> ReadFile(CLI::App& command, const std::string& path) {
  std::ifstream file(path);
  if (!file) return InvalidArgumentError("cannot read the --config file: " + path);
  GivenByName given;
  int number = 0;
  for (std::string line; std::getline(file, line);) {
    const std::string where = path + ":" + std::to_string(++number);
    line = Trimmed(line);
    if (line.empty() || line[0] == '#') continue;
    const size_t equals = line.find('=');
    if (equals == std::string::npos)
      return InvalidArgumentError(where + ": not of the form \"setting = value\": " + line);
    const std::string name = Trimmed(line.substr(0, equals));
    const CLI::Option* const option = name.empty() ? nullptr : command.get_option_no_throw("--" + name);
    std::vector<std::string> names = NamesOf(command, [](const std::string& n) { return n; });
    std::erase(names, kFileOption);
    if (option == nullptr || name == kFileOption || name == "help" || name == "version" ||
        option->get_group() == kNoSettings) {
      return InvalidArgumentError(where + ": there is no setting \"" + name + "\"." + Suggestion(name, names));
    }
    auto value = ValueOf(line.substr(equals + 1));
    if (!value.ok()) return value.status().Annotate(where);
    const auto [first, is_new] = given.try_emplace(name, Given{*value, where});
    if (!is_new) return InvalidArgumentError(where + ": " + name + " is already set: " + first->second.where);
  }
  return given;
}

// All of them or none: one's key does not fit another one's secret. So they count only where no setting has any.
void AddUsualNames(CLI::App& command, const std::vector<std::string>& environment, const GivenByName& lines,
                   GivenByName& variables) {
  GivenByName usual;
  for (const auto& [variable, name] : kUsualNames) {
    const std::string setting(name);
    const CLI::Option* const option = command.get_option_no_throw("--" + setting);
    if (option == nullptr || option->count() > 0 || lines.contains(setting) || variables.contains(setting)) return;
    for (const std::string& entry : environment) {
      const std::string value = entry.substr(std::min(variable.size() + 1, entry.size()));
      if (value.empty() || !entry.starts_with(std::string(variable) + "=")) continue;
      usual[setting] = {value, std::string(variable)};
    }
  }
  // They may be there for other programs: what is not whole is no mistake.
  if (usual.contains("s3-access-key") && usual.contains("s3-secret-key")) variables.merge(usual);
}

Status Give(CLI::Option& option, const Given& given) {
  const std::string mistake = given.where + ": " + NameOf(option) + " cannot be \"" + given.value + "\"";
  // CLI11 would take it for a very large number.
  if (option.get_type_name().starts_with("UINT") && given.value.starts_with('-')) return InvalidArgumentError(mistake);
  try {
    option.run_callback_for_default()->default_val(given.value);
  } catch (const CLI::Error& error) {
    std::string why;
    if (dynamic_cast<const CLI::ValidationError*>(&error) != nullptr) why = std::string(": ") + error.what();
    return InvalidArgumentError(mistake + why);
  }
  return OkStatus();
}

std::string DefaultOf(const CLI::Option& option) {
  const bool is_flag = option.get_expected_max() == 0;
  return is_flag && option.get_default_str().empty() ? "false" : option.get_default_str();
}

}  // namespace

StatusOr<std::vector<Setting>> Configure(CLI::App& command, const std::vector<std::string>& environment) {
  ASSIGN_OR_RETURN(GivenByName variables, ReadEnvironment(command, environment));
  GivenByName lines;
  const CLI::Option* const file = command.get_option_no_throw("--" + std::string(kFileOption));
  const auto named = variables.find(std::string(kFileOption));
  if (file != nullptr && (file->count() > 0 || named != variables.end())) {
    ASSIGN_OR_RETURN(lines, ReadFile(command, file->count() > 0 ? file->results()[0] : named->second.value));
  }
  AddUsualNames(command, environment, lines, variables);
  std::vector<Setting> settings;
  for (CLI::Option* option : SettingsOf(command)) {
    const std::string& name = NameOf(*option);
    Setting setting{.name = name, .value = DefaultOf(*option)};
    const auto variable = variables.find(name);
    const auto line = lines.find(name);
    if (option->count() > 0) {
      setting = {name, Joined(option->results(), ","), Origin::kFlag, "--" + name};
    } else if (variable != variables.end() || line != lines.end()) {
      const bool by_variable = variable != variables.end();
      const Given& given = by_variable ? variable->second : line->second;
      RETURN_IF_ERROR(Give(*option, given));
      setting = {name, given.value, by_variable ? Origin::kEnvironment : Origin::kFile, given.where};
    }
    if (std::ranges::count(kSecrets, name) > 0 && !setting.value.empty()) setting.value = "(hidden)";
    if (!option->get_group().empty()) settings.push_back(std::move(setting));
  }
  return settings;
}

std::vector<std::string> Environment() {
  std::vector<std::string> all;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) all.emplace_back(*entry);
  return all;
}

std::string SettingsTable(const std::vector<Setting>& settings) {
  size_t name_width = 0;
  size_t value_width = 0;
  for (const Setting& s : settings) {
    name_width = std::max(name_width, s.name.size());
    value_width = std::max(value_width, s.value.size());
  }
  std::string text;
  const auto add = [&](std::string name, std::string value, const std::string& from) {
    name.resize(std::max(name.size(), name_width), ' ');
    value.resize(std::max(value.size(), value_width), ' ');
    text += name + "  " + value + "  " + from + "\n";
  };
  add("setting", "value", "from");
  for (const Setting& s : settings) add(s.name, s.value, s.where.empty() ? "default" : s.where);
  return text;
}

std::string SettingsJson(const std::vector<Setting>& settings) {
  constexpr const char* kOrigins[] = {"default", "file", "environment", "flag"};
  auto all = nlohmann::json::array();
  for (const Setting& s : settings) {
    all.push_back({{"name", s.name}, {"value", s.value}, {"origin", kOrigins[size_t(s.origin)]}, {"where", s.where}});
  }
  return DumpJson(nlohmann::json{{"settings", all}}, 2) + "\n";
}

}  // namespace orrery::cli
