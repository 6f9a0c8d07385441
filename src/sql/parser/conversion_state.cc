#include "sql/parser/conversion_state.h"

#include <utility>

namespace orrery::sql {

std::nullptr_t ConversionState::Fail(Status status) {
  if (status_.ok()) status_ = std::move(status);
  return nullptr;
}

bool ConversionState::TooDeep() {
  if (depth_ <= limits_.depth_max && expression_depth_ <= kExpressionDepthMax) return false;
  Fail(Status(Code::kResourceExhausted, "54001", "stack depth limit exceeded")
           .WithHint("Nest expressions and subqueries less deeply."));
  return true;
}

std::nullptr_t ConversionState::Unsupported(std::string_view construct, int location) {
  return Fail(UnsupportedError(construct).WithPosition(CharacterPosition(query_, location)));
}

std::nullptr_t ConversionState::SyntaxError(std::string_view message, int location) {
  return Fail(Status(Code::kInvalidArgument, "42601", message).WithPosition(CharacterPosition(query_, location)));
}

}  // namespace orrery::sql
