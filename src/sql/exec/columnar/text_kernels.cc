#include "sql/exec/columnar/text_kernels.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "orrery/sql/types/jsonb.h"

namespace orrery::sql::columnar {
namespace {

// Strings that repeat get a dictionary, so that later steps work once for each.
class StringCollector {
 public:
  explicit StringCollector(size_t rows) : out_(NewVector(Form::kCoded, rows)) {}

  void SetNull(size_t row) {
    out_->tags.resize(out_->size());
    out_->tags[row] = kNullTag;
    out_->words[row] = 0;
  }
  // `make` computes the value that `identity` stands for. The bytes of that must outlive this object.
  template <class Make>
  void Set(size_t row, std::string_view identity, const Make& make) {
    auto code = int64_t(values_.size());
    if (codes_.size() < kDistinctMax) code = codes_.try_emplace(identity, code).first->second;
    if (code == int64_t(values_.size())) values_.Append(make());
    out_->words[row] = code;
  }
  void Set(size_t row, std::string_view text) {
    Set(row, text, [text] { return Datum::Bytes(text); });
  }
  // For a value that has no such bytes.
  void SetUnique(size_t row, const Datum& value) {
    out_->words[row] = int64_t(values_.size());
    values_.Append(value);
  }
  VectorPtr Finish() {
    if (values_.datums.empty()) return Repeat({}, out_->size());
    out_->dictionary = Share(std::move(values_));
    return out_;
  }

 private:
  static constexpr size_t kDistinctMax = kSmallDictionary / 2;
  const std::shared_ptr<Vector> out_;
  Vector values_{.form = Form::kDatum};
  absl::flat_hash_map<std::string_view, int64_t> codes_;
};

// Calls visit(row, value) for the rows that are not NULL. Long values lie apart from their vector.
template <class Visit>
void ForEachString(const Vector& strings, const Visit& visit) {
  constexpr size_t kAhead = 8;
  const size_t size = strings.size();
  for (size_t i = 0; i < size; ++i) {
    if (i + kAhead < size && !strings.IsNull(i + kAhead)) {
      const std::string_view later = strings.Stored(i + kAhead).as_bytes();
      __builtin_prefetch(later.data());
      __builtin_prefetch(later.data() + later.size());
    }
    if (!strings.IsNull(i)) visit(i, strings.Stored(i).as_bytes());
  }
}

template <class Compute>
VectorPtr MapStrings(Form form, const Vector& strings, const Compute& compute) {
  const auto out = NewVector(form, strings.size());
  out->tags = strings.tags;
  if (!out->tags.empty()) std::ranges::fill(out->words, 0);
  ForEachString(strings, [&](size_t row, std::string_view text) { out->words[row] = int64_t(compute(text)); });
  return out;
}

bool BeginsCharacter(char byte) { return (uint8_t(byte) & 0xC0) != 0x80; }

size_t BytesOfCharacters(std::string_view text, int64_t count) {
  size_t end = 0;
  while (end < text.size() && (!BeginsCharacter(text[end]) || count-- > 0)) ++end;
  return end;
}

VectorPtr Substrings(const Vector& strings, int64_t skipped, int64_t count) {
  StringCollector out(strings.size());
  for (size_t i = 0; i < strings.tags.size(); ++i)
    if (strings.IsNull(i)) out.SetNull(i);
  ForEachString(strings, [&](size_t row, std::string_view text) {
    text.remove_prefix(BytesOfCharacters(text, skipped));
    out.Set(row, text.substr(0, BytesOfCharacters(text, count)));
  });
  return out.Finish();
}

// A LIKE pattern whose only wildcard is %.
class PlainPattern {
 public:
  static std::optional<PlainPattern> Of(std::string_view pattern) {
    if (pattern.find_first_of("_\\") != std::string_view::npos) return std::nullopt;
    PlainPattern out;
    for (size_t begin = 0; begin <= pattern.size(); begin += out.parts_.back().size() + 1)
      out.parts_.push_back(pattern.substr(begin, pattern.find('%', begin) - begin));
    return out;
  }

  bool Matches(std::string_view text) const {
    if (parts_.size() == 1) return text == parts_[0];
    if (text.size() < parts_[0].size() + parts_.back().size() || !text.starts_with(parts_[0]) ||
        !text.ends_with(parts_.back()))
      return false;
    text = text.substr(parts_[0].size(), text.size() - parts_[0].size() - parts_.back().size());
    for (const std::string_view part : std::span(parts_).subspan(1, parts_.size() - 2)) {
      const size_t at = text.find(part);
      if (at == std::string_view::npos) return false;
      text.remove_prefix(at + part.size());
    }
    return true;
  }

 private:
  std::vector<std::string_view> parts_;
};

VectorPtr ComputeOnTexts(const Expr& e, const Vector& texts) {
  constexpr size_t kListMax = 16;
  const std::string_view name = e.function->name;
  const auto constant = [&](size_t i) -> const Datum& { return e.args[i]->value; };
  if ((name == "texteq" || (name == "textne" && e.kind == Expr::Kind::kFunction)) && e.args.size() <= kListMax) {
    std::vector<std::string_view> wanted;
    for (size_t i = 1; i < e.args.size(); ++i) wanted.push_back(constant(i).as_bytes());
    const bool is_negated = e.kind == Expr::Kind::kIn ? e.negated : name == "textne";
    return MapStrings(Form::kBool, texts, [&](std::string_view text) {
      return (std::ranges::find(wanted, text) != wanted.end()) != is_negated;
    });
  }
  if (e.kind != Expr::Kind::kFunction) return nullptr;
  if (name == "textlike" || name == "textnlike") {
    const std::optional<PlainPattern> pattern = PlainPattern::Of(constant(1).as_bytes());
    const bool wanted = name == "textlike";
    if (!pattern) return nullptr;
    return MapStrings(Form::kBool, texts, [&](std::string_view text) { return pattern->Matches(text) == wanted; });
  }
  if (name == "starts_with")
    return MapStrings(Form::kBool, texts,
                      [&](std::string_view text) { return text.starts_with(constant(1).as_bytes()); });
  if ((name == "length" || name == "char_length") && e.args.size() == 1)
    return MapStrings(Form::kInt, texts,
                      [](std::string_view text) { return std::ranges::count_if(text, BeginsCharacter); });
  const auto is_at_least = [&](size_t i, int64_t min) {
    return constant(i).kind() == Datum::Kind::kInt && constant(i).as_int() >= min;
  };
  if (name == "left" && is_at_least(1, 0)) return Substrings(texts, 0, constant(1).as_int());
  if ((name == "substr" || name == "substring") && is_at_least(1, 1) && (e.args.size() == 2 || is_at_least(2, 0)))
    return Substrings(texts, constant(1).as_int() - 1, e.args.size() == 2 ? INT64_MAX : constant(2).as_int());
  return nullptr;
}

}  // namespace

VectorPtr TryTextKernel(const Expr& e, const VectorPtr& texts) {
  const auto is_value = [](const ExprPtr& arg) { return arg->kind == Expr::Kind::kConstant && !arg->value.is_null(); };
  if ((e.kind != Expr::Kind::kFunction && e.kind != Expr::Kind::kIn) || !texts->has_datums() ||
      e.function->oid >= kFirstUserOid || e.function->needs_argument_types || e.function->arguments.empty() ||
      e.function->arguments[0] != oid::kText || !std::all_of(e.args.begin() + 1, e.args.end(), is_value))
    return nullptr;
  if (!texts->dictionary || texts->dictionary->size() >= texts->size()) return ComputeOnTexts(e, *texts);
  const VectorPtr known = ComputeOnTexts(e, *texts->dictionary);
  if (!known || known->form == Form::kNull) return nullptr;
  const auto out = NewVector(known->form, texts->size());
  out->tags = texts->tags;
  out->dictionary = known->dictionary;
  for (size_t i = 0; i < out->words.size(); ++i)
    out->words[i] = texts->IsNull(i) ? 0 : known->words[size_t(texts->words[i])];
  return out;
}

bool IsJsonbField(const Expr& e) {
  return e.kind == Expr::Kind::kFunction && e.function->oid < kFirstUserOid &&
         (e.function->name == "jsonb_object_field" || e.function->name == "jsonb_object_field_text") &&
         e.args[0]->kind != Expr::Kind::kConstant && e.args[1]->kind == Expr::Kind::kConstant &&
         !e.args[1]->value.is_null();
}

VectorPtr JsonbFields(const Expr& e, const Vector& documents) {
  if (!documents.has_datums()) return Repeat({}, documents.size());
  std::vector<std::string_view> path;
  for (const Expr* step = &e; IsJsonbField(*step); step = step->args[0].get())
    path.insert(path.begin(), step->args[1]->value.as_bytes());
  const bool as_text = e.function->result == oid::kText;
  StringCollector out(documents.size());
  for (size_t i = 0; i < documents.tags.size(); ++i)
    if (documents.IsNull(i)) out.SetNull(i);
  ForEachString(documents, [&](size_t row, std::string_view bytes) {
    std::optional<Jsonb> part = Jsonb::OfBytes(bytes);
    for (size_t i = 0; i < path.size() && part; ++i) part = part->is_object() ? part->Find(path[i]) : std::nullopt;
    if (!part || (as_text && part->is_null())) {
      out.SetNull(row);
    } else if (!as_text) {
      out.SetUnique(row, part->ToDatum());
    } else if (part->kind() == JsonKind::kString) {
      out.Set(row, part->string());
    } else if (part->kind() == JsonKind::kNumber && part->bytes().find('\0') != std::string_view::npos) {
      // No string has a zero byte, so the packed number cannot be mistaken for one.
      out.Set(row, part->bytes(), [&] { return Datum::Bytes(JsonbToText(*part)); });
    } else if (part->kind() == JsonKind::kTrue || part->kind() == JsonKind::kFalse) {
      out.Set(row, part->kind() == JsonKind::kTrue ? "true" : "false");
    } else {
      out.SetUnique(row, Datum::Bytes(JsonbToText(*part)));
    }
  });
  return out.Finish();
}

}  // namespace orrery::sql::columnar
