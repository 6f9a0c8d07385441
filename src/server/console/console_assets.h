// The files of the console. The build generates the definition from console/.
#pragma once

#include <span>
#include <string_view>

namespace orrery::server {

struct ConsoleAsset {
  std::string_view path;
  std::string_view content_type;
  std::string_view plain;
  std::string_view gzipped;
};
std::span<const ConsoleAsset> ConsoleAssets();

}  // namespace orrery::server
