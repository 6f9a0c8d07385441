#include "orrery/runtime/client_hello.h"

#include <algorithm>
#include <cstdint>

namespace orrery::runtime {
namespace {

constexpr uint8_t kHandshakeRecord = 22;
constexpr uint8_t kClientHello = 1;
constexpr size_t kProtocolsExtension = 16;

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

}  // namespace

size_t HelloBytes(std::string_view header) {
  Fields fields(header);
  if (header.size() < kTlsHeaderBytes || fields.Number(1) != kHandshakeRecord) return 0;
  fields.Bytes(2);  // a version that says nothing
  return kTlsHeaderBytes + fields.Number(2);
}

bool OffersProtocol(std::string_view hello, std::string_view protocol) {
  if (HelloBytes(hello) == 0) return false;
  Fields record(hello.substr(kTlsHeaderBytes));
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
