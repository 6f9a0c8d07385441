// SIMILAR TO and substring(… from … for …): PostgreSQL documentation, section 9.7.2.
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/text/patterns.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

// A pattern of SIMILAR TO as a regular expression. Up to two escaped double quotes part it in
// three, of which the middle becomes the group that substring() returns.
class SimilarTranslator {
 public:
  // No escape: no character escapes.
  explicit SimilarTranslator(std::string_view escape) : escape_(escape) {}

  StatusOr<std::string> Translate(std::string_view pattern) {
    out_ = "^(?:";
    while (!pattern.empty()) {
      const std::string_view c = pattern.substr(0, Utf8CharBytes(pattern));
      pattern.remove_prefix(c.size());
      RETURN_IF_ERROR(Character(c));
    }
    out_ += ")$";
    return std::move(out_);
  }

 private:
  Status Character(std::string_view c) {
    if (escaped_) {
      escaped_ = false;
      if (c == "\"" && !in_class_) return Quote();
      out_ += c.size() == 1 ? "\\" : "";
      out_ += c;
    } else if (!escape_.empty() && c == escape_) {
      escaped_ = true;
    } else if (in_class_) {
      if (c == "\\") out_ += '\\';
      out_ += c;
      if (c == "]") in_class_ = false;
    } else {
      Plain(c);
    }
    return OkStatus();
  }

  void Plain(std::string_view c) {
    if (c == "%") {
      out_ += ".*";
    } else if (c == "_") {
      out_ += '.';
    } else if (c == "(") {
      out_ += "(?:";
    } else {
      if (c == "\\" || c == "." || c == "^" || c == "$") out_ += '\\';
      in_class_ = c == "[";
      out_ += c;
    }
  }

  Status Quote() {
    if (quotes_ == 2) {
      return Status(Code::kInvalidArgument, "2200C",
                    "SQL regular expression may not contain more than two escape-double-quote "
                    "separators");
    }
    // {1,1}? makes the parts before and between shy, as the standard wants them.
    out_ += quotes_++ == 0 ? "){1,1}?(" : "){1,1}(?:";
    return OkStatus();
  }

  std::string_view escape_;
  std::string out_;
  bool escaped_ = false;
  bool in_class_ = false;
  int quotes_ = 0;
};

// similar_to_escape, and similar_escape of older queries, which takes NULL as the usual escape.
Status SimilarToEscape(EvalContext&, Args a, Datum* out) {
  *out = Datum();
  if (a[0].is_null()) return OkStatus();
  const bool has_escape = a.size() > 1 && !a[1].is_null();
  ASSIGN_OR_RETURN(const std::string pattern, TranslateSimilar(a[0].as_bytes(), has_escape ? a[1].as_bytes() : "\\"));
  *out = Datum::Bytes(pattern);
  return OkStatus();
}

}  // namespace

StatusOr<std::string> TranslateSimilar(std::string_view pattern, std::string_view escape) {
  if (Utf8Length(escape) > 1) {
    return Status(Code::kInvalidArgument, "22025", "invalid escape string")
        .WithHint("Escape string must be empty or one character.");
  }
  return SimilarTranslator(escape).Translate(pattern);
}

void RegisterSimilarFunctions(EvaluatorTable& table) {
  table.Add("similar_to_escape_1", &SimilarToEscape);
  table.Add("similar_to_escape_2", &SimilarToEscape);
  table.Add("similar_escape", &SimilarToEscape);
}

}  // namespace orrery::sql
