#include "sql/parser/conversion_state.h"

#include <algorithm>
#include <utility>

#include "sql/parser/text_tokens.h"

namespace orrery::sql {
namespace {

constexpr std::string_view kSubqueryAlias = "unnamed_subquery";

// Returns the words that begin with kSubqueryAlias, in lower case and sorted. Quotation marks make no difference.
std::vector<std::string> WordsLikeSubqueryAlias(std::string_view text) {
  std::vector<std::string> words;
  while (!text.empty()) {
    const auto size = size_t(std::ranges::find_if_not(text, IsWordCharacter) - text.begin());
    if (EqualsLower(text.substr(0, kSubqueryAlias.size()), kSubqueryAlias)) {
      std::string& word = words.emplace_back(text.substr(0, size));
      std::ranges::transform(word, word.begin(), LowerAscii);
    }
    text.remove_prefix(std::max<size_t>(size, 1));
  }
  std::ranges::sort(words);
  return words;
}

}  // namespace

std::string ConversionState::NewSubqueryAlias() {
  if (aliases_tried_ == 0) written_aliases_ = WordsLikeSubqueryAlias(statement_);
  for (;;) {
    std::string alias(kSubqueryAlias);
    if (aliases_tried_ > 0) alias += "_" + std::to_string(aliases_tried_);
    ++aliases_tried_;
    if (!std::ranges::binary_search(written_aliases_, alias)) return alias;
  }
}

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
