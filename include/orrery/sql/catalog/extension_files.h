// The control files and scripts of extensions that are written in SQL and PL/pgSQL. The server bundles some, and an
// administrator stores others in the catalog (docs/formats/catalog.md), where every node finds them. Thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"

namespace orrery::kv {
class Database;
}  // namespace orrery::kv

namespace orrery::sql {

// Only one database of a cluster can have it, because its jobs may run in any (services/cron_scheduler.h).
inline constexpr std::string_view kCronExtension = "pg_cron";

// What the control file of an extension says, and which scripts there are.
struct ExtensionPackage {
  std::string name;
  std::string default_version = {};
  std::string comment = {};
  std::string schema = {};  // the only one in which it can be created
  std::vector<std::string> required = {};
  bool needs_superuser = true;
  bool is_trusted = false;
  bool is_relocatable = false;
  std::vector<std::string> scripts = {};  // "1.0" installs that version, and "1.0--1.1" updates it

  std::vector<std::string> Versions() const;
  // The fewest scripts that lead to the version `to`, from nothing if `from` is empty. Absent if none do.
  std::optional<std::vector<std::string>> Path(const std::string& from, const std::string& to) const;
};

class ExtensionFiles {
 public:
  // The arguments must outlive it.
  ExtensionFiles(const runtime::Context& context, kv::Database& database) : context_(context), database_(database) {}

  StatusOr<std::vector<ExtensionPackage>> List() const;
  StatusOr<std::optional<ExtensionPackage>> Find(std::string_view name) const;
  // `script` is one of the package's.
  StatusOr<std::string> ReadScript(const ExtensionPackage& package, const std::string& script) const;
  // Stores or removes NAME.control or NAME--VERSION.sql in a separate transaction. The scripts are removed with the
  // control file.
  Status Put(std::string_view file, std::optional<std::string_view> text) const;

 private:
  const runtime::Context& context_;
  kv::Database& database_;
};

}  // namespace orrery::sql
