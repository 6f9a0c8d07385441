// Trigrams: the groups of three characters that a text's words are made of, as PostgreSQL's pg_trgm has them. Pure
// functions.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <string_view>
#include <vector>

namespace orrery::sql {

// Three bytes: the characters if they are ASCII, else a part of their checksum.
struct Trigram {
  std::array<int8_t, 3> bytes;
  friend auto operator<=>(const Trigram&, const Trigram&) = default;
};
struct PlacedTrigram {
  Trigram trigram;
  bool begins_word = false;
  bool ends_word = false;
};

std::vector<PlacedTrigram> PlacedTrigramsOf(std::string_view text);  // in the order of the text
std::vector<Trigram> TrigramsOf(std::string_view text);              // each once, sorted

// Those that all texts have which are LIKE the pattern, or ILIKE it.
std::vector<Trigram> TrigramsOfPattern(std::string_view pattern);

// Trigrams that both have, of all that either has.
float SimilarityOf(std::string_view a, std::string_view b);
// The greatest similarity of the first text to any stretch of the second.
enum class Stretch : uint8_t { kAny, kWholeWords };
float BestSimilarityOf(std::string_view a, std::string_view b, Stretch stretch);

}  // namespace orrery::sql
