// tsvector and tsquery values: reading, building, matching and ranking them. Pure functions.
#pragma once

#include <compare>
#include <functional>
#include <string>
#include <vector>

#include "orrery/sql/types/text_search.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {

class EvaluatorTable;

inline constexpr size_t kLexemeBytesMax = 2046;
inline constexpr std::string_view kWeightLetters = "DCBA";
int WeightOfLetter(char letter);  // -1: it is none

// An occurrence of a lexeme.
struct TsPlace {
  static constexpr int kPositionBits = 14;
  static constexpr int kPositionMax = (1 << kPositionBits) - 1;
  int position = 0;
  int weight = 0;
  static TsPlace Unpack(uint16_t bits) { return {bits & kPositionMax, bits >> kPositionBits}; }
  uint16_t Pack() const { return uint16_t(weight << kPositionBits | position); }
};

struct TsEntry {
  std::string lexeme;
  std::vector<TsPlace> places = {};
};

// Borrows its bytes. Reads nothing outside of them, whatever they are.
class TsVector {
 public:
  static constexpr size_t kPlacesMax = 256;
  explicit TsVector(const Datum& value);
  // Sorts and merges the entries. 54000: too large.
  static StatusOr<Datum> Pack(std::vector<TsEntry> entries, size_t places_max = kPlacesMax);
  std::vector<TsEntry> Unpack() const;

  size_t size() const { return count_; }
  std::string_view lexeme(size_t i) const;
  std::vector<TsPlace> places(size_t i) const;
  // The entries [first, second) that a lexeme of a query stands for.
  std::pair<size_t, size_t> Find(const TsQuery& wanted) const;

 private:
  std::string_view Entry(size_t i) const;
  size_t Word(size_t i) const;

  std::string_view bytes_;
  size_t count_ = 0;
};

// The syntax of lexemes that both types share. An unquoted one ends before white space or one of `ends`.
bool TakeLexeme(std::string_view& in, std::string_view ends, std::string& out);
void AppendLexeme(std::string_view lexeme, std::string& out);
void SkipSearchBlanks(std::string_view& in);
StatusOr<std::string> ReceiveLexeme(BinaryReader& in);

// Turns an operand into a query, which is empty for a stop word.
using TsOperand = std::function<StatusOr<std::string>(std::string_view text, uint16_t flags)>;
StatusOr<std::string> ParseTsQuery(std::string_view text, const TsOperand& operand);
StatusOr<std::string> ParseWebSearch(std::string_view text, const TsOperand& operand);
void AppendTsQuery(const TsQuery& query, std::string& out);
std::vector<TsQuery> LexemesOf(const TsQuery& query);
size_t NodeCountOf(const TsQuery& query);

// Looks for a lexeme of a query, and appends its positions if they are asked for.
enum class TsFound : uint8_t { kNo, kYes, kWithoutPositions };
using TsLookup = std::function<TsFound(const TsQuery& lexeme, std::vector<int>* positions)>;
bool MatchesQuery(const TsQuery& query, const TsLookup& lookup);
bool MatchesQuery(const TsQuery& query, const TsVector& document);
// Where a lexeme or a phrase occurs. A phrase of only negated lexemes has no occurrences.
struct TsOccurrences {
  std::vector<int> ends;  // ascending
  int width = 0;          // from the first position of each to its last
};
TsOccurrences FindOccurrences(const TsQuery& query, const TsLookup& lookup);

extern const TypeForms kTsVectorForms, kTsQueryForms, kRegconfigForms, kRegdictionaryForms;
void RegisterSearchValueFunctions(EvaluatorTable& table);
void RegisterSearchRanks(EvaluatorTable& table);
void RegisterSearchTextFunctions(EvaluatorTable& table);

}  // namespace orrery::sql
