// Literals of a statement's text that could as well be parameters, so that texts which differ in them alone can share a
// plan: many drivers write values into the text. Taken are the plainest, where no constant says of what type a result
// is: `column = 5` and `body @> '{"a": 1}'` behind WHERE, and the values of INSERT … VALUES and of UPDATE … SET.
// The number in `SET n = n + 5` is taken too. Its type selects the operator, so its parameter must be declared.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/types/oid.h"

namespace orrery::sql {

struct Literal {
  std::string value;
  bool is_number = false;
  Oid type = oid::kInvalid;  // to declare for the parameter; kInvalid: the binder infers it
};
struct TextWithoutLiterals {
  std::string text;  // $1, $2 … in their place
  std::vector<Literal> literals;
};

// nullopt: there are none to be taken, or the text is not as simple as this reads it.
std::optional<TextWithoutLiterals> TakeLiterals(std::string_view text);

}  // namespace orrery::sql
