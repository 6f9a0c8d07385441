// CopyLines: which line of a COPY a row came from, so that its errors can say so. Rows of the present run are known by
// their order, those that were encoded before by their keys. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/kv/client/loader.h"
#include "orrery/sql/exec/copy_format.h"

namespace orrery::sql {

class CopyLines {
 public:
  void StartRun() {
    run_.clear();
    texts_.clear();
  }
  // The reader has given the run's next row.
  void Add(const CopyReader& reader) {
    const size_t begin = texts_.size();
    const std::optional<std::string_view> text = reader.line();
    if (text) texts_ += *text;
    run_.push_back({reader.line_number(), begin, texts_.size() - begin, text.has_value()});
  }
  // The first rows of the run, that many, are encoded.
  void EndRun(size_t encoded) {
    for (size_t i = 0; i < std::min(encoded, run_.size()); ++i) numbers_.push_back(run_[i].number);
  }
  // Of a row of the run: `line 2: "…"`.
  std::string Where(size_t row) const {
    if (row >= run_.size()) return {};
    const Line& line = run_[row];
    const std::string where = "line " + std::to_string(line.number);
    if (!line.has_text) return where;
    return where + ": \"" + ShownCopyText(std::string_view(texts_).substr(line.begin, line.size)) + "\"";
  }

  // The rows encoded so far, which are these, go out as a block.
  void StartBlock(const kv::LoadedRows& rows) {
    blocks_.push_back({std::move(numbers_), rows.key_hashes(), rows.key_rows()});
    numbers_.clear();
    if (blocks_.size() > kBlocksKept) blocks_.pop_front();
  }
  // Of the latest block's key with this number.
  std::optional<uint64_t> OfKey(size_t key) const {
    return blocks_.empty() ? std::nullopt : blocks_.back().NumberOf(key);
  }
  // The line of the row that was not inserted as its key was there: the latest block that has the key holds it, as its
  // second row of that key if there are several.
  std::optional<uint64_t> Find(std::string_view key) const {
    const uint32_t hash = kv::LoadedRows::KeyHash(key);
    for (auto block = blocks_.rbegin(); block != blocks_.rend(); ++block) {
      const std::vector<uint32_t>& hashes = block->key_hashes;
      const auto first = std::find(hashes.begin(), hashes.end(), hash);
      if (first == hashes.end()) continue;
      const auto second = std::find(first + 1, hashes.end(), hash);
      return block->NumberOf(size_t((second == hashes.end() ? first : second) - hashes.begin()));
    }
    return std::nullopt;
  }

 private:
  static constexpr size_t kBlocksKept = kv::Loader::kWriters + 1;  // being written, and the latest
  struct Line {
    uint64_t number = 0;
    size_t begin = 0;  // in texts_
    size_t size = 0;
    bool has_text = false;
  };
  struct Block {
    std::vector<uint64_t> numbers;  // one a row
    std::vector<uint32_t> key_hashes;
    std::vector<uint32_t> key_rows;
    std::optional<uint64_t> NumberOf(size_t key) const {
      const size_t row = key < key_rows.size() ? key_rows[key] : key;
      return row < numbers.size() ? std::optional(numbers[row]) : std::nullopt;
    }
  };

  std::vector<Line> run_;
  std::string texts_;
  std::vector<uint64_t> numbers_;  // of encoded rows without a block
  std::deque<Block> blocks_;
};

}  // namespace orrery::sql
