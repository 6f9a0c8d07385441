// The extensions in SQL and PL/pgSQL that come with the server. Constant data.
#pragma once

#include <span>
#include <string_view>

namespace orrery::sql {

struct BundledExtension {
  std::string_view name;
  std::string_view control;  // its default_version is that of the script
  std::string_view script;
};

std::span<const BundledExtension> BundledExtensions();

}  // namespace orrery::sql
