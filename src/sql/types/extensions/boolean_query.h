// Words joined by !, & and |, as in the types ltxtquery and query_int. It refers to the parsed text. Immutable.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {

class BooleanQuery {
 public:
  // 42601 for bad syntax, 54000 if it is too long.
  static StatusOr<BooleanQuery> Parse(std::string_view text);

  // As PostgreSQL prints it. `word` returns the standard form of a word, or nullopt if it is invalid.
  StatusOr<Datum> Text(absl::FunctionRef<std::optional<std::string>(std::string_view)> word) const;
  bool Holds(absl::FunctionRef<bool(std::string_view)> has_word) const;

 private:
  std::vector<std::string_view> postfix_;
};

// The forms of a type whose values are their own standard text. The binary form is a version byte and that text.
template <StatusOr<Datum> (*kParse)(std::string_view)>
constexpr TypeForms FormsOfStandardText(bool is_ordered) {
  return {
      .parse = [](std::string_view text, const FormatContext&) { return kParse(text); },
      .append_text = [](const Datum& value, std::string& out) { out += value.as_bytes(); },
      .receive = [](BinaryReader& in) -> StatusOr<Datum> {
        if (in.Take<uint8_t>() != 1) return BadBinary();
        const std::string_view text = in.TakeAll();
        RETURN_IF_ERROR(CheckText(text));
        return kParse(text);
      },
      .append_binary = [](const Datum& value, std::string& out) { out.append(1, '\1').append(value.as_bytes()); },
      .is_valid = [](const Datum&) { return true; },
      .is_ordered = is_ordered,
  };
}

}  // namespace orrery::sql
