// Text search as other layers see it: the types, queries as trees, and the configurations
// (docs/design/text_search.md, docs/formats/rows.md). Pure functions.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

inline constexpr Oid kTsVector = 3614;
inline constexpr Oid kTsQuery = 3615;
inline constexpr Oid kRegconfig = 3734;
inline constexpr Oid kRegdictionary = 3769;

// A node of a tsquery. It borrows its bytes, which are in postfix order, so that a query grows by appending.
class TsQuery {
 public:
  enum class Kind : uint8_t { kEmpty, kNot, kAnd, kOr, kPhrase, kLexeme };  // operators as in the protocol
  static constexpr uint16_t kWeights = 15;                                  // bit 0 is D, bit 3 is A
  static constexpr uint16_t kPrefix = 16;
  static constexpr int kDistanceMax = 16384;

  explicit TsQuery(std::string_view bytes);
  static std::string OfLexeme(std::string_view lexeme, uint16_t flags);
  // Makes `left` the operator's node. NOT has no `right`. 54001: too deep.
  static Status Apply(Kind kind, int distance, std::string& left, std::string_view right);

  bool IsValid() const;  // the rest requires it
  Kind kind() const { return Kind(trailer_.kind); }
  bool is_binary() const { return kind() >= Kind::kAnd && kind() <= Kind::kPhrase; }
  std::string_view bytes() const { return bytes_; }
  TsQuery left() const { return TsQuery(body().substr(0, body().size() - trailer_.right_bytes)); }
  TsQuery right() const { return TsQuery(body().substr(body().size() - trailer_.right_bytes)); }
  int distance() const { return trailer_.detail; }
  std::string_view lexeme() const { return body(); }
  bool is_prefix() const { return (trailer_.detail & kPrefix) != 0; }
  uint16_t weights() const { return trailer_.detail & kWeights; }  // 0: any
  bool Admits(std::string_view word) const { return is_prefix() ? word.starts_with(lexeme()) : word == lexeme(); }
  bool AdmitsWeight(int weight) const { return weights() == 0 || (weights() >> weight & 1) != 0; }

 private:
  struct [[gnu::packed]] Trailer {
    uint32_t right_bytes = 0;
    uint16_t depth = 0;
    uint16_t detail = 0;
    uint8_t kind = 0;
  };
  std::string_view body() const { return bytes_.substr(0, bytes_.size() - sizeof trailer_); }

  std::string_view bytes_;
  Trailer trailer_;
};

struct SearchLanguage {
  std::string_view name;
  Oid configuration = 0;
  Oid dictionary = 0;
  bool is_simple() const { return name == "simple"; }
  std::string dictionary_name() const { return std::string(name) + (is_simple() ? "" : "_stem"); }
};
std::span<const SearchLanguage> SearchLanguages();
// A configuration (kRegconfig) or dictionary (kRegdictionary). Without a session, only built-in ones are found. 42704.
StatusOr<Oid> FindSearchObject(Oid type, std::string_view text, const SessionInfo* session = nullptr);
inline bool IsSearchObjectType(Oid type) { return type == kRegconfig || type == kRegdictionary; }

inline constexpr Oid kDefaultSearchParser = 3722;
inline constexpr Oid kUnaccentDictionary = 14501;  // of the extension unaccent

// A configuration is a list of these, ordered by token type. The dictionaries of one type are consulted in order.
struct SearchMapping {
  uint32_t token = 0;
  Oid dictionary = 0;
  template <class V>
  void Visit(V& v) {
    v(1, token);
    v(2, dictionary);
  }
};
// Empty unless the configuration is built in.
std::vector<SearchMapping> BuiltInSearchMappings(Oid configuration);
// 22023 if there is none of that name.
StatusOr<uint32_t> FindSearchTokenType(std::string_view name);

// to_tsvector() of the texts, one after another.
StatusOr<Datum> ToTsVector(Oid configuration, std::span<const std::string_view> texts,
                           const SessionInfo* session = nullptr);

}  // namespace orrery::sql
