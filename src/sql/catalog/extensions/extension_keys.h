// The keys under which the files of extensions are stored (docs/formats/catalog.md). Pure.
#pragma once

#include <string>
#include <string_view>

#include "sql/catalog/records.h"

namespace orrery::sql {

// The record with the control file and the names of the scripts.
inline std::string PackageKey(std::string_view name) { return AllExtensionFiles().start.append("p").append(name); }
// With an empty `script`, this is the prefix of all scripts of the extension.
inline std::string ScriptKey(const std::string& name, const std::string& script) {
  return AllExtensionFiles().start + "s" + name + "--" + script;
}

}  // namespace orrery::sql
