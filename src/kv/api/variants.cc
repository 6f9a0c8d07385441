// The variants of requests, responses and errors, and their codecs, compiled once.
#include "orrery/base/out_of_line_impl.h"
#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/errors.h"

namespace orrery::kv {
namespace {

// Whether the encoded request is of this type. A type with a mark precedes the one that has its number and no mark.
template <class Command>
bool IsEncodingOf(const wire::internal::Field& request) {
  if (request.number != Command::kTraits.number) return false;
  if constexpr (requires { Command::kMarkField; }) {
    wire::internal::Field field;
    for (std::string_view rest = request.bytes; wire::internal::NextField(rest, field);) {
      if (field.number == Command::kMarkField) return true;
    }
    return false;
  }
  return true;
}

}  // namespace

void EncodeVariant(wire::internal::Encoder& encoder, uint32_t field, const RequestVariant& request) {
  const auto nested = encoder.out.Begin(wire::internal::Tag(field, wire::internal::kBytes));
  std::visit([&](const auto& one) { wire::internal::Encoder{encoder.out, true}(one.kTraits.number, one); }, request);
  encoder.out.End(nested, true);
}

template <class... Command>
requires std::is_same_v<std::variant<Command...>, RequestVariant>
bool DecodeVariant(wire::internal::FieldSetter& setter, std::variant<Command...>& request) {
  using wire::internal::kBytes;
  std::string_view in = setter.field.bytes;
  wire::internal::Field one;
  if (setter.field.type != kBytes || !NextField(in, one) || !in.empty() || one.type != kBytes) return false;
  bool is_decoded = false;
  const auto decode = [&](auto& command) {
    is_decoded = wire::internal::DecodeInto(one.bytes, command, setter.depth + 1, setter.unknown);
    return true;
  };
  const bool is_known = ((IsEncodingOf<Command>(one) && decode(request.template emplace<Command>())) || ...);
  if (!is_known && setter.unknown != nullptr) *setter.unknown = one.number;
  return is_decoded;
}

}  // namespace orrery::kv

namespace orrery {

template class OutOfLine<kv::RequestVariant>;
template class OutOfLine<kv::ResponseVariant>;
template class OutOfLine<kv::KvErrorVariant>;
template struct wire::internal::OutOfLineCodec<kv::RequestVariant>;
template struct wire::internal::OutOfLineCodec<kv::ResponseVariant>;
template struct wire::internal::OutOfLineCodec<kv::KvErrorVariant>;

}  // namespace orrery
