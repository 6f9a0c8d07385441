// Functions and operators of inet and cidr: PostgreSQL documentation, section 9.12.
#include <algorithm>
#include <limits>

#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/network.h"

namespace orrery::sql {
namespace {

using Wide = unsigned __int128;

Status SetAddress(const NetworkAddress& value, Datum* out) {
  *out = value.ToDatum();
  return OkStatus();
}

// Whether network `a` contains `b`, or is it.
bool Encloses(const NetworkAddress& a, const NetworkAddress& b) {
  return a.family == b.family && a.bits <= b.bits && a.CommonBits(b, a.bits) == a.bits;
}

using Relation = bool (*)(const NetworkAddress&, const NetworkAddress&);
template <Relation kHolds>
Status Related(EvalContext&, Args a, Datum* out) {
  *out = Datum::Bool(kHolds(NetworkAddress::Of(a[0]), NetworkAddress::Of(a[1])));
  return OkStatus();
}
template <Relation kHolds>
bool Turned(const NetworkAddress& a, const NetworkAddress& b) {
  return kHolds(b, a);
}
bool EnclosesMore(const NetworkAddress& a, const NetworkAddress& b) { return Encloses(a, b) && a.bits < b.bits; }
bool Overlap(const NetworkAddress& a, const NetworkAddress& b) { return Encloses(a, b) || Encloses(b, a); }
bool HaveSameFamily(const NetworkAddress& a, const NetworkAddress& b) { return a.family == b.family; }

void AddRelations(EvaluatorTable& table) {
  table.Add("network_sup", &Related<&EnclosesMore>);
  table.Add("network_supeq", &Related<&Encloses>);
  table.Add("network_sub", &Related<&Turned<&EnclosesMore>>);
  table.Add("network_subeq", &Related<&Turned<&Encloses>>);
  table.Add("network_overlap", &Related<&Overlap>);
  table.Add("inet_same_family", &Related<&HaveSameFamily>);
}

// The parts of a network as addresses.
template <class F>
Status ByBytes(const Datum& value, int bits, F&& byte, Datum* out) {
  NetworkAddress v = NetworkAddress::Of(value);
  const auto mask = v.Mask();
  for (size_t i = 0; i < v.size(); ++i) v.address[i] = uint8_t(byte(v.address[i], mask[i]));
  v.bits = bits < 0 ? v.bits : v.bits_max();
  return SetAddress(v, out);
}
constexpr int kKeepsBits = -1;
constexpr int kWhole = 0;

void AddParts(EvaluatorTable& table) {
  table.Add("network_broadcast", [](EvalContext&, Args a, Datum* out) -> Status {
    return ByBytes(
        a[0], kKeepsBits, [](int byte, int mask) { return byte | ~mask; }, out);
  });
  table.Add("network_netmask", [](EvalContext&, Args a, Datum* out) -> Status {
    return ByBytes(
        a[0], kWhole, [](int, int mask) { return mask; }, out);
  });
  table.Add("network_hostmask", [](EvalContext&, Args a, Datum* out) -> Status {
    return ByBytes(
        a[0], kWhole, [](int, int mask) { return ~mask; }, out);
  });
  for (const char* symbol : {"network_network", "inet_to_cidr"}) {
    table.Add(symbol, [](EvalContext&, Args a, Datum* out) -> Status {
      const NetworkAddress v = NetworkAddress::Of(a[0]);
      return SetAddress(v.Network(v.bits), out);
    });
  }
  table.Add("network_masklen", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Datum::Int(NetworkAddress::Of(a[0]).bits);
    return OkStatus();
  });
  table.Add("network_family", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Datum::Int(NetworkAddress::Of(a[0]).family == NetworkAddress::Family::kV4 ? 4 : 6);
    return OkStatus();
  });
}

void AddTexts(EvaluatorTable& table) {
  table.Add("network_host", [](EvalContext&, Args a, Datum* out) -> Status {
    std::string text;
    AppendHost(NetworkAddress::Of(a[0]), text);
    return SetText(text, out);
  });
  table.Add("network_show", [](EvalContext&, Args a, Datum* out) -> Status {
    const NetworkAddress v = NetworkAddress::Of(a[0]);
    std::string text;
    AppendHost(v, text);
    return SetText(text + "/" + std::to_string(v.bits), out);
  });
  table.Add("inet_abbrev", [](EvalContext&, Args a, Datum* out) -> Status {
    const NetworkAddress v = NetworkAddress::Of(a[0]);
    std::string text;
    AppendHost(v, text);
    return SetText(v.bits == v.bits_max() ? text : text + "/" + std::to_string(v.bits), out);
  });
  table.Add("cidr_abbrev", [](EvalContext&, Args a, Datum* out) -> Status {
    return SetText(ShortNetwork(NetworkAddress::Of(a[0])), out);
  });
}

template <AddressKind kKind>
Status SetMaskLength(EvalContext&, Args a, Datum* out) {
  NetworkAddress v = NetworkAddress::Of(a[0]);
  const int64_t wanted = a[1].as_int();
  const int64_t bits = wanted == -1 ? v.bits_max() : wanted;
  if (bits < 0 || bits > v.bits_max()) return InvalidParameter("invalid mask length: " + std::to_string(wanted));
  v.bits = int(bits);
  return SetAddress(kKind == AddressKind::kCidr ? v.Network(v.bits) : v, out);
}

Status DifferentSizes(std::string_view verb) {
  return InvalidParameter("cannot " + std::string(verb) + " inet values of different sizes");
}

template <bool kIsAnd>
Status CombineAddresses(EvalContext&, Args a, Datum* out) {
  NetworkAddress x = NetworkAddress::Of(a[0]);
  const NetworkAddress y = NetworkAddress::Of(a[1]);
  if (x.family != y.family) return DifferentSizes(kIsAnd ? "AND" : "OR");
  for (size_t i = 0; i < x.size(); ++i)
    x.address[i] = uint8_t(kIsAnd ? x.address[i] & y.address[i] : x.address[i] | y.address[i]);
  x.bits = std::max(x.bits, y.bits);
  return SetAddress(x, out);
}

Wide NumberOf(const NetworkAddress& value) {
  Wide number = 0;
  for (size_t i = 0; i < value.size(); ++i) number = number << 8 | value.address[i];
  return number;
}

Status ResultOutOfRange() { return Status(Code::kOutOfRange, "22003", "result is out of range"); }

Status MoveAddress(const Datum& value, __int128 distance, Datum* out) {
  NetworkAddress v = NetworkAddress::Of(value);
  const Wide most = v.family == NetworkAddress::Family::kV4 ? Wide(std::numeric_limits<uint32_t>::max()) : ~Wide(0);
  Wide number = NumberOf(v);
  if (distance >= 0 ? Wide(distance) > most - number : Wide(-distance) > number) return ResultOutOfRange();
  number += Wide(distance);
  for (size_t i = v.size(); i-- > 0; number >>= 8) v.address[i] = uint8_t(number);
  return SetAddress(v, out);
}

void AddAddressArithmetic(EvaluatorTable& table) {
  table.Add("inetnot", [](EvalContext&, Args a, Datum* out) -> Status {
    return ByBytes(
        a[0], kKeepsBits, [](int byte, int) { return ~byte; }, out);
  });
  table.Add("inetand", &CombineAddresses<true>);
  table.Add("inetor", &CombineAddresses<false>);
  table.Add("inetpl", [](EvalContext&, Args a, Datum* out) -> Status { return MoveAddress(a[0], a[1].as_int(), out); });
  table.Add("sql_int8pl_inet_2631",
            [](EvalContext&, Args a, Datum* out) -> Status { return MoveAddress(a[1], a[0].as_int(), out); });
  table.Add("inetmi_int8", [](EvalContext&, Args a, Datum* out) -> Status {
    return MoveAddress(a[0], -static_cast<__int128>(a[1].as_int()), out);
  });
  table.Add("inetmi", [](EvalContext&, Args a, Datum* out) -> Status {
    const NetworkAddress x = NetworkAddress::Of(a[0]);
    const NetworkAddress y = NetworkAddress::Of(a[1]);
    if (x.family != y.family) return DifferentSizes("subtract");
    const auto difference = static_cast<__int128>(NumberOf(x) - NumberOf(y));
    if (difference != int64_t(difference)) return ResultOutOfRange();
    *out = Datum::Int(int64_t(difference));
    return OkStatus();
  });
}

}  // namespace

void RegisterNetworkFunctions(EvaluatorTable& table) {
  table.AddComparisons<&CompareAs<oid::kInet>>("network_");
  table.AddLargerSmaller<&CompareAs<oid::kInet>>("network_");
  table.AddCmp<&CompareAs<oid::kInet>>("network_cmp");
  AddRelations(table);
  AddParts(table);
  AddTexts(table);
  AddAddressArithmetic(table);
  table.Add("inet_set_masklen", &SetMaskLength<AddressKind::kInet>);
  table.Add("cidr_set_masklen", &SetMaskLength<AddressKind::kCidr>);
  table.Add("inet_merge", [](EvalContext&, Args a, Datum* out) -> Status {
    const NetworkAddress x = NetworkAddress::Of(a[0]);
    const NetworkAddress y = NetworkAddress::Of(a[1]);
    if (x.family != y.family) return InvalidParameter("cannot merge addresses from different families");
    return SetAddress(x.Network(x.CommonBits(y, std::min(x.bits, y.bits))), out);
  });
}

}  // namespace orrery::sql
