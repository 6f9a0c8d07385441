#include "sql/types/extensions/trigrams.h"

#include <algorithm>
#include <span>
#include <string>

#include "orrery/base/work_limits.h"
#include "sql/types/text/unicode.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {

namespace {

// PostgreSQL's "legacy" CRC-32: the usual table, from the other end.
class Checksum {
 public:
  Checksum() {
    constexpr uint32_t kPolynomial = 0xEDB88320;
    for (uint32_t i = 0; i < table_.size(); ++i) {
      uint32_t word = i;
      for (int bit = 0; bit < 8; ++bit) word = (word >> 1) ^ (word & 1 ? kPolynomial : 0);
      table_[i] = word;
    }
  }
  uint32_t Of(std::string_view bytes) const {
    uint32_t sum = UINT32_MAX;
    for (const char byte : bytes) sum = table_[(sum >> 24) ^ uint8_t(byte)] ^ (sum << 8);
    return ~sum;
  }

 private:
  std::array<uint32_t, 256> table_{};
};

Trigram TrigramOf(std::string_view characters) {
  static const Checksum kChecksum;
  if (characters.size() == 3) return {{int8_t(characters[0]), int8_t(characters[1]), int8_t(characters[2])}};
  const uint32_t sum = kChecksum.Of(characters);
  return {{int8_t(sum), int8_t(sum >> 8), int8_t(sum >> 16)}};
}

// All of a text without looking for words.
void AppendTrigrams(std::string_view text, std::vector<PlacedTrigram>& out) {
  size_t starts[3] = {0, 0, 0};
  size_t end = 0;
  for (size_t characters = 1; end < text.size(); ++characters) {
    starts[0] = starts[1];
    starts[1] = starts[2];
    starts[2] = end;
    end += Utf8CharBytes(text.substr(end));
    if (characters >= 3) out.push_back({TrigramOf(text.substr(starts[0], end - starts[0]))});
  }
}

// Those of one word with two blanks before it and one behind.
void AppendWord(std::string_view word, std::vector<PlacedTrigram>& out) {
  const size_t first = out.size();
  AppendTrigrams("  " + std::string(word) + " ", out);
  out[first].begins_word = true;
  out.back().ends_word = true;
}

// Calls use(word, begin, end) for each word of a text in lower case.
template <class Use>
void ForEachWord(std::string_view lower, const Use& use) {
  for (size_t at = 0; at < lower.size();) {
    size_t end = at;
    while (end < lower.size()) {
      const size_t bytes = Utf8CharBytes(lower.substr(end));
      if (!IsAlphanumeric(Utf8CodePoint(lower.substr(end, bytes)))) break;
      end += bytes;
    }
    if (end > at) use(lower.substr(at, end - at), at, end);
    at = end < lower.size() ? end + Utf8CharBytes(lower.substr(end)) : end;
  }
}

// The pattern's stretches between wildcards.
struct PlainStretch {
  std::string text;
  bool begins = false;  // nothing can stand before it
  bool ends = false;    // nor behind it
};
std::vector<PlainStretch> PlainStretchesOf(std::string_view pattern) {
  std::vector<PlainStretch> out(1, {"", true, false});
  for (size_t i = 0; i < pattern.size(); ++i) {
    if (pattern[i] == '%' || pattern[i] == '_') {
      out.push_back({});
      continue;
    }
    if (pattern[i] == '\\' && i + 1 < pattern.size()) ++i;
    out.back().text += pattern[i];
  }
  out.back().ends = true;
  return out;
}

}  // namespace

std::vector<PlacedTrigram> PlacedTrigramsOf(std::string_view text) {
  std::vector<PlacedTrigram> out;
  const std::string lower = ToLowerText(text);
  ForEachWord(lower, [&](std::string_view word, size_t, size_t) { AppendWord(word, out); });
  return out;
}

namespace {

std::vector<Trigram> EachOnce(std::span<const PlacedTrigram> placed) {
  std::vector<Trigram> out;
  for (const PlacedTrigram& each : placed) out.push_back(each.trigram);
  std::ranges::sort(out);
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

}  // namespace

std::vector<Trigram> TrigramsOf(std::string_view text) { return EachOnce(PlacedTrigramsOf(text)); }

// A word has its blanks where the pattern says that it begins or ends there.
std::vector<Trigram> TrigramsOfPattern(std::string_view pattern) {
  std::vector<PlacedTrigram> placed;
  for (const PlainStretch& stretch : PlainStretchesOf(pattern)) {
    const std::string lower = ToLowerText(stretch.text);
    ForEachWord(lower, [&](std::string_view word, size_t begin, size_t end) {
      std::string padded = begin > 0 || stretch.begins ? "  " : "";
      padded += word;
      if (end < lower.size() || stretch.ends) padded += " ";
      AppendTrigrams(padded, placed);
    });
  }
  return EachOnce(placed);
}

namespace {

float ShareOf(size_t common, size_t first, size_t second) {
  return common == 0 ? 0.0f : float(common) / float(first + second - common);
}

}  // namespace

float SimilarityOf(std::string_view a, std::string_view b) {
  const std::vector<Trigram> first = TrigramsOf(a);
  const std::vector<Trigram> second = TrigramsOf(b);
  size_t common = 0;
  for (auto x = first.begin(), y = second.begin(); x != first.end() && y != second.end();) {
    const auto order = *x <=> *y;
    common += order == 0;
    if (order <= 0) ++x;
    if (order >= 0) ++y;
  }
  return ShareOf(common, first.size(), second.size());
}

float BestSimilarityOf(std::string_view a, std::string_view b, Stretch stretch) {
  const std::vector<Trigram> wanted = TrigramsOf(a);
  const std::vector<PlacedTrigram> placed = PlacedTrigramsOf(b);
  std::vector<Trigram> known = TrigramsOf(b);
  struct Seen {
    size_t from = SIZE_MAX;  // the stretch's start, when it was seen last
    bool is_wanted = false;
  };
  std::vector<Seen> seen(known.size());
  std::vector<size_t> number(placed.size());  // of each place's trigram in `known`
  for (size_t i = 0; i < known.size(); ++i) seen[i].is_wanted = std::ranges::binary_search(wanted, known[i]);
  for (size_t i = 0; i < placed.size(); ++i)
    number[i] = size_t(std::ranges::lower_bound(known, placed[i].trigram) - known.begin());
  const bool whole = stretch == Stretch::kWholeWords;
  float best = 0;
  for (size_t from = 0; from < placed.size(); ++from) {
    SpendWork(placed.size() - from);
    if (whole ? !placed[from].begins_word : !seen[number[from]].is_wanted) continue;
    size_t different = 0;
    size_t common = 0;
    for (size_t to = from; to < placed.size(); ++to) {
      Seen& at = seen[number[to]];
      if (at.from != from) {
        at.from = from;
        ++different;
        common += at.is_wanted;
      }
      if (float(wanted.size()) <= best * float(different)) break;  // a longer one cannot be better
      if (!whole || placed[to].ends_word) best = std::max(best, ShareOf(common, wanted.size(), different));
    }
  }
  return best;
}

}  // namespace orrery::sql
