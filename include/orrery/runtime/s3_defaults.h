// S3Defaults: the region and endpoint for s3:// URLs that do not specify them, taken from the environment variables and
// shared files that AWS documents for its tools. Thread-safe; reads files and makes no request.
#pragma once

#include <string>
#include <vector>

namespace orrery::runtime {

class FileSystem;

// An empty field is not configured. The values are not validated.
struct S3Defaults {
  std::string region;
  std::string endpoint;
};

// Each of `variables` is "NAME=value". Variables take precedence over the profile. Unreadable files count as empty.
S3Defaults FindS3Defaults(const std::vector<std::string>& variables, FileSystem& files);

}  // namespace orrery::runtime
