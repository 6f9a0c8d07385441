#include "sql/types/text/collator.h"

#include <unicode/ucol.h>
#include <unicode/uloc.h>
#include <unicode/ustring.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "orrery/base/assert.h"
#include "orrery/base/work_limits.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/citext.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/type.h"
#include "sql/types/text/collator_cache.h"
#include "sql/types/text/mark_runs.h"
#include "sql/types/text/string_helpers.h"
#include "sql/types/text/unicode.h"
#include "sql/types/value_order.h"

namespace orrery::sql {
namespace {

// ICU has rules for every name: those of the root for one that it does not know.
const UCollator* CollatorOf(const CollationRules& rules) {
  UCollator* known = rules.collator.load(std::memory_order_acquire);
  if (known != nullptr) [[likely]]
    return known;
  UErrorCode status = U_ZERO_ERROR;
  UCollator* const opened = ucol_open(rules.collation.locale.c_str(), &status);
  ORRERY_ASSERT(U_SUCCESS(status) && opened != nullptr, "ICU has rules for a locale that it has had before");
  const auto has = [&](UColAttribute name, UColAttributeValue value) {
    return ucol_getAttribute(opened, name, &status) == value;
  };
  rules.compares_keys.store(has(UCOL_ALTERNATE_HANDLING, UCOL_SHIFTED) || has(UCOL_FRENCH_COLLATION, UCOL_ON) ||
                                has(UCOL_STRENGTH, UCOL_IDENTICAL),
                            std::memory_order_relaxed);
  if (rules.collator.compare_exchange_strong(known, opened, std::memory_order_acq_rel)) return opened;
  ucol_close(opened);  // another thread was quicker
  return known;
}

// Returns the text that the collator can process in linear time. `buffer` may own it.
std::string_view WithShortMarkRuns(const UCollator* collator, std::string_view text, std::string& buffer) {
  constexpr size_t kCheapBytesMax = 100;
  if (text.size() <= kCheapBytesMax) [[likely]]
    return text;
  SpendWork(text.size());
  if (!MayHaveLongMarkRun(text)) return text;
  UErrorCode status = U_ZERO_ERROR;
  const bool normalizes = ucol_getAttribute(collator, UCOL_NORMALIZATION_MODE, &status) == UCOL_ON;
  buffer = SplitLongMarkRuns(text, normalizes ? MarkOrder::kCanonical : MarkOrder::kAsWritten);
  return buffer;
}

using Utf16 = std::vector<UChar>;

Utf16 ToUtf16(std::string_view text) {
  Utf16 out(text.size() + 1);  // a character takes no more units than bytes
  int32_t size = 0;
  UErrorCode status = U_ZERO_ERROR;
  u_strFromUTF8(out.data(), int32_t(out.size()), &size, text.data(), int32_t(text.size()), &status);
  out.resize(size_t(size));
  return out;
}

std::string ToUtf8(const Utf16& text) {
  std::string out(text.size() * 3, '\0');
  int32_t size = 0;
  UErrorCode status = U_ZERO_ERROR;
  u_strToUTF8(out.data(), int32_t(out.size()), &size, text.data(), int32_t(text.size()), &status);
  out.resize(size_t(size));
  return out;
}

std::string MapByIcu(const std::string& locale, Letters to, std::string_view text) {
  const Utf16 in = ToUtf16(text);
  Utf16 out(in.size() + 16);
  while (true) {
    UErrorCode status = U_ZERO_ERROR;
    const auto room = int32_t(out.size());
    const auto length = int32_t(in.size());
    const char* const name = locale.c_str();
    const int32_t size = to == Letters::kUpper ? u_strToUpper(out.data(), room, in.data(), length, name, &status)
                         : to == Letters::kLower
                             ? u_strToLower(out.data(), room, in.data(), length, name, &status)
                             : u_strToTitle(out.data(), room, in.data(), length, nullptr, name, &status);
    const bool fits = status != U_BUFFER_OVERFLOW_ERROR;
    // ICU opens a collator for some very long names for which it finds no rules on words.
    if (fits && U_FAILURE(status) && !locale.empty()) return MapByIcu("", to, text);
    out.resize(size_t(size));
    if (fits) return ToUtf8(out);
  }
}

std::string MapAscii(Letters to, std::string_view text) {
  std::string out(text);
  bool in_word = false;
  for (char& c : out) {
    c = to == Letters::kUpper || (to == Letters::kTitle && !in_word) ? AsciiUpper(c) : AsciiLower(c);
    in_word = IsAlpha(c) || IsDigit(c);
  }
  return out;
}

}  // namespace

Status CheckIcuLocale(std::string_view locale) {
  UErrorCode status = U_ZERO_ERROR;
  UCollator* const collator = ucol_open(std::string(locale).c_str(), &status);
  if (collator != nullptr) ucol_close(collator);
  if (U_SUCCESS(status)) return OkStatus();
  return {Code::kInvalidArgument, "22023",
          "could not open collator for locale \"" + std::string(locale) + "\": " + u_errorName(status)};
}

std::string CollationVersion(Oid collation) {
  const CollationRules* const rules = FindRules(collation);
  if (rules == nullptr || !rules->collation.is_icu()) return "";
  UVersionInfo version;
  ucol_getVersion(CollatorOf(*rules), version);
  char text[U_MAX_VERSION_STRING_LENGTH];
  u_versionToString(version, text);
  return text;
}

namespace {

void AppendKeyOf(const UCollator* collator, std::string_view text, std::string& out) {
  std::string buffer;
  const Utf16 units = ToUtf16(WithShortMarkRuns(collator, text, buffer));
  const size_t begin = out.size();
  out.resize(begin + units.size() * 4 + 16);
  while (true) {
    const auto room = int32_t(out.size() - begin);
    const int32_t size = ucol_getSortKey(collator, units.data(), int32_t(units.size()),
                                         reinterpret_cast<uint8_t*>(out.data() + begin), room);
    ORRERY_ASSERT(size > 0, "ICU makes a sort key of every text");
    out.resize(begin + size_t(size));
    if (size > room) continue;
    out.pop_back();  // a zero
    return;
  }
}

// The result is the order of the sort keys, on which indexes and hashes rely. ICU's direct comparison skips a common
// prefix, and under some options then weighs the marks that follow it differently.
std::strong_ordering CompareByIcu(const CollationRules& rules, std::string_view a, std::string_view b) {
  const UCollator* const collator = CollatorOf(rules);
  const auto is_ascii = [](char c) { return uint8_t(c) < 0x80; };
  std::string left_buffer, right_buffer;
  if (rules.compares_keys.load(std::memory_order_relaxed) &&
      !(std::ranges::all_of(a, is_ascii) && std::ranges::all_of(b, is_ascii))) {
    AppendKeyOf(collator, a, left_buffer);
    AppendKeyOf(collator, b, right_buffer);
    return left_buffer.compare(right_buffer) <=> 0;
  }
  const std::string_view left = WithShortMarkRuns(collator, a, left_buffer);
  const std::string_view right = WithShortMarkRuns(collator, b, right_buffer);
  UErrorCode status = U_ZERO_ERROR;
  const UCollationResult order =
      ucol_strcollUTF8(collator, left.data(), int32_t(left.size()), right.data(), int32_t(right.size()), &status);
  return U_SUCCESS(status) ? int(order) <=> 0 : std::strong_ordering::equal;
}

// By ICU's rules, and where they see no difference by the bytes.
std::strong_ordering CompareByRules(const CollationRules& rules, std::string_view a, std::string_view b) {
  if (a == b) return std::strong_ordering::equal;
  const std::strong_ordering order = CompareByIcu(rules, a, b);
  return std::is_neq(order) || rules.collation.nondeterministic ? order : a.compare(b) <=> 0;
}

}  // namespace

void AppendSortKey(Oid collation, std::string_view text, std::string& out) {
  const CollationRules* const rules = FindRules(collation);
  ORRERY_ASSERT(rules != nullptr, "a collation is registered before keys are made by it");
  AppendKeyOf(CollatorOf(*rules), text, out);
}

std::string ComparedText(Oid plain_type, std::string_view text) {
  if (plain_type == oid::kBpchar) return std::string(WithoutTrailingBlanks(text));
  return plain_type == kCitext ? ToLowerText(text) : std::string(text);
}

std::strong_ordering CompareCollated(Oid type, const Datum& a, const Datum& b) {
  const Oid plain = PlainType(type);
  const Oid collation = CollationOfType(type);
  if (const Oid element = ElementTypeOf(plain); element != oid::kInvalid)
    return CompareArraysAs(CollatedType(element, collation), a, b);
  const CollationRules* const rules = FindRules(collation);
  if (rules == nullptr || !rules->collation.is_icu()) return CompareDatums(plain, a, b);
  if (plain == oid::kText || plain == oid::kVarchar) [[likely]]
    return CompareByRules(*rules, a.as_bytes(), b.as_bytes());
  return CompareByRules(*rules, ComparedText(plain, a.as_bytes()), ComparedText(plain, b.as_bytes()));
}

bool KnowsAsciiAlone(Oid collation) {
  if (const Collation* const made = collation >= kFirstUserOid ? FindCollation(collation) : nullptr)
    return made->builtin_locale == "C";
  return collation == kCCollation || collation == kPosixCollation || collation == kUcsBasicCollation;
}

std::string MapCase(Oid collation, Letters to, std::string_view text) {
  if (KnowsAsciiAlone(collation)) return MapAscii(to, text);
  if (SortsByRules(collation)) return MapByIcu(FindCollation(collation)->locale, to, text);
  return to == Letters::kUpper ? ToUpperText(text) : to == Letters::kLower ? ToLowerText(text) : ToInitcapText(text);
}

}  // namespace orrery::sql
