// The fields of PostgreSQL's protocol messages, which replication messages use too.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace orrery::sql::pgwire {

// Takes fields off a message body. After a failed read everything reads as zero and ok() is false.
class FieldReader {
 public:
  explicit FieldReader(std::string_view body) : rest_(body) {}
  uint8_t Byte();
  int16_t Int16();
  int32_t Int32();
  std::string_view String();  // up to its zero byte
  std::string_view Bytes(size_t count);
  bool ok() const { return ok_; }
  bool AtEnd() const { return ok_ && rest_.empty(); }
  size_t rest_bytes() const { return rest_.size(); }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

void AppendInt16(std::string& out, int16_t value);
void AppendInt32(std::string& out, int32_t value);
void AppendString(std::string& out, std::string_view value);  // with its zero byte

}  // namespace orrery::sql::pgwire
