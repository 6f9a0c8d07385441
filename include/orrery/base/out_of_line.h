// OutOfLine<std::variant<…>>: a variant whose copy, move and destruction are compiled once. For a variant with many
// alternatives, these take a second or more in every object file that uses them.
//
// It is used like the variant itself. Exactly one source file includes out_of_line_impl.h and instantiates it:
//
//   template class OutOfLine<RequestVariant>;
#pragma once

#include <type_traits>
#include <utility>
#include <variant>

namespace orrery {

template <class Variant>
class OutOfLine : public Variant {
 public:
  OutOfLine();
  // clang-format off
  template <class Alternative>
    requires(!std::is_base_of_v<Variant, std::remove_cvref_t<Alternative>> &&
             std::is_constructible_v<Variant, Alternative>)
  // NOLINTNEXTLINE(google-explicit-constructor,bugprone-forwarding-reference-overload): converts as std::variant does
  OutOfLine(Alternative&& alternative) : Variant(std::forward<Alternative>(alternative)) {}
  // clang-format on
  OutOfLine(const OutOfLine& other);
  OutOfLine(OutOfLine&& other) noexcept;
  OutOfLine& operator=(const OutOfLine& other);
  OutOfLine& operator=(OutOfLine&& other) noexcept;
  ~OutOfLine();
};

}  // namespace orrery
