#include "orrery/sql/exec/row_store.h"

#include <algorithm>
#include <array>

#include "sql/exec/row_batch.h"
#include "sql/exec/spill/spill_file.h"

namespace orrery::sql {

uint64_t SpillBudget::Allowed() const {
  const uint64_t allowed = std::max(kBytesMin, memory_.spare_bytes());
  const uint32_t seed = workspace_->settings.seed;
  // Odd seeds force spilling. The limit grows, so that large inputs still end soon.
  return seed % 2 == 0 ? allowed : std::min(allowed, 100 + seed % 1500 + workspace_->temp_bytes / 8);
}

struct RowStore::Disk {
  struct Loaded {
    uint64_t begin = 0;
    uint64_t end = 0;
    uint64_t last_use = 0;
    std::vector<Datum> cells;
  };

  explicit Disk(Workspace& workspace) : file(workspace) {}
  SpillFile file;
  std::vector<SpillFile::Block> blocks;
  std::vector<uint64_t> begins;  // the first row of each block
  std::array<Loaded, 8> loaded;
  uint64_t uses = 0;
};

RowStore::RowStore(MemoryAccount& memory, Workspace* workspace) : budget_(memory, workspace) {}
RowStore::~RowStore() = default;

Status RowStore::Add(std::span<const Datum> row) {
  constexpr uint64_t kTailBytesMax = uint64_t{1} << 20;
  if (budget_.IsExceeded() || (disk_ && budget_.bytes() > kTailBytesMax)) RETURN_IF_ERROR(Spill());
  width_ = row.size();
  for (const Datum& cell : row) cells_.push_back(cell.Owned());
  ++size_;
  return budget_.Add(BytesOf(std::span(cells_).last(width_)));
}

Status RowStore::Spill() {
  if (!disk_) disk_ = std::make_unique<Disk>(budget_.workspace());
  for (uint64_t i = spilled_; i < size_; ++i) RETURN_IF_ERROR(disk_->file.Add(At(i)));
  ASSIGN_OR_RETURN(const std::vector<SpillFile::Block> blocks, disk_->file.Finish());
  for (const SpillFile::Block& block : blocks) {
    disk_->blocks.push_back(block);
    disk_->begins.push_back(spilled_);
    spilled_ += block.rows;
  }
  cells_ = std::vector<Datum>();
  budget_.Release();
  return OkStatus();
}

std::span<const Datum> RowStore::Load(uint64_t index) {
  auto found =
      std::ranges::find_if(disk_->loaded, [&](const auto& one) { return one.begin <= index && index < one.end; });
  if (found == disk_->loaded.end()) {
    found = std::ranges::min_element(disk_->loaded, {}, &Disk::Loaded::last_use);
    const auto number = size_t(std::ranges::upper_bound(disk_->begins, index) - disk_->begins.begin() - 1);
    const SpillFile::Block& block = disk_->blocks[number];
    found->begin = disk_->begins[number];
    found->end = found->begin + block.rows;
    if (status_.ok()) status_ = disk_->file.Read(block, found->cells);
    if (!status_.ok()) found->cells.assign(block.rows * width_, Datum());
  }
  found->last_use = ++disk_->uses;
  return std::span(found->cells).subspan((index - found->begin) * width_, width_);
}

void RowStore::Truncate(uint64_t size) {
  size_ = std::min(size, size_);
  if (size_ == 0) {
    disk_.reset();
  } else if (size_ < spilled_) {
    std::erase_if(disk_->begins, [this](uint64_t begin) { return begin >= size_; });
    disk_->blocks.resize(disk_->begins.size());
    disk_->blocks.back().rows = uint32_t(size_ - disk_->begins.back());
    disk_->loaded = {};
  }
  spilled_ = std::min(spilled_, size_);
  cells_.resize((size_ - spilled_) * width_);
  if (cells_.empty() && cells_.capacity() > RowBatch::kRowsMax) cells_.shrink_to_fit();
  if (cells_.empty()) budget_.Release();
}

}  // namespace orrery::sql
