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
// The row at that place of what was read so; negative: there is none.
void AnswerRow(Connection& connection, ReplyWriter& reply, const Target& target, RowForm form, const Rows& rows,
               int64_t row);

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
  // Whether it went well; else the answer is the error.
  bool AnswerAlone(const runtime::Context& context, size_t i);
  std::string_view KeyAt(size_t i) const;
  void Note(size_t i, Duration took, bool is_ok);

  Connection& connection_;
  const Command* command_ = nullptr;  // of all that wait
  RowForm form_ = RowForm::kValue;
  MonoTime begun_;
  size_t begun_count_ = 0;  // of all that were read together
  std::vector<Target> targets_;
  std::string keys_;  // as they came, for the slow log
  std::vector<size_t> key_ends_;
  std::vector<Parameter> parameters_;
};

}  // namespace orrery::cache
