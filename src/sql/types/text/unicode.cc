#include "sql/types/text/unicode.h"

#include <algorithm>

#include "sql/types/text/string_helpers.h"
#include "sql/types/text/unicode_tables.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

uint32_t Mapped(std::span<const CaseRun> runs, uint32_t c) {
  const auto next = std::ranges::upper_bound(runs, c, {}, &CaseRun::first);
  if (next == runs.begin()) return c;
  const CaseRun& run = *std::prev(next);
  const bool is_member = c <= run.last && (c - run.first) % run.step == 0;
  return is_member ? uint32_t(int64_t(c) + run.shift) : c;
}

bool IsIn(CharClass which, uint32_t c) {
  const auto ranges = CodeRangesOf(which);
  const auto next = std::ranges::upper_bound(ranges, c, {}, &CodeRange::first);
  return next != ranges.begin() && c <= std::prev(next)->last;
}

// Maps each character; ASCII needs no table.
template <char (*kAscii)(char), uint32_t (*kOther)(uint32_t)>
std::string MapText(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const std::string_view c = text.substr(0, Utf8CharBytes(text));
    text.remove_prefix(c.size());
    if (c.size() == 1) {
      out += kAscii(c[0]);
    } else {
      AppendUtf8(out, kOther(Utf8CodePoint(c)));
    }
  }
  return out;
}

}  // namespace

uint32_t ToUpper(uint32_t c) { return Mapped(RunsToUpper(), c); }
uint32_t ToLower(uint32_t c) { return Mapped(RunsToLower(), c); }
bool IsAlphanumeric(uint32_t c) { return (c >= '0' && c <= '9') || IsIn(CharClass::kAlpha, c); }

std::string ToUpperText(std::string_view text) { return MapText<AsciiUpper, ToUpper>(text); }
std::string ToLowerText(std::string_view text) { return MapText<AsciiLower, ToLower>(text); }

std::string ToInitcapText(std::string_view text) {
  std::string out;
  bool in_word = false;
  while (!text.empty()) {
    const std::string_view c = text.substr(0, Utf8CharBytes(text));
    text.remove_prefix(c.size());
    const uint32_t point = Utf8CodePoint(c);
    AppendUtf8(out, in_word ? ToLower(point) : ToUpper(point));
    in_word = IsAlphanumeric(point);
  }
  return out;
}

}  // namespace orrery::sql
