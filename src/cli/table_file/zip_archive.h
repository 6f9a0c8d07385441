// Reads the members of a workbook's zip archive, using libzip. Members are decompressed piece by piece, so memory use
// does not depend on their size. Errors are worded for the user of `dbctl import`. Not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"

struct zip;
struct zip_file;

namespace orrery::cli {

// The content of one member. The archive must outlive it.
class ZipMember {
 public:
  // Takes ownership of `file`. `declared_bytes` is the size according to the archive, and is used only for progress.
  ZipMember(zip_file* file, uint64_t declared_bytes);
  ~ZipMember();
  ZipMember(const ZipMember&) = delete;
  ZipMember& operator=(const ZipMember&) = delete;

  // The next piece, valid until the next call, or an empty one at the end. Returns DataLoss if the data is corrupt (the
  // checksum is verified at the end), and ResourceExhausted after 4 GiB.
  StatusOr<std::string_view> Next();
  // The fraction that has been read, from 0 to 1.
  double Progress() const;

 private:
  zip_file* const file_;
  const uint64_t declared_bytes_;
  uint64_t read_bytes_ = 0;
  std::vector<char> piece_;
};

class ZipArchive {
 public:
  // The file must be seekable, and stays open. Returns NotFound if it cannot be read, and DataLoss if it is truncated
  // or is not a zip archive.
  static StatusOr<ZipArchive> FromFile(const std::string& path);

  bool Has(const std::string& name) const { return indexes_.contains(name); }
  // Fails if the member is missing, encrypted, or compressed by a method other than deflate.
  StatusOr<std::unique_ptr<ZipMember>> Open(const std::string& name) const;

 private:
  struct Closer {
    void operator()(zip* archive) const;
  };
  std::unique_ptr<zip, Closer> archive_;
  std::map<std::string, uint64_t> indexes_;
};

}  // namespace orrery::cli
