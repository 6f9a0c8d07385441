#include "sql/types/extensions/hstore.h"

#include <algorithm>

#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/json_text.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/binary_reader.h"
#include "sql/types/text/utf8.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {
namespace {

bool ComesBefore(std::string_view a, std::string_view b) { return a.size() != b.size() ? a.size() < b.size() : a < b; }
bool IsBlankInHstore(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

// `a=>1, "b c"=>NULL`
class HstoreParser {
 public:
  HstoreParser(std::string_view text, Dialect dialect) : text_(text), dialect_(dialect) {}

  StatusOr<Datum> Parse() {
    while (true) {
      Word key;
      ASSIGN_OR_RETURN(const bool is_there, Next(Side::kKey, key));
      if (!is_there) break;
      RETURN_IF_ERROR(Expect('='));
      if (at_ >= text_.size()) return EndsEarly();
      if (text_[at_] != '>') return Fault();
      ++at_;
      Word value;
      ASSIGN_OR_RETURN(const bool has_value, Next(Side::kValue, value));
      if (!has_value) return EndsEarly();
      words_.push_back({std::move(key), std::move(value)});
      while (at_ < text_.size() && IsBlankInHstore(text_[at_])) ++at_;
      if (at_ >= text_.size()) break;
      if (text_[at_] != ',') return Fault();
      ++at_;
    }
    std::vector<HstorePair> pairs;
    for (const auto& [key, value] : words_)
      pairs.push_back({key.text, value.IsNull() ? HstoreValue() : HstoreValue(value.text)});
    return MakeHstore(std::move(pairs));
  }

 private:
  enum class Side : uint8_t { kKey, kValue };
  struct Word {
    std::string text;
    bool is_quoted = false;
    bool IsNull() const {
      constexpr std::string_view kNull = "null";
      return !is_quoted && std::ranges::equal(text, kNull, [](char a, char b) { return (a | 0x20) == b; });
    }
  };

  Status EndsEarly() const {
    if (dialect_ == Dialect::k17)
      return {Code::kInvalidArgument, "42601", "syntax error in hstore: unexpected end of string"};
    return {Code::kInvalidArgument, "XX000", "Unexpected end of string"};
  }
  Status Fault() const {
    const std::string_view character = text_.substr(at_, Utf8CharBytes(text_.substr(at_)));
    const std::string place = "near \"" + std::string(character) + "\" at position " + std::to_string(at_);
    if (dialect_ == Dialect::k17) return {Code::kInvalidArgument, "42601", "syntax error in hstore, " + place};
    return {Code::kInvalidArgument, "XX000", "Syntax error " + place};
  }
  Status Expect(char wanted) {
    while (at_ < text_.size() && IsBlankInHstore(text_[at_])) ++at_;
    if (at_ >= text_.size()) return EndsEarly();
    if (text_[at_] != wanted) return Fault();
    ++at_;
    return OkStatus();
  }

  // False at the end of the text.
  StatusOr<bool> Next(Side side, Word& word) {
    while (at_ < text_.size() && IsBlankInHstore(text_[at_])) ++at_;
    if (at_ >= text_.size()) return false;
    if (text_[at_] == '=' && side == Side::kKey) return Fault();
    word.is_quoted = text_[at_] == '"';
    if (word.is_quoted) ++at_;
    const char end = side == Side::kKey ? '=' : ',';
    while (at_ < text_.size()) {
      const char c = text_[at_];
      if (word.is_quoted ? c == '"' : c == end || IsBlankInHstore(c)) break;
      if (c == '\\' && ++at_ >= text_.size()) return EndsEarly();
      word.text += text_[at_++];
    }
    if (word.is_quoted && at_ >= text_.size()) return EndsEarly();
    if (word.is_quoted) ++at_;
    return true;
  }

  std::string_view text_;
  const Dialect dialect_;
  size_t at_ = 0;
  std::vector<std::pair<Word, Word>> words_;
};

void AppendQuoted(std::string_view text, std::string& out) {
  out += '"';
  for (const char c : text) {
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  out += '"';
}

void AppendText(const Datum& value, std::string& out) {
  bool is_first = true;
  for (const HstorePair& pair : HstorePairs(value)) {
    if (!is_first) out += ", ";
    is_first = false;
    AppendQuoted(pair.key, out);
    out += "=>";
    if (pair.value) AppendQuoted(*pair.value, out);
    else out += "NULL";
  }
}

// What may come from outside: any order, keys that repeat.
StatusOr<std::vector<HstorePair>> ReadPairs(BinaryReader& in) {
  std::vector<HstorePair> pairs;
  const auto count = in.Take<int32_t>();
  if (count < 0) return BadBinary("number of pairs (" + std::to_string(count) + ") exceeds the maximum allowed");
  for (int32_t i = 0; i < count && in.fault().ok(); ++i) {
    HstorePair& pair = pairs.emplace_back();
    const auto key_size = in.Take<int32_t>();
    if (key_size < 0) return Status(Code::kInvalidArgument, "22004", "null value not allowed for hstore key");
    pair.key = in.TakeBytes(size_t(key_size));
    if (const auto size = in.Take<int32_t>(); size >= 0) pair.value = in.TakeBytes(size_t(size));
  }
  RETURN_IF_ERROR(in.fault());
  return pairs;
}

}  // namespace

std::vector<HstorePair> HstorePairs(const Datum& value) {
  BinaryReader in(value.as_bytes());
  auto pairs = ReadPairs(in);
  return pairs.ok() ? std::move(*pairs) : std::vector<HstorePair>();
}

std::string JsonOfHstore(const Datum& value) {
  std::string out = "{";
  for (const HstorePair& pair : HstorePairs(value)) {
    if (out.size() > 1) out += ", ";
    AppendJsonString(pair.key, out);
    out += ": ";
    if (pair.value) AppendJsonString(*pair.value, out);
    else out += "null";
  }
  return out + "}";
}

Datum MakeHstore(std::vector<HstorePair> pairs) {
  std::stable_sort(pairs.begin(), pairs.end(),
                   [](const HstorePair& a, const HstorePair& b) { return ComesBefore(a.key, b.key); });
  const auto same = [](const HstorePair& a, const HstorePair& b) { return a.key == b.key; };
  pairs.erase(std::unique(pairs.begin(), pairs.end(), same), pairs.end());
  std::string out;
  PutBig(int32_t(pairs.size()), out);
  for (const HstorePair& pair : pairs) {
    PutBig(int32_t(pair.key.size()), out);
    out += pair.key;
    PutBig(pair.value ? int32_t(pair.value->size()) : int32_t(-1), out);
    if (pair.value) out += *pair.value;
  }
  return Datum::Bytes(out);
}

const HstorePair* FindPair(const std::vector<HstorePair>& pairs, std::string_view key) {
  const auto found = std::lower_bound(pairs.begin(), pairs.end(), key, [](const HstorePair& pair, std::string_view k) {
    return ComesBefore(pair.key, k);
  });
  return found != pairs.end() && found->key == key ? &*found : nullptr;
}

const TypeForms kHstoreForms = {
    .parse = [](std::string_view text,
                const FormatContext& format) { return HstoreParser(text, format.dialect).Parse(); },
    .append_text = &AppendText,
    .receive = [](BinaryReader& in) -> StatusOr<Datum> {
      ASSIGN_OR_RETURN(std::vector<HstorePair> pairs, ReadPairs(in));
      for (const HstorePair& pair : pairs) {
        RETURN_IF_ERROR(CheckText(pair.key));
        if (pair.value) RETURN_IF_ERROR(CheckText(*pair.value));
      }
      return MakeHstore(std::move(pairs));
    },
    .append_binary = [](const Datum& value, std::string& out) { out += value.as_bytes(); },
    .is_valid =
        [](const Datum& value) {
          BinaryReader in(value.as_bytes());
          const auto pairs = ReadPairs(in);
          return pairs.ok() && in.empty() && MakeHstore(*pairs).as_bytes() == value.as_bytes();
        },
};

}  // namespace orrery::sql
