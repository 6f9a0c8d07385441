// Wire: the one way structures become bytes for disk and for peers.
//
// A structure lists its fields once, `template <class V> void Visit(V& v) { v(1, a); v(2, b); }`, and gets
// Encode and Decode from it. The bytes are those of Protocol Buffers (protobuf.dev, "Encoding"): varints,
// length-delimited fields, zigzag for signed integers, so any protobuf tool can look into them. A field
// number is never reused for another meaning; unknown fields are skipped and absent ones keep their
// defaults, so versions one apart understand each other. Encoding is deterministic.
//
// Field types: bool, integers, enums, StrongId, double, std::string, SharedBytes, std::optional<T>, std::vector<T>
// (repeated), std::variant of structures (field number + alternative index), and structures with Visit.
#pragma once

#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/out_of_line.h"
#include "orrery/base/shared_bytes.h"
#include "orrery/base/status.h"

namespace orrery::wire {

void AppendVarint(std::string& out, uint64_t value);
// Reads a varint from the front of `in` and advances it; false if truncated or over 10 bytes.
bool ReadVarint(std::string_view& in, uint64_t& value);
constexpr uint64_t ZigZag(int64_t v) { return (uint64_t(v) << 1) ^ uint64_t(v >> 63); }
constexpr int64_t UnZigZag(uint64_t v) { return int64_t(v >> 1) ^ -int64_t(v & 1); }

// Nested structures deeper than this are refused when decoding: bytes of a peer must not overflow a stack.
inline constexpr int kDepthMax = 64;

namespace internal {
enum WireType : uint32_t { kVarint = 0, kFixed64 = 1, kBytes = 2, kFixed32 = 5 };

template <class T> struct IsVector : std::false_type {};
template <class T> struct IsVector<std::vector<T>> : std::true_type {};
template <class T> struct IsOptional : std::false_type {};
template <class T> struct IsOptional<std::optional<T>> : std::true_type {};
template <class T> struct IsVariant : std::false_type {};
template <class... T> struct IsVariant<std::variant<T...>> : std::true_type {};
template <class T> struct IsOutOfLine : std::false_type {};
template <class T> struct IsOutOfLine<OutOfLine<T>> : std::true_type {};
template <class T> struct IsStrongId : std::false_type {};
template <class T> struct IsStrongId<StrongId<T>> : std::true_type {};

template <class T>
inline constexpr bool kIsString = std::is_same_v<T, std::string> || std::is_same_v<T, SharedBytes>;

constexpr uint64_t Tag(uint32_t field, WireType type) { return uint64_t(field) << 3 | type; }

// Appends fields to a string. Most are a few bytes, which cost less to gather here than to append one by one.
class Writer {
 public:
  explicit Writer(std::string& out) : out_(out) {}

  void Number(uint64_t tag, uint64_t value);
  void Fixed64(uint64_t tag, uint64_t bits);
  void Bytes(uint64_t tag, std::string_view bytes);

  // A message within a message: its bytes are written where they stay, behind one byte for their number, which nearly
  // always fits in there.
  struct Nested {
    size_t start;  // of its tag
    size_t body;
  };
  Nested Begin(uint64_t tag);
  // An empty one is left out, unless it is to be kept.
  void End(Nested nested, bool keep_empty);

  // The string has all that was written only after this.
  void Flush();

 private:
  static constexpr size_t kGatheredMax = 512;

  size_t size() const { return out_.size() + gathered_bytes_; }

  std::string& out_;
  size_t gathered_bytes_ = 0;
  char gathered_[kGatheredMax];
};

struct Encoder;
struct FieldSetter;
// Defined in out_of_line_impl.h.
template <class Variant>
struct OutOfLineCodec {
  static void Encode(Encoder& encoder, uint32_t field, const Variant& value);
  static bool Decode(FieldSetter& setter, Variant& value);
};
template <class Variant>
OutOfLineCodec<Variant> CodecOf(const OutOfLine<Variant>&);

struct Encoder {
  Writer& out;
  bool keep_default = false;  // elements of vectors, optionals and variants are written even when zero

  template <class T>
  void operator()(uint32_t field, const T& value) {
    if constexpr (IsVector<T>::value) {
      for (const auto& element : value) Encoder{out, true}(field, element);
    } else if constexpr (IsOptional<T>::value) {
      if (value) Encoder{out, true}(field, *value);
    } else if constexpr (std::is_same_v<T, double>) {
      uint64_t bits;
      std::memcpy(&bits, &value, 8);
      if (bits == 0 && !keep_default) return;
      out.Fixed64(Tag(field, kFixed64), bits);
    } else if constexpr (std::is_integral_v<T> || std::is_enum_v<T> || IsStrongId<T>::value) {
      const uint64_t raw = Raw(value);
      if (raw == 0 && !keep_default) return;
      out.Number(Tag(field, kVarint), raw);
    } else if constexpr (kIsString<T>) {
      if (value.empty() && !keep_default) return;
      out.Bytes(Tag(field, kBytes), value);
    } else if constexpr (IsOutOfLine<T>::value) {
      decltype(CodecOf(value))::Encode(*this, field, value);
    } else if constexpr (IsVariant<T>::value) {
      const Writer::Nested nested = out.Begin(Tag(field, kBytes));
      std::visit([&](const auto& v) { Encoder{out, true}(uint32_t(value.index() + 1), v); }, value);
      out.End(nested, true);
    } else {
      const Writer::Nested nested = out.Begin(Tag(field, kBytes));
      Encoder inner{out};
      const_cast<T&>(value).Visit(inner);
      out.End(nested, keep_default);
    }
  }

 private:
  template <class T>
  static uint64_t Raw(const T& value) {
    if constexpr (IsStrongId<T>::value) return value.value();
    else if constexpr (std::is_enum_v<T>) return uint64_t(value);
    else if constexpr (std::is_signed_v<T>) return ZigZag(value);
    else return uint64_t(value);
  }
};

struct Field {
  uint32_t number;
  WireType type;
  uint64_t varint;         // kVarint, kFixed64
  std::string_view bytes;  // kBytes
};
// Splits the next field off `in`. False on malformed input.
bool NextField(std::string_view& in, Field& field);
// How many fields in a row at the front of `in` have this number.
size_t CountRepeated(std::string_view in, uint32_t number);

// `unknown`: null, or decoding ends at a field that the structure does not have, and its number is put there.
template <class T>
bool DecodeInto(std::string_view in, T& out, int depth, uint32_t* unknown);

struct FieldSetter {
  const Field& field;
  const std::string_view& behind;  // the fields that follow it
  int depth;
  uint32_t* unknown;
  bool ok = true;
  bool known = false;

  template <class T>
  void operator()(uint32_t number, T& value) {
    if (number != field.number || !ok) return;
    known = true;
    ok = Set(value);
  }
  template <class T>
  bool Set(T& value) {
    if constexpr (IsVector<T>::value) {
      if (value.empty()) value.reserve(1 + CountRepeated(behind, field.number));
      return Set(value.emplace_back());
    } else if constexpr (std::is_same_v<T, std::vector<bool>>) {
      static_assert(!sizeof(T), "use std::vector<uint8_t>");
    } else if constexpr (IsOptional<T>::value) {
      return Set(value.emplace());
    } else if constexpr (std::is_same_v<T, double>) {
      if (field.type != kFixed64) return false;
      std::memcpy(&value, &field.varint, 8);
      return true;
    } else if constexpr (std::is_integral_v<T> || std::is_enum_v<T> || IsStrongId<T>::value) {
      if (field.type != kVarint) return false;
      if constexpr (IsStrongId<T>::value) value = T(field.varint);
      else if constexpr (std::is_enum_v<T>) value = T(field.varint);
      else if constexpr (std::is_signed_v<T>) value = T(UnZigZag(field.varint));
      else value = T(field.varint);
      return true;
    } else if constexpr (kIsString<T>) {
      if (field.type != kBytes) return false;
      value = std::string(field.bytes);
      return true;
    } else if constexpr (IsOutOfLine<T>::value) {
      return decltype(CodecOf(value))::Decode(*this, value);
    } else if constexpr (IsVariant<T>::value) {
      if (field.type != kBytes || depth >= kDepthMax) return false;
      std::string_view in = field.bytes;
      Field alternative;
      if (!NextField(in, alternative) || !in.empty() || alternative.type != kBytes) return false;
      return SetAlternative<0>(value, alternative);
    } else {
      return field.type == kBytes && depth < kDepthMax && DecodeInto(field.bytes, value, depth + 1, unknown);
    }
  }

 private:
  template <size_t I, class T>
  bool SetAlternative(T& value, const Field& alternative) {
    if constexpr (I < std::variant_size_v<T>) {
      if (alternative.number != I + 1) return SetAlternative<I + 1>(value, alternative);
      return DecodeInto(alternative.bytes, value.template emplace<I>(), depth + 1, unknown);
    } else {
      if (unknown) *unknown = alternative.number;
      return false;  // an alternative of a later version: the message cannot be understood
    }
  }
};

template <class T>
bool DecodeInto(std::string_view in, T& out, int depth, uint32_t* unknown) {
  Field field;
  while (!in.empty()) {
    if (!NextField(in, field)) return false;
    FieldSetter setter{field, in, depth, unknown};
    out.Visit(setter);
    if (!setter.ok) return false;
    if (unknown && !setter.known) {
      *unknown = field.number;
      return false;
    }
  }
  return true;
}
}  // namespace internal

// Appends the encoding of `value` to `out`.
template <class T>
void EncodeTo(const T& value, std::string& out) {
  internal::Writer writer(out);
  internal::Encoder encoder{writer};
  const_cast<T&>(value).Visit(encoder);  // an Encoder only reads
  writer.Flush();
}
template <class T>
std::string Encode(const T& value) {
  std::string out;
  EncodeTo(value, out);
  return out;
}
// Decodes into a fresh `out`; on malformed bytes DataLoss, and `out` is unspecified.
template <class T>
[[nodiscard]] Status Decode(std::string_view in, T& out) {
  out = T();
  if (!internal::DecodeInto(in, out, 0, nullptr)) return DataLossError("malformed message");
  return OkStatus();
}
// The same for what must be understood in full: a field that the structure, or one within it, does not have is
// Unimplemented.
template <class T>
[[nodiscard]] Status DecodeStrict(std::string_view in, T& out) {
  out = T();
  uint32_t unknown = 0;
  if (internal::DecodeInto(in, out, 0, &unknown)) return OkStatus();
  if (unknown == 0) return DataLossError("malformed message");
  return Status(Code::kUnimplemented, "field " + std::to_string(unknown) + " is not known");
}

}  // namespace orrery::wire
