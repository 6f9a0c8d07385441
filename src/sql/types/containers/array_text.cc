// Text form of arrays: PostgreSQL documentation, section 8.15.6.
#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/text/string_helpers.h"

namespace orrery::sql {
namespace {

bool IsNullWord(std::string_view text) {
  if (text.size() != 4) return false;
  for (size_t i = 0; i < 4; ++i) {
    if ((text[i] | 0x20) != "null"[i]) return false;
  }
  return true;
}

char DelimiterOf(Oid element) { return BaseTypeOf(element) == kBoxType ? ';' : ','; }

bool NeedsQuotes(std::string_view text, char delimiter) {
  if (text.empty() || IsNullWord(text)) return true;
  for (const char c : text) {
    if (c == '"' || c == '\\' || c == '{' || c == '}' || c == delimiter || IsSpace(c)) return true;
  }
  return false;
}

class Parser {
 public:
  Parser(Type element, std::string_view text, const FormatContext& context)
      : element_(element), text_(text), context_(context) {
    out_.element = element.oid;
  }

  StatusOr<Datum> Parse() {
    RETURN_IF_ERROR(Bounds());
    SkipSpace();
    if (at_ >= text_.size() || text_[at_] != '{') {
      return Bad(bounds_.empty() ? "Array value must start with \"{\" or dimension information."
                                 : "Array contents must start with \"{\".");
    }
    RETURN_IF_ERROR(Braces());
    RETURN_IF_ERROR(Dimensions());
    for (const std::optional<std::string>& element : elements_) {
      Datum datum;
      if (element) {
        ASSIGN_OR_RETURN(datum, ParseText(element_, *element, context_));
      }
      out_.elements.push_back(std::move(datum));
    }
    return out_.Pack();
  }

 private:
  Status Bad(std::string_view detail) const {
    const size_t start = context_.dialect == Dialect::k15 ? braces_ : 0;
    return Status(Code::kInvalidArgument, "22P02",
                  "malformed array literal: \"" + std::string(text_.substr(start)) + "\"")
        .WithDetail(detail);
  }
  Status Unexpected(char c) const { return Bad(std::string("Unexpected \"") + c + "\" character."); }
  void SkipSpace() {
    while (at_ < text_.size() && IsSpace(text_[at_])) ++at_;
  }
  bool Take(char c) {
    SkipSpace();
    if (at_ >= text_.size() || text_[at_] != c) return false;
    ++at_;
    return true;
  }
  bool Int(int32_t& value) {
    const char* const begin = text_.data() + at_ + (at_ < text_.size() && text_[at_] == '+');
    const auto [end, error] = std::from_chars(begin, text_.data() + text_.size(), value);
    if (error != std::errc()) return false;
    at_ = size_t(end - text_.data());
    return true;
  }
  static Status TooDeep(size_t depth) {
    return Status(Code::kResourceExhausted, "54000",
                  "number of array dimensions (" + std::to_string(depth) + ") exceeds the maximum allowed (6)");
  }

  // [1:3][0:2]=
  Status Bounds() {
    while (Take('[')) {
      if (bounds_.size() == Array::kDimensionsMax) return TooDeep(bounds_.size() + 1);
      ArrayDimension d;
      int32_t upper = 0;
      if (!Int(upper)) return Bad("\"[\" must introduce explicitly-specified array dimensions.");
      if (Take(':')) {
        d.lower = upper;
        if (!Int(upper)) return Bad("Missing array dimension value.");
      }
      if (!Take(']')) return Bad("Missing \"]\" after array dimensions.");
      if (upper < d.lower) return Status(Code::kInvalidArgument, "2202E", "upper bound cannot be less than lower bound");
      d.length = upper - d.lower + 1;
      bounds_.push_back(d);
    }
    if (!bounds_.empty() && !Take('=')) return Bad("Missing \"=\" after array dimensions.");
    return OkStatus();
  }

  // What the last character was part of, or came behind.
  enum class Behind : uint8_t { kNothing, kOpening, kElement, kQuotes, kElementComma, kClosing, kLevelComma };
  bool MayBeginElement() const { return behind_ == Behind::kOpening || behind_ == Behind::kElementComma; }
  bool IsInElement() const { return behind_ == Behind::kElement; }
  bool HasElement() const { return behind_ == Behind::kElement || behind_ == Behind::kQuotes; }

  // From the first brace to its counterpart. Errors show the text from there on.
  Status Braces() {
    braces_ = at_;
    do {
      if (at_ >= text_.size()) return Bad("Unexpected end of input.");
      const char c = text_[at_++];
      switch (c) {
        case '{': RETURN_IF_ERROR(Open()); break;
        case '}': RETURN_IF_ERROR(Close()); break;
        case '"': RETURN_IF_ERROR(Quotes()); break;
        default:
          if (c == DelimiterOf(element_.oid)) RETURN_IF_ERROR(Comma());
          else if (!IsSpace(c) || IsInElement()) RETURN_IF_ERROR(Plain(c));
      }
    } while (depth_ > 0);
    SkipSpace();
    return at_ < text_.size() ? Bad("Junk after closing right brace.") : OkStatus();
  }
  Status Open() {
    if (HasElement() || behind_ == Behind::kElementComma || behind_ == Behind::kClosing) return Unexpected('{');
    if (depth_ >= Array::kDimensionsMax) return TooDeep(depth_ + 1);
    behind_ = Behind::kOpening;
    if (counts_.size() <= depth_) {
      counts_.push_back(1);
      lengths_.push_back(0);
    }
    ++depth_;
    return OkStatus();
  }
  Status Close() {
    const bool is_empty = behind_ == Behind::kOpening && (depth_ == 1 || context_.dialect == Dialect::k17);
    if (!HasElement() && behind_ != Behind::kClosing && !is_empty) return Unexpected('}');
    EndElement();
    if (is_empty && empty_depth_ != 0 && empty_depth_ != depth_) return Ragged();
    if (is_empty) empty_depth_ = depth_;
    --depth_;
    if (lengths_[depth_] != 0 && counts_[depth_] != lengths_[depth_]) return Ragged();
    lengths_[depth_] = counts_[depth_];
    counts_[depth_] = 1;
    behind_ = Behind::kClosing;
    return OkStatus();
  }
  Status Comma() {
    if (!HasElement() && behind_ != Behind::kClosing) return Unexpected(',');
    EndElement();
    behind_ = behind_ == Behind::kClosing ? Behind::kLevelComma : Behind::kElementComma;
    ++counts_[depth_ - 1];
    return OkStatus();
  }
  Status Quotes() {
    if (!MayBeginElement()) return Bad("Unexpected array element.");
    for (; at_ < text_.size() && text_[at_] != '"'; ++at_) {
      if (text_[at_] == '\\' && ++at_ >= text_.size()) break;
      value_ += text_[at_];
    }
    if (at_ >= text_.size()) return Bad("Unexpected end of input.");
    ++at_;
    behind_ = Behind::kQuotes;
    is_escaped_ = true;
    kept_ = value_.size();
    return OkStatus();
  }
  Status Plain(char c) {
    const bool is_escape = c == '\\';
    if (!MayBeginElement() && !IsInElement()) return is_escape ? Unexpected(c) : Bad("Unexpected array element.");
    behind_ = Behind::kElement;
    if (is_escape) {
      if (at_ >= text_.size()) return Bad("Unexpected end of input.");
      c = text_[at_++];
      is_escaped_ = true;
    }
    value_ += c;
    if (is_escape || !IsSpace(c)) kept_ = value_.size();  // blanks at the end do not count, unless escaped
    return OkStatus();
  }
  void EndElement() {
    if (!HasElement()) return;
    value_.resize(kept_);
    if (!is_escaped_ && IsNullWord(value_)) {
      elements_.emplace_back();
    } else {
      elements_.emplace_back(std::move(value_));
    }
    leaf_max_ = std::max(leaf_max_, depth_);
    leaf_min_ = std::min(leaf_min_, depth_);
    value_.clear();
    kept_ = 0;
    is_escaped_ = false;
  }
  Status Ragged() const { return Bad("Multidimensional arrays must have sub-arrays with matching dimensions."); }

  Status Dimensions() {
    const auto mismatch = [this] {
      braces_ = 0;
      return Bad("Specified array dimensions do not match array contents.");
    };
    if (elements_.empty()) {
      if (!bounds_.empty()) return mismatch();
      return OkStatus();
    }
    // PostgreSQL 15 takes {{1},{{2}}} for an array of some shape; later versions refuse it.
    if (leaf_min_ != leaf_max_ || empty_depth_ != 0) return Ragged();
    for (const int32_t length : lengths_) out_.dimensions.push_back({length, 1});
    if (bounds_.empty()) return OkStatus();
    if (bounds_.size() != out_.dimensions.size()) return mismatch();
    for (size_t i = 0; i < bounds_.size(); ++i) {
      if (bounds_[i].length != out_.dimensions[i].length) return mismatch();
      out_.dimensions[i].lower = bounds_[i].lower;
    }
    return OkStatus();
  }

  const Type element_;
  const std::string_view text_;
  const FormatContext& context_;
  size_t at_ = 0;
  size_t braces_ = 0;  // where errors begin to show the text
  std::vector<ArrayDimension> bounds_;
  Behind behind_ = Behind::kNothing;
  size_t empty_depth_ = 0;  // of the braces without content, if any
  size_t depth_ = 0;
  std::vector<int32_t> counts_;   // by depth: parts of the pair of braces that is open
  std::vector<int32_t> lengths_;  // by depth: parts of those that are closed; 0: none is
  std::string value_;             // of the present element
  size_t kept_ = 0;               // as much of it counts
  bool is_escaped_ = false;
  size_t leaf_min_ = SIZE_MAX;  // how deep elements stand
  size_t leaf_max_ = 0;
  std::vector<std::optional<std::string>> elements_;  // a fault of the braces is told before one of an element
  Array out_;
};

void AppendLevel(const Array& array, size_t depth, size_t& next, const FormatContext& context, std::string& out) {
  out += '{';
  for (int32_t i = 0; i < array.dimensions[depth].length; ++i) {
    if (i > 0) out += DelimiterOf(array.element);
    if (depth + 1 < array.dimensions.size()) {
      AppendLevel(array, depth + 1, next, context, out);
      continue;
    }
    const Datum& element = array.elements[next++];
    if (element.is_null()) {
      out += "NULL";
      continue;
    }
    const std::string text = FormatText(array.element, element, context);
    if (!NeedsQuotes(text, DelimiterOf(array.element))) {
      out += text;
      continue;
    }
    out += '"';
    for (const char c : text) {
      if (c == '"' || c == '\\') out += '\\';
      out += c;
    }
    out += '"';
  }
  out += '}';
}

}  // namespace

Datum MakeVector(Oid element, const std::vector<int64_t>& values) {
  Array array;
  array.element = element;
  array.dimensions.push_back({int32_t(values.size()), 0});
  for (const int64_t value : values) array.elements.push_back(Datum::Int(value));
  return array.Pack();
}

StatusOr<Datum> ParseVector(Oid element, std::string_view text, const FormatContext& context) {
  std::vector<int64_t> values;
  for (size_t at = 0; at < text.size();) {
    if (IsSpace(text[at])) {
      ++at;
      continue;
    }
    size_t end = at;
    while (end < text.size() && !IsSpace(text[end])) ++end;
    ASSIGN_OR_RETURN(const Datum value, ParseText({element, -1}, text.substr(at, end - at), context));
    values.push_back(value.as_int());
    at = end;
  }
  return MakeVector(element, values);
}

void AppendVectorText(const Datum& vector, std::string& out) {
  bool first = true;
  for (const Datum& value : Array::Unpack(vector).elements) {
    if (!first) out += ' ';
    first = false;
    out += value.is_null() ? "NULL" : std::to_string(value.as_int());  // any array can be cast to a vector
  }
}

StatusOr<Datum> ParseArray(Type element, std::string_view text, const FormatContext& context) {
  return Parser(element, text, context).Parse();
}

void AppendArrayText(const Datum& value, const FormatContext& context, std::string& out) {
  const Array array = Array::Unpack(value);
  if (array.dimensions.empty()) {
    out += "{}";
    return;
  }
  bool plain = true;
  for (const ArrayDimension& d : array.dimensions) plain = plain && d.lower == 1;
  if (!plain) {
    for (const ArrayDimension& d : array.dimensions) {
      out += "[" + std::to_string(d.lower) + ":" + std::to_string(int64_t(d.lower) + d.length - 1) + "]";
    }
    out += "=";
  }
  size_t next = 0;
  AppendLevel(array, 0, next, context, out);
}

}  // namespace orrery::sql
