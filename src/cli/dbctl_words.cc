#include "cli/dbctl_words.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <string_view>

#include "cli/suggest.h"

namespace orrery::cli {
namespace {

std::vector<const CLI::App*> CommandsOf(const CLI::App& app) {
  return app.get_subcommands([](const CLI::App*) { return true; });
}

void AddCommands(const CLI::App& app, const std::string& prefix, std::vector<std::string>& all) {
  for (const CLI::App* command : CommandsOf(app)) {
    const std::string path = prefix + command->get_name();
    if (CommandsOf(*command).empty()) all.push_back(path);
    AddCommands(*command, path + " ", all);
  }
}

std::string UnknownCommand(const CLI::App& app, const std::string& written) {
  std::vector<std::string> all;
  AddCommands(app, "", all);
  const auto nearest = Nearest(written, all, [&](const std::string& path) {
    // Half of a command counts nearly as much: "status" for "node status".
    const size_t first = Distance(written, path.substr(0, path.find(' ')));
    const size_t last = Distance(written, path.substr(path.rfind(' ') + 1));
    return std::min(Distance(written, path), 1 + std::min(first, last));
  });
  const std::string unknown = "there is no command \"" + written + "\"";
  if (nearest.empty()) return unknown + ". There are: " + Joined(all, ", ");
  return unknown + ". Did you mean " + Joined(nearest, " or ") + "?";
}

std::string UnknownOption(const CLI::App& command, const std::string& path, const std::string& written) {
  std::vector<std::string> all;
  for (const CLI::Option* option : command.get_options())
    for (const std::string& name : option->get_lnames()) all.push_back("--" + name);
  const auto nearest = Nearest(written, all, [&](const std::string& name) { return Distance(written, name); });
  return path + " has no option " + written +
         (nearest.empty() ? ". It has: " + Joined(all, ", ") : ". Did you mean " + Joined(nearest, " or ") + "?");
}

}  // namespace

std::string WrongWords(const CLI::App& app, const std::vector<std::string>& words) {
  const CLI::App* command = &app;
  std::string path;
  for (size_t i = 0; i < words.size() && words[i] != "--"; ++i) {
    const std::string& word = words[i];
    const std::vector<const CLI::App*> commands = CommandsOf(*command);
    if (word.starts_with('-') && word.size() > 1) {
      const std::string name = word.substr(0, word.find('='));
      const CLI::Option* const option = command->get_option_no_throw(name);
      if (option == nullptr && !commands.empty()) {
        return "options must follow the command: dbctl " + (path.empty() ? "COMMAND" : path + " COMMAND") + " " + name +
               " …";
      }
      if (option == nullptr) return UnknownOption(*command, path, name);
      if (!commands.empty()) return "";  // --help, --version
      if (name == word && option->get_items_expected_max() > 0) ++i;
      continue;
    }
    if (commands.empty()) continue;  // an argument
    const auto next =
        std::find_if(commands.begin(), commands.end(), [&](const auto* c) { return c->get_name() == word; });
    if (next == commands.end()) {
      std::string written = path.empty() ? word : path + " " + word;
      if (path.empty() && i + 1 < words.size() && !words[i + 1].starts_with('-')) written += " " + words[i + 1];
      return UnknownCommand(app, written);
    }
    command = *next;
    path += (path.empty() ? "" : " ") + word;
  }
  const std::vector<const CLI::App*> missing = CommandsOf(*command);
  if (missing.empty()) return "";
  std::vector<std::string> all;
  AddCommands(*command, path.empty() ? "" : path + " ", all);
  return "a command is missing: " + Joined(all, ", ");
}

void RefuseEmptyValues(CLI::App& app) {
  // The first four are values of SQL. Empty credentials override the environment, and the server checks the result.
  constexpr std::array<std::string_view, 6> kMayBeEmpty = {"parameters", "value",   "--check",
                                                           "--null",     "--certs", "--password-file"};
  for (CLI::Option* const option : app.get_options()) {
    if (option->get_items_expected_max() == 0 || std::ranges::count(kMayBeEmpty, option->get_name()) > 0) continue;
    option->check([](const std::string& value) { return std::string(value.empty() ? "must not be empty" : ""); });
  }
  for (CLI::App* const command : app.get_subcommands([](CLI::App*) { return true; })) RefuseEmptyValues(*command);
}

}  // namespace orrery::cli
