#include "orrery/runtime/client_hello.h"

#include <algorithm>
#include <cstdint>
#include <string>

namespace orrery::runtime {
namespace {

constexpr uint8_t kHandshakeRecord = 22;
constexpr uint8_t kClientHello = 1;
constexpr size_t kProtocolsExtension = 16;
constexpr size_t kMessageHeaderBytes = 4;
constexpr size_t kHelloRecordsMax = 256;
constexpr size_t kJoinedHelloBytesMax = size_t{64} << 10;

// Takes bytes from the front; what is not there reads as empty.
class Fields {
 public:
  explicit Fields(std::string_view bytes) : bytes_(bytes) {}
  size_t Number(size_t width) {
    size_t number = 0;
    for (const char byte : Bytes(width)) number = number << 8 | uint8_t(byte);
    return number;
  }
  std::string_view Bytes(size_t size) {
    const std::string_view taken = bytes_.substr(0, size);
    bytes_.remove_prefix(taken.size());
    return taken;
  }
  // A length of that many bytes, and what it counts.
  std::string_view Counted(size_t width) {
    const size_t size = Number(width);
    return Bytes(size);
  }
  bool empty() const { return bytes_.empty(); }

 private:
  std::string_view bytes_;
};

struct JoinedHello {
  std::string message;  // as far as it has been received
  size_t needed = 0;    // bytes of the stream
};

// Stops at the end of the first message, at a record of another kind, and at the limits.
JoinedHello JoinRecords(std::string_view received) {
  JoinedHello out;
  for (size_t count = 0; count < kHelloRecordsMax && out.message.size() < kJoinedHelloBytesMax; ++count) {
    Fields record(received.substr(out.needed));
    if (record.Number(1) != kHandshakeRecord && received.size() > out.needed) break;
    out.needed += kTlsHeaderBytes;
    if (received.size() < out.needed) break;
    record.Bytes(2);  // a version that says nothing
    const size_t size = record.Number(2);
    out.needed += size;
    if (received.size() < out.needed) break;
    out.message += record.Bytes(size);
    Fields header(out.message);
    header.Bytes(1);
    if (out.message.size() >= kMessageHeaderBytes + header.Number(3)) break;
  }
  return out;
}

}  // namespace

size_t HelloBytes(std::string_view received) {
  return received.size() < kTlsHeaderBytes ? 0 : JoinRecords(received).needed;
}

bool OffersProtocol(std::string_view hello, std::string_view protocol) {
  const std::string message = JoinRecords(hello).message;
  Fields record(message);
  if (record.Number(1) != kClientHello) return false;
  Fields body(record.Counted(3));
  body.Bytes(2 + 32);  // version, random bytes
  body.Counted(1);     // session
  body.Counted(2);     // ciphers
  body.Counted(1);     // ways of compression
  Fields extensions(body.Counted(2));
  while (!extensions.empty()) {
    const size_t kind = extensions.Number(2);
    const std::string_view value = extensions.Counted(2);
    if (kind != kProtocolsExtension) continue;
    Fields protocols(Fields(value).Counted(2));
    while (!protocols.empty()) {
      if (protocols.Counted(1) == protocol) return true;
    }
  }
  return false;
}

}  // namespace orrery::runtime
