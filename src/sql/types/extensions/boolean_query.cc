#include "sql/types/extensions/boolean_query.h"

#include <algorithm>

namespace orrery::sql {
namespace {

Status BadBooleanQuery() { return {Code::kInvalidArgument, "42601", "syntax error"}; }

// Greater for an operator that binds more tightly.
size_t BindingOf(std::string_view token) { return std::string_view("(|&!").find(token[0]); }

}  // namespace

StatusOr<BooleanQuery> BooleanQuery::Parse(std::string_view text) {
  constexpr size_t kItemsMax = 4096;
  BooleanQuery out;
  std::vector<std::string_view> pending;
  const auto reduce = [&](std::string_view next) {
    for (; !pending.empty() && BindingOf(pending.back()) >= BindingOf(next); pending.pop_back())
      out.postfix_.push_back(pending.back());
  };
  bool wants_operand = true;
  size_t items = 0;
  while (!text.empty()) {
    const std::string_view token = text.substr(0, std::max<size_t>(1, text.find_first_of(" ()|&!")));
    text.remove_prefix(token.size());
    if (token == " ") continue;
    if (token != "(" && token != ")") ++items;
    if (items > kItemsMax || pending.size() > 2 * kItemsMax)
      return Status(Code::kResourceExhausted, "54000", "query is too complex");
    const bool is_binary = token == "&" || token == "|";
    if (wants_operand == (is_binary || token == ")")) return BadBooleanQuery();
    if (!wants_operand) reduce(is_binary ? token : "|");
    wants_operand = BindingOf(token) != std::string_view::npos;
    if (token != ")") (wants_operand ? pending : out.postfix_).push_back(token);
    else if (pending.empty()) return BadBooleanQuery();
    else pending.pop_back();
  }
  reduce("|");
  if (wants_operand || !pending.empty()) return BadBooleanQuery();
  return out;
}

StatusOr<Datum> BooleanQuery::Text(absl::FunctionRef<std::optional<std::string>(std::string_view)> word) const {
  std::vector<std::pair<std::string, char>> operands;  // with their outermost operators
  const auto take = [&](std::string_view enclosed) {
    auto last = std::move(operands.back());
    operands.pop_back();
    return enclosed.find(last.second) == std::string_view::npos ? std::move(last.first) : "( " + last.first + " )";
  };
  for (const std::string_view token : postfix_) {
    std::optional<std::string> text;
    if (token == "!") {
      text = "!" + take("|&!");
    } else if (token == "&" || token == "|") {
      const std::string right = take("|");
      text = take("|") + ' ' + token[0] + ' ' + right;
    } else {
      text = word(token);
    }
    if (!text) return BadBooleanQuery();
    operands.emplace_back(std::move(*text), token[0]);
  }
  return Datum::Bytes(operands[0].first);
}

bool BooleanQuery::Holds(absl::FunctionRef<bool(std::string_view)> has_word) const {
  std::vector<bool> values;
  for (const std::string_view token : postfix_) {
    if (token == "!") {
      values.back().flip();
    } else if (token == "&" || token == "|") {
      const bool right = values.back();
      values.pop_back();
      values.back() = token == "&" ? values.back() && right : values.back() || right;
    } else {
      values.push_back(has_word(token));
    }
  }
  return values[0];
}

}  // namespace orrery::sql
