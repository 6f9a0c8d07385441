#include "sql/types/text/normalize_functions.h"

#include <unicode/bytestream.h>
#include <unicode/normalizer2.h>
#include <unicode/uniset.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "orrery/base/assert.h"
#include "sql/types/errors.h"
#include "sql/types/text/string_helpers.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

StatusOr<const icu::Normalizer2*> NormalizerNamed(std::string_view form) {
  UErrorCode error = U_ZERO_ERROR;
  const icu::Normalizer2* normalizer = nullptr;
  if (EqualsIgnoringCase(form, "nfc")) normalizer = icu::Normalizer2::getNFCInstance(error);
  if (EqualsIgnoringCase(form, "nfd")) normalizer = icu::Normalizer2::getNFDInstance(error);
  if (EqualsIgnoringCase(form, "nfkc")) normalizer = icu::Normalizer2::getNFKCInstance(error);
  if (EqualsIgnoringCase(form, "nfkd")) normalizer = icu::Normalizer2::getNFKDInstance(error);
  if (U_FAILURE(error)) return InternalError(std::string("ICU has no normalizer: ") + u_errorName(error));
  if (normalizer == nullptr) return InvalidParameter("invalid normalization form: " + std::string(form));
  return normalizer;
}

// The characters that PostgreSQL 15 knows. Later ones are left alone, so results do not change with ICU's version.
const icu::UnicodeSet& Unicode14Characters() {
  static const icu::UnicodeSet* const kCharacters = [] {
    UErrorCode error = U_ZERO_ERROR;
    auto* const characters = new icu::UnicodeSet(icu::UnicodeString(u"[:age=14.0:]"), error);
    ORRERY_ASSERT(U_SUCCESS(error), "ICU knows Unicode 14");
    characters->freeze();
    return characters;
  }();
  return *kCharacters;
}

// ICU sorts the marks of a character by insertion, and cannot be interrupted.
Status CheckCombiningMarks(const icu::Normalizer2& form, std::string_view text) {
  constexpr size_t kMovesMax = 200'000'000;
  constexpr size_t kShortTextBytes = 16384;
  if (text.size() <= kShortTextBytes) return OkStatus();
  size_t marks = 0, moves = 0;
  uint8_t highest = 0;
  for (; !text.empty(); text.remove_prefix(Utf8CharBytes(text))) {
    const auto character = UChar32(Utf8CodePoint(text.substr(0, Utf8CharBytes(text))));
    const uint8_t order = form.getCombiningClass(character);
    if (form.hasBoundaryBefore(character)) marks = highest = 0;
    else if (order == 0 || order < highest) moves += marks;
    highest = std::max(highest, order);
    ++marks;
  }
  if (moves <= kMovesMax) return OkStatus();
  return {Code::kResourceExhausted, "54000", "a character has too many combining marks to normalize"};
}

// The arguments are a text and, optionally, the name of a form.
StatusOr<std::string> NormalizedText(Args args) {
  ASSIGN_OR_RETURN(const icu::Normalizer2* const form, NormalizerNamed(args.size() > 1 ? args[1].as_bytes() : "NFC"));
  const std::string_view text = args[0].as_bytes();
  if (std::ranges::all_of(text, [](char c) { return uint8_t(c) < 0x80; })) return std::string(text);
  RETURN_IF_ERROR(CheckCombiningMarks(*form, text));
  std::string out;
  icu::StringByteSink<std::string> sink(&out);
  UErrorCode error = U_ZERO_ERROR;
  icu::FilteredNormalizer2(*form, Unicode14Characters())
      .normalizeUTF8(0, icu::StringPiece(text.data(), int32_t(text.size())), sink, nullptr, error);
  if (U_FAILURE(error)) return InternalError(std::string("Unicode normalization failed: ") + u_errorName(error));
  return out;
}

}  // namespace

void RegisterNormalizeFunctions(EvaluatorTable& table) {
  table.Add("unicode_normalize_func", [](EvalContext&, Args args, Datum* out) -> Status {
    ASSIGN_OR_RETURN(const std::string text, NormalizedText(args));
    return SetText(text, out);
  });
  table.Add("unicode_is_normalized", [](EvalContext&, Args args, Datum* out) -> Status {
    ASSIGN_OR_RETURN(const std::string text, NormalizedText(args));
    *out = Datum::Bool(text == args[0].as_bytes());
    return OkStatus();
  });
}

}  // namespace orrery::sql
