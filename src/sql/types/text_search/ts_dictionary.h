// TsDictionary turns tokens into lexemes, as a configuration does: it removes accents, folds case, drops stop words
// and stems with Snowball. Not thread-safe.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <unordered_set>
#include <vector>

#include "sql/types/text_search/ts_tokenizer.h"
#include "sql/types/text_search/ts_values.h"

struct sb_stemmer;

namespace orrery::sql {

class TsDictionary {
 public:
  static StatusOr<TsDictionary> Open(Oid configuration_or_dictionary, const SessionInfo* session = nullptr);  // 42704

  // Empty for a stop word.
  std::string Stem(std::string_view word);
  // Whether the token takes a position. Precondition of LexemeOf.
  bool Recognizes(const TsToken& token) const;
  std::string LexemeOf(const TsToken& token);
  // Appends the lexemes of a text. `position` counts its words, including stop words.
  Status Read(std::string_view text, int& position, std::vector<TsEntry>& out);

  // The dialect of the caller's database, on which headlines depend.
  Dialect dialect() const { return dialect_; }
  void SetDialect(Dialect dialect) { dialect_ = dialect; }

 private:
  explicit TsDictionary(std::string_view language);

  std::shared_ptr<sb_stemmer> stemmer_;  // null for "simple"
  const std::unordered_set<std::string_view>* stop_words_ = nullptr;
  std::unique_ptr<TsDictionary> for_ascii_;                     // English, in some languages with another script
  std::shared_ptr<const std::vector<SearchMapping>> mappings_;  // null unless it is user-defined
  std::map<Oid, std::unique_ptr<TsDictionary>> mapped_;
  Dialect dialect_ = Dialect::k15;
};

// ts_headline(): the part of a text that answers a query best, with the query's words marked.
StatusOr<std::string> MakeHeadline(TsDictionary& dictionary, std::string_view text, const TsQuery& query,
                                   std::string_view options);

}  // namespace orrery::sql
