// Unicode Standard Annex 15: decompose, order the marks, compose. The tables are PostgreSQL's own header.
#include "sql/types/text/compatibility_form.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

namespace orrery::sql {
namespace postgres_tables {
namespace {

using uint8 = uint8_t;
using uint16 = uint16_t;
using uint32 = uint32_t;
#include "common/unicode_norm_table.h"

}  // namespace
}  // namespace postgres_tables

namespace {

using Decomposition = postgres_tables::pg_unicode_decomposition;

// Hangul syllables are computed (Unicode Standard, section 3.12).
constexpr char32_t kSyllables = 0xAC00;
constexpr char32_t kLeads = 0x1100;
constexpr char32_t kVowels = 0x1161;
constexpr char32_t kTrails = 0x11A7;
constexpr char32_t kLeadCount = 19;
constexpr char32_t kVowelCount = 21;
constexpr char32_t kTrailCount = 28;
constexpr char32_t kSyllableCount = kLeadCount * kVowelCount * kTrailCount;

const Decomposition* FindDecomposition(char32_t point) {
  const auto* const end = std::end(postgres_tables::UnicodeDecompMain);
  const auto* const found = std::lower_bound(std::begin(postgres_tables::UnicodeDecompMain), end, point,
                                             [](const Decomposition& d, char32_t p) { return d.codepoint < p; });
  return found != end && found->codepoint == point ? found : nullptr;
}

uint8_t CombiningClass(char32_t point) {
  const Decomposition* const entry = FindDecomposition(point);
  return entry == nullptr ? uint8_t{0} : entry->comb_class;
}

void AppendDecomposed(char32_t point, std::u32string& out) {
  if (point >= kSyllables && point < kSyllables + kSyllableCount) {
    const char32_t index = point - kSyllables;
    out += char32_t(kLeads + index / (kVowelCount * kTrailCount));
    out += char32_t(kVowels + index % (kVowelCount * kTrailCount) / kTrailCount);
    if (index % kTrailCount != 0) out += char32_t(kTrails + index % kTrailCount);
    return;
  }
  const Decomposition* const entry = FindDecomposition(point);
  const size_t size = entry == nullptr ? 0 : DECOMPOSITION_SIZE(entry);
  if (size == 0) {
    out += point;
  } else if (DECOMPOSITION_IS_INLINE(entry)) {
    AppendDecomposed(entry->dec_index, out);
  } else {
    for (size_t i = 0; i < size; ++i) {
      AppendDecomposed(postgres_tables::UnicodeDecomp_codepoints[entry->dec_index + i], out);
    }
  }
}

// Marks of one character stand in the order of their classes.
void OrderMarks(std::u32string& text) {
  for (size_t i = 0; i < text.size();) {
    size_t end = i;
    while (end < text.size() && CombiningClass(text[end]) != 0) ++end;
    std::stable_sort(text.begin() + ptrdiff_t(i), text.begin() + ptrdiff_t(end),
                     [](char32_t a, char32_t b) { return CombiningClass(a) < CombiningClass(b); });
    i = end + 1;
  }
}

using Compositions = std::map<std::pair<char32_t, char32_t>, char32_t>;
const Compositions& AllCompositions() {
  static const Compositions kAll = [] {
    Compositions all;
    for (const Decomposition& entry : postgres_tables::UnicodeDecompMain) {
      if (DECOMPOSITION_SIZE(&entry) != 2 || DECOMPOSITION_NO_COMPOSE(&entry)) continue;
      const auto* const parts = &postgres_tables::UnicodeDecomp_codepoints[entry.dec_index];
      all.emplace(std::pair(parts[0], parts[1]), entry.codepoint);
    }
    return all;
  }();
  return kAll;
}

// 0: the two do not become one.
char32_t Composed(char32_t first, char32_t second) {
  if (first >= kLeads && first < kLeads + kLeadCount && second >= kVowels && second < kVowels + kVowelCount) {
    return kSyllables + ((first - kLeads) * kVowelCount + (second - kVowels)) * kTrailCount;
  }
  if (first >= kSyllables && first < kSyllables + kSyllableCount && (first - kSyllables) % kTrailCount == 0 &&
      second > kTrails && second < kTrails + kTrailCount) {
    return first + (second - kTrails);
  }
  const auto found = AllCompositions().find({first, second});
  return found == AllCompositions().end() ? 0 : found->second;
}

}  // namespace

std::u32string CompatibilityForm(std::u32string_view text) {
  std::u32string parts;
  for (const char32_t point : text) AppendDecomposed(point, parts);
  OrderMarks(parts);
  std::u32string out;
  size_t starter = std::u32string::npos;  // in `out`
  int last_class = -1;                    // of what stands behind the starter; −1: nothing does
  for (const char32_t point : parts) {
    const int own_class = CombiningClass(point);
    const char32_t both = starter != std::u32string::npos && last_class < own_class ? Composed(out[starter], point) : 0;
    if (both != 0) {
      out[starter] = both;
      continue;
    }
    if (own_class == 0) {
      starter = out.size();
      last_class = -1;
    } else {
      last_class = own_class;
    }
    out += point;
  }
  return out;
}

}  // namespace orrery::sql
