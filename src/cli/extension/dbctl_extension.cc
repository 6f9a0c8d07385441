// dbctl extension: stores the files of extensions in the cluster.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/api_client.h"
#include "cli/dbctl.h"
#include "orrery/v1/sql.pb.h"

namespace orrery::cli {
namespace {

// Removes the file if there is no text.
Status SendExtensionFile(const ApiSettings& settings, const std::string& name, const std::optional<std::string>& text) {
  v1::QueryRequest request;
  request.set_statement(text ? "SELECT orrery.put_extension_file($1, $2)"
                             : "SELECT orrery.put_extension_file($1, NULL)");
  request.add_parameters()->set_text(name);
  if (text) request.add_parameters()->set_text(*text);
  return CallApi(settings, "Sql/Query", request, [](std::string_view) { return OkStatus(); }).Annotate(name);
}

// The control file comes last, because it makes the extension available.
StatusOr<std::vector<std::filesystem::path>> FilesOfExtension(const std::filesystem::path& control) {
  if (control.extension() != ".control") return InvalidArgumentError("the file must be named NAME.control");
  std::vector<std::filesystem::path> files;
  std::error_code error;
  const std::filesystem::path directory = control.has_parent_path() ? control.parent_path() : ".";
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    const std::filesystem::path& path = entry.path();
    const bool is_its = path.filename().string().starts_with(control.stem().string() + "--");
    if (is_its && (path.extension() == ".sql" || path.extension() == ".control")) files.push_back(path);
  }
  if (error) return NotFoundError("cannot list " + directory.string() + ": " + error.message());
  if (files.empty()) return NotFoundError(directory.string() + " has no script " + control.stem().string() + "--*.sql");
  std::ranges::sort(files);
  files.push_back(control);
  return files;
}

int AddExtensionFiles(const ApiSettings& settings, const std::filesystem::path& control) {
  const auto files = FilesOfExtension(control);
  if (!files.ok()) return Fail(files.status());
  for (const std::filesystem::path& path : *files) {
    std::error_code error;
    std::ifstream in(path, std::ios::binary);
    if (!in || !std::filesystem::is_regular_file(path, error))
      return Fail(NotFoundError("cannot read " + path.string()));
    const Status sent = SendExtensionFile(settings, path.filename(), std::string(std::istreambuf_iterator(in), {}));
    if (!sent.ok()) return Fail(sent);
  }
  if (settings.format == "json") std::printf("{\"files\": %zu}\n", files->size());
  else std::printf("Stored %zu files. Now run CREATE EXTENSION %s.\n", files->size(), control.stem().c_str());
  return 0;
}

int RemoveExtensionFiles(const ApiSettings& settings, const std::string& name) {
  const Status removed = SendExtensionFile(settings, name + ".control", std::nullopt);
  if (!removed.ok()) return Fail(removed);
  std::puts(settings.format == "json" ? "{}" : "Removed the files. Databases keep the extension until they drop it.");
  return 0;
}

}  // namespace

void AddExtensionCommands(CLI::App& app) {
  auto* extension = app.add_subcommand("extension", "Manage extensions that are written in SQL and PL/pgSQL");
  extension->require_subcommand(1);
  auto name = std::make_shared<std::string>();
  AddApiCommand(*extension, "add", "Store an extension's files for all nodes",
                [name](const ApiSettings& settings) { return AddExtensionFiles(settings, *name); })
      ->add_option("control", *name, "Control file, in the directory of the scripts")
      ->required();
  AddApiCommand(*extension, "remove", "Remove an extension's files",
                [name](const ApiSettings& settings) { return RemoveExtensionFiles(settings, *name); })
      ->add_option("name", *name, "Name of the extension")
      ->required();
}

}  // namespace orrery::cli
