// SpillFile is a temporary file of blocks of rows. It counts against temp_file_limit while it exists. Not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/runtime/file_system.h"
#include "orrery/sql/exec/workspace.h"
#include "orrery/sql/types/datum.h"

namespace orrery::sql {

// Self-describing bytes of values, also used between nodes (docs/formats/fragments.md). Decoding appends to `out`.
void EncodeDatums(std::span<const Datum> values, std::string& out);
Status DecodeDatums(std::string_view bytes, std::vector<Datum>& out);

class SpillFile {
 public:
  struct Block {
    uint64_t offset = 0;
    uint64_t size = 0;
    uint32_t rows = 0;
    uint32_t checksum = 0;
  };

  explicit SpillFile(Workspace& workspace) : workspace_(workspace) {}
  ~SpillFile();
  SpillFile(const SpillFile&) = delete;
  SpillFile& operator=(const SpillFile&) = delete;

  Status Add(std::span<const Datum> row);
  // Returns the blocks of the rows that were added since the last call.
  StatusOr<std::vector<Block>> Finish();
  // Replaces `cells` with those of the block, row by row.
  Status Read(const Block& block, std::vector<Datum>& cells);
  // The memory that the largest block takes when it is read.
  uint64_t block_bytes_max() const { return block_bytes_max_; }

 private:
  Status WriteBlock();

  Workspace& workspace_;
  std::unique_ptr<runtime::TemporaryFile> file_;
  uint64_t size_ = 0;
  uint64_t next_space_check_ = 0;
  uint64_t block_bytes_max_ = 1;
  std::vector<Block> blocks_;
  std::string pending_;
  uint32_t pending_rows_ = 0;
  std::string read_;
};

}  // namespace orrery::sql
