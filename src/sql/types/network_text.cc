// Text forms of network addresses. What is taken for an address, and what it then means, is what PostgreSQL's library
// from BIND does: cidr fills in what is left out by the classes that networks once had, inet wants the length then.
#include <algorithm>
#include <charconv>
#include <optional>

#include "sql/types/errors.h"
#include "sql/types/network.h"
#include "sql/types/text/string_helpers.h"

namespace orrery::sql {
namespace {

int HexValueOf(char c) {
  if (IsDigit(c)) return c - '0';
  c = AsciiLower(c);
  return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

// Takes characters one after another; behind the end there are zeros.
class AddressReader {
 public:
  explicit AddressReader(std::string_view text) : rest_(text) {}
  char Peek() const { return rest_.empty() ? '\0' : rest_[0]; }
  char Peek(size_t ahead) const { return ahead < rest_.size() ? rest_[ahead] : '\0'; }
  void Skip(size_t count = 1) { rest_.remove_prefix(std::min(count, rest_.size())); }
  bool TakeIf(char c) {
    if (Peek() != c) return false;
    Skip();
    return true;
  }
  bool empty() const { return rest_.empty(); }
  std::string_view rest() const { return rest_; }
  // Digits up to `most`; nullopt if there are none or the number is larger.
  std::optional<int> Number(int most) {
    int value = 0;
    if (!IsDigit(Peek())) return std::nullopt;
    for (; IsDigit(Peek()); Skip()) {
      value = value * 10 + (Peek() - '0');
      if (value > most) return std::nullopt;
    }
    return value;
  }

 private:
  std::string_view rest_;
};

// IPv4: `count` bytes were written.
struct Octets {
  std::array<uint8_t, 4> bytes = {};
  size_t count = 0;
  bool Add(int value) {
    if (count == bytes.size()) return false;
    bytes[count++] = uint8_t(value);
    return true;
  }
};

bool ReadHexOctets(AddressReader& in, Octets& out) {
  in.Skip(2);
  while (HexValueOf(in.Peek()) >= 0) {
    int value = HexValueOf(in.Peek()) << 4;
    in.Skip();
    if (HexValueOf(in.Peek()) >= 0) {
      value |= HexValueOf(in.Peek());
      in.Skip();
    }
    if (!out.Add(value)) return false;
  }
  return true;
}

// A dot may end the address of an inet.
bool ReadDecimalOctets(AddressReader& in, AddressKind kind, Octets& out) {
  while (true) {
    if (kind == AddressKind::kInet && !IsDigit(in.Peek())) return true;
    const auto value = in.Number(255);
    if (!value || !out.Add(*value)) return false;
    if (!in.TakeIf('.')) return true;
  }
}

int PrefixOfClass(const Octets& address) {
  const int first = address.bytes[0];
  int bits = first >= 240 ? 32 : first >= 224 ? 8 : first >= 192 ? 24 : first >= 128 ? 16 : 8;
  bits = std::max(bits, int(address.count) * 8);
  return bits == 8 && first == 224 ? 4 : bits;
}

bool ReadV4(std::string_view text, AddressKind kind, NetworkAddress& out) {
  AddressReader in(text);
  Octets octets;
  const bool is_hex =
      kind == AddressKind::kCidr && in.Peek() == '0' && AsciiLower(in.Peek(1)) == 'x' && HexValueOf(in.Peek(2)) >= 0;
  if (!(is_hex ? ReadHexOctets(in, octets) : ReadDecimalOctets(in, kind, octets))) return false;
  std::optional<int> bits;
  if (octets.count == 0) return false;
  if (in.TakeIf('/')) {
    bits = in.Number(32);
    if (!bits) return false;
  }
  if (!in.empty()) return false;
  if (kind == AddressKind::kInet) {
    if (!bits && octets.count < 4) return false;
    if (size_t(bits.value_or(32)) / 8 > octets.count) return false;
  }
  out.family = NetworkAddress::Family::kV4;
  out.bits = bits ? *bits : kind == AddressKind::kInet ? 32 : PrefixOfClass(octets);
  std::copy(octets.bytes.begin(), octets.bytes.end(), out.address.begin());
  return true;
}

// A length up to 128 without leading zeros, which ends the text.
std::optional<int> ReadPrefix(AddressReader& in) {
  if (in.Peek() == '0' && IsDigit(in.Peek(1))) return std::nullopt;
  const auto bits = in.Number(128);
  return in.empty() ? bits : std::nullopt;
}

// The IPv4 address at the end of an IPv6 one. What is left out at its end is zero.
bool ReadEmbedded(AddressReader& in, std::array<uint8_t, 4>& out) {
  out = {};
  for (size_t i = 0; i < out.size(); ++i) {
    if (i > 0 && !in.TakeIf('.')) return true;
    if (in.Peek() == '0' && IsDigit(in.Peek(1))) return false;
    const auto value = in.Number(255);
    if (!value) return false;
    out[i] = uint8_t(*value);
  }
  return true;
}

bool HoldsDot(std::string_view part) {
  return part.substr(0, std::min(part.find_first_of(":/"), part.size())).find('.') != std::string_view::npos;
}

// Groups of up to four digits; `::` once for zeros.
bool ReadV6(std::string_view text, NetworkAddress& out) {
  AddressReader in(text);
  std::array<uint8_t, 16> bytes = {};
  size_t count = 0;
  std::optional<size_t> gap;
  if (in.Peek() == ':' && in.Peek(1) != ':') return false;
  while (!in.empty() && in.Peek() != '/') {
    if (in.Peek() == ':') {  // the second of two, or the first two
      in.Skip(count == 0 && !gap ? 2 : 1);
      if (gap) return false;
      gap = count;
      continue;
    }
    if (HoldsDot(in.rest())) {
      std::array<uint8_t, 4> last;
      if (count > 12 || !ReadEmbedded(in, last)) return false;
      std::copy(last.begin(), last.end(), bytes.begin() + ptrdiff_t(count));
      count += 4;
      break;
    }
    int value = 0;
    int digits = 0;
    for (; HexValueOf(in.Peek()) >= 0; in.Skip(), ++digits) value = value << 4 | HexValueOf(in.Peek());
    if (digits == 0 || digits > 4 || count == bytes.size()) return false;
    bytes[count++] = uint8_t(value >> 8);
    bytes[count++] = uint8_t(value);
    if (in.TakeIf(':') ? in.empty() : !in.empty() && in.Peek() != '/') return false;
  }
  out.bits = 128;
  if (in.TakeIf('/')) {
    const auto bits = ReadPrefix(in);
    if (!bits) return false;
    out.bits = *bits;
  }
  if (!in.empty() || (gap ? count == bytes.size() : count != bytes.size())) return false;
  if (gap) std::rotate(bytes.begin() + ptrdiff_t(*gap), bytes.begin() + ptrdiff_t(count), bytes.end());
  out.family = NetworkAddress::Family::kV6;
  out.address = bytes;
  return true;
}

struct ZeroRun {
  size_t start = 0;
  size_t length = 0;
  bool Has(size_t at) const { return at >= start && at < start + length; }
};

using Groups = std::array<unsigned, 8>;

Groups GroupsOf(const NetworkAddress& value) {
  Groups groups = {};
  for (size_t i = 0; i < groups.size(); ++i) groups[i] = unsigned(value.address[i * 2]) << 8 | value.address[i * 2 + 1];
  return groups;
}

ZeroRun LongestZeros(const Groups& groups, size_t count) {
  ZeroRun best;
  for (size_t i = 0; i < count; ++i) {
    size_t end = i;
    while (end < count && groups[end] == 0) ++end;
    if (end - i > best.length) best = {i, end - i};
    i = std::max(i, end);
  }
  return best;
}

void AppendHexGroup(unsigned group, std::string& out) {
  char text[8];
  out.append(text, std::to_chars(text, text + sizeof text, group, 16).ptr);
}

void AppendOctets(const uint8_t* bytes, size_t count, std::string& out) {
  for (size_t i = 0; i < count; ++i) out += (i > 0 ? "." : "") + std::to_string(bytes[i]);
}

void AppendV6(const NetworkAddress& value, std::string& out) {
  const Groups groups = GroupsOf(value);
  ZeroRun zeros = LongestZeros(groups, groups.size());
  if (zeros.length < 2) zeros.length = 0;
  const bool is_embedded = zeros.start == 0 && (zeros.length == 6 || (zeros.length == 5 && groups[5] == 0xFFFF));
  for (size_t i = 0; i < groups.size(); ++i) {
    if (zeros.Has(i)) {
      if (i == zeros.start) out += ':';
      continue;
    }
    if (i > 0) out += ':';
    if (i == 6 && is_embedded) return AppendOctets(&value.address[12], 4, out);
    AppendHexGroup(groups[i], out);
  }
  if (zeros.Has(groups.size() - 1)) out += ':';
}

std::string ShortV4(const NetworkAddress& value) {
  std::string out;
  AppendOctets(value.address.data(), size_t(value.bits + 7) / 8, out);
  return value.bits == 0 ? "0" : out;
}

// As many groups as the prefix needs.
std::string ShortV6(const NetworkAddress& value) {
  if (value.bits == 0) return "::";
  const Groups groups = GroupsOf(value);
  const size_t count = std::max<size_t>(size_t(value.bits + 15) / 16, 2);
  const ZeroRun zeros = LongestZeros(groups, count);
  const bool is_embedded = zeros.length != count && zeros.start == 0 &&
                           (zeros.length == 6 || (zeros.length == 5 && groups[5] == 0xFFFF) ||
                            (zeros.length == 7 && value.address[14] != 0 && value.address[15] != 1));
  std::string out;
  for (size_t i = 0; i < count; ++i) {
    if (zeros.Has(i)) {
      if (i == zeros.start) out += ':';
      if (i + 1 == count) out += ':';
    } else if (is_embedded && i > 5) {
      out += i == 6 ? ':' : '.';
      AppendOctets(&value.address[i * 2], i != 7 || value.bits > 120 ? 2 : 1, out);
    } else {
      if (!out.empty()) out += ':';
      AppendHexGroup(groups[i], out);
    }
  }
  return out;
}

}  // namespace

StatusOr<NetworkAddress> ParseAddress(std::string_view text, AddressKind kind) {
  NetworkAddress out;
  const bool is_v6 = text.find(':') != std::string_view::npos;
  if (!(is_v6 ? ReadV6(text, out) : ReadV4(text, kind, out)))
    return BadSyntax(kind == AddressKind::kCidr ? "cidr" : "inet", text);
  if (kind == AddressKind::kCidr && out.Network(out.bits).address != out.address) {
    return Status(Code::kInvalidArgument, "22P02", "invalid cidr value: \"" + std::string(text) + "\"")
        .WithDetail("Value has bits set to right of mask.");
  }
  return out;
}

void AppendHost(const NetworkAddress& value, std::string& out) {
  if (value.family == NetworkAddress::Family::kV6) return AppendV6(value, out);
  AppendOctets(value.address.data(), 4, out);
}

std::string ShortNetwork(const NetworkAddress& value) {
  const NetworkAddress network = value.Network(value.bits);
  const bool is_v4 = value.family == NetworkAddress::Family::kV4;
  return (is_v4 ? ShortV4(network) : ShortV6(network)) + "/" + std::to_string(value.bits);
}

}  // namespace orrery::sql
