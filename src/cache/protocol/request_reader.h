// RequestReader: a client's bytes, in pieces of any size, become Redis requests: arrays of bulk strings, or a line
// typed by hand. It holds no more than one request and what came behind it. Faults are worded as Redis 7 words them.
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"

namespace orrery::cache {

struct RequestLimits {
  int64_t string_bytes_max = int64_t{64} << 20;  // proto-max-bulk-len
  size_t request_bytes_max = size_t{256} << 20;  // client-query-buffer-limit
  size_t line_bytes_max = size_t{64} << 10;      // of a typed line, or a length
};

class RequestReader {
 public:
  explicit RequestReader(const RequestLimits& limits = {}) : limits_(limits) {}

  // From now on only short requests are taken, until that is lifted: who speaks is not known yet.
  void SetKnown(bool is_known) { is_known_ = is_known; }
  void Append(std::string_view bytes);
  // The words of the next request, never empty; nothing: more bytes are needed. Valid until the next call of any
  // method. An error is the end of the conversation.
  StatusOr<std::optional<std::span<const std::string_view>>> Next();
  // The client is silent: gives back memory beyond `kept_bytes`.
  void Shrink(size_t kept_bytes);
  size_t buffered_bytes() const { return buffer_.size() - consumed_; }
  // What the request being read will occupy while it runs: commands keep some state for each word.
  size_t needed_bytes() const { return buffered_bytes() + places_.size() * kWordBytes; }
  size_t capacity_bytes() const { return buffer_.capacity(); }
  // All that has come and was not used, for TLS.
  std::string TakeRest();
  bool BeginsWithTls() const;

 private:
  static constexpr size_t kWordBytes = 160;
  enum class Got : uint8_t { kNothing, kSomething, kRequest };
  bool ReadShortRequest();
  StatusOr<Got> ReadLine();
  StatusOr<Got> ReadCount();
  StatusOr<Got> ReadWord();
  StatusOr<std::optional<std::string_view>> Line(std::string_view too_long);
  void Finish();

  const RequestLimits limits_;
  bool is_known_ = true;
  std::string buffer_;
  size_t consumed_ = 0;  // of buffer_: requests that are done
  size_t position_ = 0;  // what is read next
  int64_t words_left_ = 0;
  int64_t length_ = -1;                            // of the word that begins at position_; negative: not read yet
  std::vector<std::pair<size_t, size_t>> places_;  // of the words in buffer_, from consumed_ on
  std::vector<std::string> typed_;                 // words of a line, without their quotes
  std::vector<std::string_view> words_;
};

// The words of a line, as redis-cli and Redis take it apart: quotes, \n, \x0a. Nothing: a quote is not closed.
std::optional<std::vector<std::string>> SplitLine(std::string_view line);

// A whole number exactly as Redis writes one: "0", "-7"; nothing for "+1", "01", " 1" or what 64 bits do not hold.
std::optional<int64_t> ParseInteger(std::string_view text);
// Of SCAN: as strtoul reads it, so nothing at all is 0 and −1 the highest.
std::optional<uint64_t> ParseCursor(std::string_view text);

}  // namespace orrery::cache
