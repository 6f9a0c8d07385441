// PointReads: GET and HGETALL, which read one row by its key. Requests that have come together and read the same table
// the same way become one read; each is answered in its place. Not thread-safe: part of a connection.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cache/connection.h"

namespace orrery::cache {

// What is read of a row, and how it is answered.
enum class RowForm : uint8_t {
  kValue,        // GET: a string, or a row as JSON
  kValueOrNull,  // the same of MGET, for which something else is nothing
  kHash,         // HGETALL
};

// One row, or none.
StatusOr<const Rows*> ReadRow(Call& call, const Target& target, RowForm form);
// The row at that place of what was read so; negative: there is none. Returns whether the key exists.
bool AnswerRow(Connection& connection, ReplyWriter& reply, const Target& target, RowForm form, const Rows& rows,
               int64_t row);

// Keys that one statement reads: those of one table. Keys with the prefix of the first are not looked up in the
// catalog again, which suffices for requests that had all arrived by then.
class KeyBatch {
 public:
  void Start(Connection& connection, Target target, std::string_view key);
  // False if the key may lead elsewhere, or needs decoding.
  bool TryAdd(std::string_view key);
  // False if it is of another table.
  bool Add(Target& target, std::string_view key);
  void Clear();
  size_t size() const { return keys_.size(); }
  std::string_view key(size_t i) const { return std::string_view(bytes_).substr(keys_[i].begin, keys_[i].size); }
  // Appends a reply for each key. False: they must be read one by one.
  StatusOr<bool> Answer(Call& call, RowForm form);

 private:
  struct Key {
    size_t begin = 0;  // in bytes_
    size_t size = 0;
    size_t target = 0;  // in targets_; 0 also for those of TryAdd
  };
  void Append(std::string_view key, size_t target);

  std::vector<Target> targets_;
  std::optional<size_t> prefix_bytes_;  // of the first key, before its only part; nothing: TryAdd takes none
  std::string bytes_;
  std::vector<Key> keys_;
  std::vector<Parameter> parameters_;
};

class PointReads {
 public:
  explicit PointReads(Connection& connection) : connection_(connection) {}

  // Whether the request may wait for others like it. Those that it cannot be read with have their answers then.
  bool Add(const runtime::Context& context, const Command& command, std::span<const std::string_view> words);
  void Answer(const runtime::Context& context);

 private:
  static constexpr size_t kTogetherMax = 64;

  // False: they have to be read one by one.
  bool AnswerTogether(const runtime::Context& context);
  void AnswerAlone(const runtime::Context& context, std::string_view key);
  void NoteHotKey();

  Connection& connection_;
  const Command* command_ = nullptr;  // of all that wait
  MonoTime begun_;
  KeyBatch batch_;
  uint64_t batch_count_ = 0;
  uint64_t unsampled_reads_ = 0;
  MonoTime sampled_;
};

}  // namespace orrery::cache
