#include "sql/exec/spill/spill_file.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "orrery/base/hash.h"
#include "orrery/base/wire.h"
#include "orrery/sql/exec/query_engine.h"
#include "orrery/sql/exec/shared_quota.h"

namespace orrery::sql {

void EncodeDatums(std::span<const Datum> values, std::string& out) {
  const auto append = [&out](std::string_view bytes) {
    wire::AppendVarint(out, bytes.size());
    out += bytes;
  };
  for (const Datum& value : values) {
    out.push_back(char(value.kind()));
    switch (value.kind()) {
      case Datum::Kind::kNull: out.push_back(0); break;
      case Datum::Kind::kBool: out.push_back(char(value.as_bool())); break;
      case Datum::Kind::kInt: wire::AppendVarint(out, wire::ZigZag(value.as_int())); break;
      case Datum::Kind::kFloat: wire::AppendVarint(out, std::bit_cast<uint64_t>(value.as_float())); break;
      case Datum::Kind::kBytes: append(value.as_bytes()); break;
      case Datum::Kind::kNumeric: append(value.as_packed_numeric()); break;
      case Datum::Kind::kInterval: {
        const Interval interval = value.as_interval();
        append({reinterpret_cast<const char*>(&interval), sizeof interval});
      }
    }
  }
}

Status DecodeDatums(std::string_view bytes, std::vector<Datum>& out) {
  while (!bytes.empty()) {
    const auto kind = Datum::Kind(bytes.front());
    bytes.remove_prefix(1);
    uint64_t number = 0;
    const bool has_payload = kind >= Datum::Kind::kInterval;
    if (kind > Datum::Kind::kNumeric || !wire::ReadVarint(bytes, number) || (has_payload && number > bytes.size()))
      return DataLossError("malformed value");
    const std::string_view payload = bytes.substr(0, has_payload ? number : 0);
    bytes.remove_prefix(payload.size());
    switch (kind) {
      case Datum::Kind::kNull: out.emplace_back(); break;
      case Datum::Kind::kBool: out.push_back(Datum::Bool(number != 0)); break;
      case Datum::Kind::kInt: out.push_back(Datum::Int(wire::UnZigZag(number))); break;
      case Datum::Kind::kFloat: out.push_back(Datum::Float(std::bit_cast<double>(number))); break;
      case Datum::Kind::kBytes: out.push_back(Datum::Bytes(payload)); break;
      case Datum::Kind::kNumeric: out.push_back(Datum::PackedNumeric(payload)); break;
      case Datum::Kind::kInterval: {
        Interval interval;
        if (payload.size() != sizeof interval) return DataLossError("malformed interval");
        std::memcpy(&interval, payload.data(), sizeof interval);
        out.push_back(Datum::OfInterval(interval));
      }
    }
  }
  return OkStatus();
}

Status SpillFile::Add(std::span<const Datum> row) {
  constexpr uint64_t kBlockBytes = uint64_t{48} << 10;
  EncodeDatums(row, pending_);
  const uint64_t bytes = pending_.size() + ++pending_rows_ * (1 + row.size_bytes());
  block_bytes_max_ = std::max(block_bytes_max_, bytes);
  return bytes >= kBlockBytes ? WriteBlock() : OkStatus();
}

StatusOr<std::vector<SpillFile::Block>> SpillFile::Finish() {
  if (pending_rows_ > 0) RETURN_IF_ERROR(WriteBlock());
  return std::exchange(blocks_, {});
}

SpillFile::~SpillFile() {
  workspace_.temp_bytes -= size_;
  if (workspace_.temp_quota != nullptr) workspace_.temp_quota->Add(-int64_t(size_));
}

Status SpillFile::WriteBlock() {
  constexpr uint64_t kBytesPerSpaceCheck = uint64_t{1} << 20;
  const QueryEngineOptions& node = workspace_.engine->options();
  if (const uint64_t limit = workspace_.settings.temp_bytes_max; workspace_.temp_bytes + pending_.size() > limit) {
    return {Code::kResourceExhausted, "53400",
            "temporary file size exceeds temp_file_limit (" + std::to_string(limit >> 10) + "kB)"};
  }
  if (workspace_.temp_quota != nullptr) RETURN_IF_ERROR(workspace_.temp_quota->Check(pending_.size()));
  if (size_ >= next_space_check_) {  // the disk's reserve belongs to the store
    RETURN_IF_ERROR(node.check_disk_space());
    next_space_check_ = size_ + kBytesPerSpaceCheck;
  }
  if (!file_) {
    ASSIGN_OR_RETURN(file_, node.runtime.file_system().CreateTemporary(node.temp_directory));
  }
  RETURN_IF_ERROR(file_->Append(pending_));
  blocks_.push_back({size_, pending_.size(), std::exchange(pending_rows_, 0), Checksum32(pending_)});
  size_ += pending_.size();
  workspace_.temp_bytes += pending_.size();
  if (workspace_.temp_quota != nullptr) workspace_.temp_quota->Add(int64_t(pending_.size()));
  workspace_.engine->CountSpilled(pending_.size());
  if (workspace_.bytes_spilled != nullptr) *workspace_.bytes_spilled += pending_.size();
  pending_.clear();
  return OkStatus();
}

Status SpillFile::Read(const Block& block, std::vector<Datum>& cells) {
  cells.clear();
  RETURN_IF_ERROR(file_->Read(block.offset, block.size, read_));
  if (Checksum32(read_) != block.checksum) return DataLossError("a temporary file is corrupt");
  return DecodeDatums(read_, cells);
}

}  // namespace orrery::sql
