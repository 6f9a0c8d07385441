// ReplyWriter: appends Redis replies of either protocol version to a buffer. What RESP2 has no form for is written as
// Redis 7 writes it there. Not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/base/status.h"
#include "orrery/sql/exec/memory.h"

namespace orrery::cache {

enum class Protocol : uint8_t { kResp2 = 2, kResp3 = 3 };

class ReplyWriter {
 public:
  // `memory`, if any, is charged for the buffer.
  explicit ReplyWriter(std::string& out, sql::MemoryAccount* memory = nullptr) : out_(out), memory_(memory) {}

  // Runs `write`, and fails with 53200 if there is no memory for its reply, which the caller must then rewind. Other
  // replies are always written: they report changes that cannot be undone.
  template <class Write>
  Status IfItFits(const Write& write) {
    const bool outer = std::exchange(may_refuse_, true);
    Status status = write();
    may_refuse_ = outer;
    return refusal_.ok() ? status : std::exchange(refusal_, OkStatus());
  }
  // Makes IfItFits fail with this error, unless it is OK.
  void Refuse(const Status& error) {
    if (may_refuse_ && refusal_.ok()) refusal_ = error;
  }
  bool is_refused() const { return !refusal_.ok(); }
  // Empties the buffer, and frees it if it is larger than `kept_bytes`.
  void Clear(size_t kept_bytes);

  void SetProtocol(Protocol protocol) { protocol_ = protocol; }
  Protocol protocol() const { return protocol_; }

  void Ok() { out_ += "+OK\r\n"; }
  void Simple(std::string_view text);          // without line breaks
  void Error(std::string_view code_and_text);  // "ERR syntax error"; line breaks become spaces
  void Integer(int64_t value) { AppendHead(':', value); }
  void Bulk(std::string_view bytes);
  void BulkOrNull(const std::optional<std::string_view>& bytes);
  // Writes the name of a pair, whose value the caller writes next.
  ReplyWriter& Named(std::string_view name) {
    Bulk(name);
    return *this;
  }
  void Null();
  void NullArray();
  void Double(double value);
  void Boolean(bool value);
  void Verbatim(std::string_view text, std::string_view format = "txt");  // a format has three letters
  // So many elements follow: of a map, pairs.
  void Array(size_t count) { AppendHead('*', int64_t(count)); }
  void Map(size_t pairs);
  void Set(size_t count) { AppendHead(protocol_ == Protocol::kResp3 ? '~' : '*', int64_t(count)); }
  void Push(size_t count) { AppendHead(protocol_ == Protocol::kResp3 ? '>' : '*', int64_t(count)); }
  void Attribute(size_t pairs) { AppendHead('|', int64_t(pairs)); }  // RESP3 alone has them

  // Replies behind a mark can be taken back while nobody has sent them.
  size_t mark() const { return out_.size(); }
  void Rewind(size_t mark) { out_.resize(mark); }
  // Replies that were written elsewhere.
  void Append(std::string_view replies) {
    if (Reserve(replies.size())) out_ += replies;
  }
  // What was written since the mark becomes the elements of an array: for those whose number shows last.
  void WrapArray(size_t mark, size_t count, char type = '*');
  void InsertBulk(size_t mark, std::string_view bytes);

 private:
  void AppendHead(char type, int64_t value);
  bool Reserve(size_t bytes) { return out_.size() + bytes <= out_.capacity() || Grow(bytes); }
  bool Grow(size_t bytes);

  std::string& out_;
  sql::MemoryAccount* const memory_;
  uint64_t charged_bytes_ = 0;
  bool may_refuse_ = false;
  Status refusal_;
  Protocol protocol_ = Protocol::kResp2;
};

}  // namespace orrery::cache
