// The text form of ranges and multiranges: [1,5), empty, {[1,3),[7,9)}. Each step of the reader is one of PostgreSQL's,
// so that its errors are the same.
#include "sql/types/containers/range_text.h"

#include <optional>

#include "orrery/sql/types/text_io.h"
#include "sql/types/text/string_helpers.h"

namespace orrery::sql {
namespace {

constexpr std::string_view kEmptyWord = "empty";

bool BeginsWithEmpty(std::string_view text) {
  if (text.size() < kEmptyWord.size()) return false;
  for (size_t i = 0; i < kEmptyWord.size(); ++i)
    if (AsciiLower(text[i]) != kEmptyWord[i]) return false;
  return true;
}

class Reader {
 public:
  Reader(std::string_view kind, std::string_view text) : kind_(kind), text_(text), rest_(text) {}

  Status Malformed(std::string_view detail) const {
    return Status(Code::kInvalidArgument, "22P02",
                  "malformed " + std::string(kind_) + " literal: \"" + std::string(text_) + "\"")
        .WithDetail(std::string(detail));
  }
  char Peek() const { return rest_.empty() ? '\0' : rest_[0]; }
  char Take() {
    const char c = Peek();
    if (!rest_.empty()) rest_.remove_prefix(1);
    return c;
  }
  bool TakeIf(char c) {
    if (Peek() != c || rest_.empty()) return false;
    rest_.remove_prefix(1);
    return true;
  }
  void SkipBlanks() {
    while (IsSpace(Peek())) rest_.remove_prefix(1);
  }
  void Skip(size_t count) { rest_.remove_prefix(count); }
  std::string_view rest() const { return rest_; }

 private:
  const std::string_view kind_, text_;
  std::string_view rest_;
};

// The text of a bound; nullopt if there is none on that side.
StatusOr<std::optional<std::string>> TakeBoundText(Reader& in) {
  const auto ends = [&] { return in.Peek() == ',' || in.Peek() == ')' || in.Peek() == ']'; };
  if (ends()) return std::optional<std::string>();
  std::string out;
  bool quoted = false;
  while (quoted || !ends()) {
    if (in.rest().empty()) return in.Malformed("Unexpected end of input.");
    const char c = in.Take();
    if (c == '\\') {
      if (in.rest().empty()) return in.Malformed("Unexpected end of input.");
      out += in.Take();
    } else if (c != '"') {
      out += c;
    } else if (quoted && in.TakeIf('"')) {
      out += '"';
    } else {
      quoted = !quoted;
    }
  }
  return std::optional(std::move(out));
}

Status ParseBound(const RangeType& type, const std::optional<std::string>& text, const FormatContext& context,
                  RangeBound& bound) {
  if (!text) return OkStatus();
  ASSIGN_OR_RETURN(bound.value, ParseText({type.element, -1}, *text, context));
  return OkStatus();
}

void AppendBoundText(const RangeType& type, const Datum& value, const FormatContext& context, std::string& out) {
  if (value.is_null()) return;
  const std::string text = FormatText(type.element, value, context);
  const bool quotes = text.empty() || text.find_first_of("\"\\()[], \t\n\v\f\r") != std::string::npos;
  if (quotes) out += '"';
  for (const char c : text) {
    if (c == '"' || c == '\\') out += c;
    out += c;
  }
  if (quotes) out += '"';
}

void AppendOneRange(const RangeType& type, const Range& range, const FormatContext& context, std::string& out) {
  out += range.lower.inclusive ? '[' : '(';
  AppendBoundText(type, range.lower.value, context, out);
  out += ',';
  AppendBoundText(type, range.upper.value, context, out);
  out += range.upper.inclusive ? ']' : ')';
}

// The length of the range that the text begins with, its closing bracket included; 0 if there is none.
size_t LengthOfRange(std::string_view text) {
  bool quoted = false;
  for (size_t i = 1; i < text.size(); ++i) {
    if (text[i] == '\\') ++i;
    else if (text[i] == '"') quoted = !quoted;
    else if (!quoted && (text[i] == ']' || text[i] == ')')) return i + 1;
  }
  return 0;
}

}  // namespace

StatusOr<RangeList> ParseRangeText(const RangeType& type, std::string_view text, const FormatContext& context) {
  Reader in("range", text);
  in.SkipBlanks();
  if (BeginsWithEmpty(in.rest())) {
    in.Skip(kEmptyWord.size());
    in.SkipBlanks();
    if (!in.rest().empty()) return in.Malformed("Junk after \"empty\" key word.");
    return RangeList();
  }
  RangeBound lower{.inclusive = in.TakeIf('['), .is_lower = true};
  if (!lower.inclusive && !in.TakeIf('(')) return in.Malformed("Missing left parenthesis or bracket.");
  ASSIGN_OR_RETURN(const auto lower_text, TakeBoundText(in));
  if (!in.TakeIf(',')) return in.Malformed("Missing comma after lower bound.");
  ASSIGN_OR_RETURN(const auto upper_text, TakeBoundText(in));
  RangeBound upper{.inclusive = in.TakeIf(']'), .is_lower = false};
  if (!upper.inclusive && !in.TakeIf(')')) return in.Malformed("Too many commas.");
  in.SkipBlanks();
  if (!in.rest().empty()) return in.Malformed("Junk after right parenthesis or bracket.");
  RETURN_IF_ERROR(ParseBound(type, lower_text, context, lower));
  RETURN_IF_ERROR(ParseBound(type, upper_text, context, upper));
  return MakeRange(type, std::move(lower), std::move(upper));
}

StatusOr<RangeList> ParseMultirangeText(const RangeType& type, std::string_view text, const FormatContext& context) {
  Reader in("multirange", text);
  in.SkipBlanks();
  if (!in.TakeIf('{')) return in.Malformed("Missing left brace.");
  RangeList ranges;
  in.SkipBlanks();
  for (bool first = true; !first || !in.TakeIf('}'); first = false) {
    in.SkipBlanks();
    if (in.rest().empty()) return in.Malformed("Unexpected end of input.");
    if (in.Peek() == '[' || in.Peek() == '(') {
      const size_t length = LengthOfRange(in.rest());
      if (length == 0) return in.Malformed("Unexpected end of input.");
      ASSIGN_OR_RETURN(const RangeList range, ParseRangeText(type, in.rest().substr(0, length), context));
      ranges.insert(ranges.end(), range.begin(), range.end());
      in.Skip(length);
    } else if (BeginsWithEmpty(in.rest())) {
      in.Skip(kEmptyWord.size());
    } else {
      return in.Malformed("Expected range start.");
    }
    in.SkipBlanks();
    if (in.rest().empty()) return in.Malformed("Unexpected end of input.");
    if (in.TakeIf('}')) break;
    if (!in.TakeIf(',')) return in.Malformed("Expected comma or end of multirange.");
  }
  in.SkipBlanks();
  if (!in.rest().empty()) return in.Malformed("Junk after closing right brace.");
  return Normalized(type, std::move(ranges));
}

void AppendRangeText(const Datum& value, const FormatContext& context, std::string& out) {
  const RangeValue of = UnpackRange(value.as_bytes());
  if (!of.is_multirange && of.ranges.empty()) {
    out += kEmptyWord;
    return;
  }
  if (of.is_multirange) out += '{';
  for (size_t i = 0; i < of.ranges.size(); ++i) {
    if (i > 0) out += ',';
    AppendOneRange(*of.type, of.ranges[i], context, out);
  }
  if (of.is_multirange) out += '}';
}

}  // namespace orrery::sql
