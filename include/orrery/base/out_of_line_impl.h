// The definitions for out_of_line.h, for the one source file that instantiates a variant. A variant that is sent or
// stored also instantiates its codec there:
//
//   template struct wire::internal::OutOfLineCodec<RequestVariant>;
//
// The codec numbers the alternatives by position, unless that file defines EncodeVariant and DecodeVariant in their
// namespace.
#pragma once

#include <cstdint>

#include "orrery/base/out_of_line.h"
#include "orrery/base/wire.h"

namespace orrery {

// NOLINTBEGIN(modernize-use-equals-default): GCC 12 cannot instantiate a single defaulted member explicitly.
template <class Variant>
OutOfLine<Variant>::OutOfLine() : Variant() {}
template <class Variant>
OutOfLine<Variant>::OutOfLine(const OutOfLine& other) : Variant(static_cast<const Variant&>(other)) {}
template <class Variant>
OutOfLine<Variant>::OutOfLine(OutOfLine&& other) noexcept : Variant(static_cast<Variant&&>(other)) {}
template <class Variant>
OutOfLine<Variant>& OutOfLine<Variant>::operator=(const OutOfLine& other) {
  Variant::operator=(static_cast<const Variant&>(other));
  return *this;
}
template <class Variant>
OutOfLine<Variant>& OutOfLine<Variant>::operator=(OutOfLine&& other) noexcept {
  Variant::operator=(static_cast<Variant&&>(other));
  return *this;
}
template <class Variant>
OutOfLine<Variant>::~OutOfLine() {}
// NOLINTEND(modernize-use-equals-default)

template <class Variant>
void wire::internal::OutOfLineCodec<Variant>::Encode(Encoder& encoder, uint32_t field, const Variant& value) {
  if constexpr (requires { EncodeVariant(encoder, field, value); }) EncodeVariant(encoder, field, value);
  else encoder(field, value);
}
template <class Variant>
bool wire::internal::OutOfLineCodec<Variant>::Decode(FieldSetter& setter, Variant& value) {
  if constexpr (requires { DecodeVariant(setter, value); }) return DecodeVariant(setter, value);
  else return setter.Set(value);
}

}  // namespace orrery
