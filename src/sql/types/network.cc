#include "sql/types/network.h"

#include <algorithm>

#include "sql/types/type_forms.h"

namespace orrery::sql {
namespace {

using Family = NetworkAddress::Family;

template <AddressKind kKind>
StatusOr<Datum> ParseNetwork(std::string_view text, const FormatContext&) {
  ASSIGN_OR_RETURN(const NetworkAddress value, ParseAddress(text, kKind));
  return value.ToDatum();
}

// Without the length where it says nothing; cidr always has it.
template <AddressKind kKind>
void AppendNetwork(const Datum& value, std::string& out) {
  const NetworkAddress v = NetworkAddress::Of(value);
  AppendHost(v, out);
  if (kKind == AddressKind::kCidr || v.bits != v.bits_max()) out += "/" + std::to_string(v.bits);
}

template <AddressKind kKind>
StatusOr<Datum> ReceiveNetwork(BinaryReader& in) {
  const std::string type = kKind == AddressKind::kCidr ? "\"cidr\"" : "\"inet\"";
  NetworkAddress out;
  const auto family = in.Take<uint8_t>();
  RETURN_IF_ERROR(in.fault());
  if (family != uint8_t(Family::kV4) && family != uint8_t(Family::kV6))
    return BadBinary("invalid address family in external " + type + " value");
  out.family = Family(family);
  out.bits = in.Take<uint8_t>();
  RETURN_IF_ERROR(in.fault());
  if (out.bits > out.bits_max()) return BadBinary("invalid bits in external " + type + " value");
  in.Take<uint8_t>();  // whether it is a cidr: the type says so
  const auto size = in.Take<uint8_t>();
  RETURN_IF_ERROR(in.fault());
  if (size != out.size()) return BadBinary("invalid length in external " + type + " value");
  const std::string_view bytes = in.TakeBytes(size);
  RETURN_IF_ERROR(in.fault());
  std::copy(bytes.begin(), bytes.end(), out.address.begin());
  if (kKind == AddressKind::kCidr && out.Network(out.bits).address != out.address)
    return BadBinary("invalid external \"cidr\" value").WithDetail("Value has bits set to right of mask.");
  return out.ToDatum();
}

template <AddressKind kKind>
void AppendNetworkBinary(const Datum& value, std::string& out) {
  const std::string_view bytes = value.as_bytes();
  out += bytes.substr(0, 2);
  out += kKind == AddressKind::kCidr ? '\1' : '\0';
  out += char(bytes.size() - 2);
  out += bytes.substr(2);
}

bool IsNetwork(const Datum& value) {
  const std::string_view bytes = value.as_bytes();
  if (bytes.size() < 2) return false;
  const auto family = uint8_t(bytes[0]);
  const size_t size = family == uint8_t(Family::kV4) ? 4 : family == uint8_t(Family::kV6) ? 16 : 0;
  return size != 0 && bytes.size() == size + 2 && uint8_t(bytes[1]) <= size * 8;
}

// IPv4 first; networks before what is in them.
std::strong_ordering CompareNetworks(const Datum& a, const Datum& b) {
  const NetworkAddress x = NetworkAddress::Of(a);
  const NetworkAddress y = NetworkAddress::Of(b);
  if (x.family != y.family) return x.family <=> y.family;
  const int shorter = std::min(x.bits, y.bits);
  const int common = x.CommonBits(y, shorter);
  if (common < shorter) return x.Get(common) <=> y.Get(common);
  if (x.bits != y.bits) return x.bits <=> y.bits;
  return x.address <=> y.address;
}

// A key holds the prefix in pieces of seven bits, the last one shorter: each a byte, its place among all bit strings of
// up to seven bits, where one comes right before those that begin with it. The address follows from the byte on in
// which the prefix ends.
constexpr int kPieceBits = 7;

uint8_t PieceOf(const NetworkAddress& value, int from, int size) {
  int place = 0;
  for (int i = 0; i < size; ++i) place += value.Get(from + i) ? 1 << (kPieceBits - i) : 1;
  return uint8_t(place);
}

// The bits of a piece; returns how many there are.
int ReadPiece(int place, int from, NetworkAddress& out) {
  int size = 0;
  for (; place > 0; ++size) {
    if (size == kPieceBits) return -1;
    const int ones = 1 << (kPieceBits - size);
    const bool bit = place >= ones;
    place -= bit ? ones : 1;
    const int at = from + size;
    if (at >= out.bits_max()) return -1;
    if (bit) out.address[size_t(at) / 8] = uint8_t(out.address[size_t(at) / 8] | 0x80 >> at % 8);
  }
  return size;
}

void AppendNetworkKey(const Datum& value, ordered::Direction direction, std::string& out) {
  const uint8_t mask = direction == ordered::Direction::kDescending ? 0xFF : 0;
  const NetworkAddress v = NetworkAddress::Of(value);
  const auto put = [&](uint8_t byte) { out.push_back(char(byte ^ mask)); };
  put(uint8_t(v.family));
  for (int at = 0;; at += kPieceBits) {
    const int size = std::min(v.bits - at, kPieceBits);
    put(PieceOf(v, at, size));
    if (size < kPieceBits) break;
  }
  for (size_t i = size_t(v.bits) / 8; i < v.size(); ++i) put(v.address[i]);
}

bool ReadNetworkKey(std::string_view& in, ordered::Direction direction, Datum& out) {
  const uint8_t mask = direction == ordered::Direction::kDescending ? 0xFF : 0;
  const auto take = [&](uint8_t& byte) {
    if (in.empty()) return false;
    byte = uint8_t(uint8_t(in[0]) ^ mask);
    in.remove_prefix(1);
    return true;
  };
  uint8_t byte = 0;
  if (!take(byte) || (byte != uint8_t(Family::kV4) && byte != uint8_t(Family::kV6))) return false;
  NetworkAddress v;
  v.family = Family(byte);
  v.bits = 0;
  for (int size = kPieceBits; size == kPieceBits; v.bits += size) {
    if (!take(byte)) return false;
    size = ReadPiece(byte, v.bits, v);
    if (size < 0) return false;
  }
  for (size_t i = size_t(v.bits) / 8; i < v.size(); ++i)
    if (!take(v.address[i])) return false;
  out = v.ToDatum();
  return true;
}

}  // namespace

NetworkAddress NetworkAddress::Of(const Datum& value) {
  const std::string_view bytes = value.as_bytes();
  NetworkAddress out;
  out.family = Family(bytes[0]);
  out.bits = uint8_t(bytes[1]);
  std::copy(bytes.begin() + 2, bytes.end(), out.address.begin());
  return out;
}

Datum NetworkAddress::ToDatum() const {
  std::string packed = {char(family), char(bits)};
  packed.append(address.begin(), address.begin() + ptrdiff_t(size()));
  return Datum::Bytes(packed);
}

int NetworkAddress::CommonBits(const NetworkAddress& other, int most) const {
  int common = 0;
  while (common + 8 <= most && address[size_t(common) / 8] == other.address[size_t(common) / 8]) common += 8;
  while (common < most && Get(common) == other.Get(common)) ++common;
  return common;
}

std::array<uint8_t, NetworkAddress::kBytesMax> NetworkAddress::Mask() const {
  std::array<uint8_t, kBytesMax> mask = {};
  for (int i = 0; i < bits; ++i) mask[size_t(i) / 8] = uint8_t(mask[size_t(i) / 8] | 0x80 >> i % 8);
  return mask;
}

NetworkAddress NetworkAddress::Network(int prefix) const {
  NetworkAddress out = *this;
  out.bits = prefix;
  const auto mask = out.Mask();
  for (size_t i = 0; i < kBytesMax; ++i) out.address[i] = uint8_t(out.address[i] & mask[i]);
  return out;
}

const TypeForms kInetForms = {.parse = &ParseNetwork<AddressKind::kInet>,
                              .append_text = &AppendNetwork<AddressKind::kInet>,
                              .receive = &ReceiveNetwork<AddressKind::kInet>,
                              .append_binary = &AppendNetworkBinary<AddressKind::kInet>,
                              .is_valid = &IsNetwork,
                              .compare = &CompareNetworks,
                              .append_key = &AppendNetworkKey,
                              .read_key = &ReadNetworkKey};
const TypeForms kCidrForms = {.parse = &ParseNetwork<AddressKind::kCidr>,
                              .append_text = &AppendNetwork<AddressKind::kCidr>,
                              .receive = &ReceiveNetwork<AddressKind::kCidr>,
                              .append_binary = &AppendNetworkBinary<AddressKind::kCidr>,
                              .is_valid = &IsNetwork,
                              .compare = &CompareNetworks,
                              .append_key = &AppendNetworkKey,
                              .read_key = &ReadNetworkKey};

}  // namespace orrery::sql
