#include "sql/types/text/mark_runs.h"

#include <unicode/normalizer2.h>
#include <unicode/uchar.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "orrery/base/assert.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

constexpr size_t kMarksInRunMax = 30;

UChar32 FirstCharacterOf(std::string_view text) { return UChar32(Utf8CodePoint(text.substr(0, Utf8CharBytes(text)))); }

// Some Tibetan vowels have the combining class 0, but decompose into marks.
bool ContinuesMarkRun(UChar32 character) {
  return u_getIntPropertyValue(character, UCHAR_LEAD_CANONICAL_COMBINING_CLASS) != 0;
}

class MarkRunWriter {
 public:
  explicit MarkRunWriter(MarkOrder order) : order_(order) {}

  void Add(UChar32 character) {
    if (ContinuesMarkRun(character)) return marks_.push_back(character);
    WriteRun();
    AppendUtf8(out_, uint32_t(character));
  }

  std::string Finish() {
    WriteRun();
    return std::move(out_);
  }

 private:
  void WriteRun() {
    constexpr uint32_t kGraphemeJoiner = 0x34F;
    if (order_ == MarkOrder::kCanonical && marks_.size() > 1)
      std::ranges::stable_sort(marks_, {}, [](UChar32 mark) { return u_getCombiningClass(mark); });
    for (size_t i = 0; i < marks_.size(); ++i) {
      if (i > 0 && i % kMarksInRunMax == 0) AppendUtf8(out_, kGraphemeJoiner);
      AppendUtf8(out_, uint32_t(marks_[i]));
    }
    marks_.clear();
  }

  const MarkOrder order_;
  std::vector<UChar32> marks_;
  std::string out_;
};

}  // namespace

bool MayHaveLongMarkRun(std::string_view text) {
  constexpr size_t kUnsplitBytesMax = 1000;
  // Two samples fall into a long run: a mark has two bytes or more, and may decompose into two; its base can add three.
  constexpr size_t kStrideBytes = (kMarksInRunMax - 3) / 2;
  if (text.size() <= kUnsplitBytesMax) return false;
  const auto is_in_mark = [&](size_t at) {
    if (uint8_t(text[at]) < 0x80) return false;
    while (at > 0 && (uint8_t(text[at]) & 0xC0) == 0x80) --at;
    return ContinuesMarkRun(FirstCharacterOf(text.substr(at)));
  };
  for (size_t at = kStrideBytes; at < text.size(); at += kStrideBytes)
    if (is_in_mark(at) && is_in_mark(at - kStrideBytes)) return true;
  return false;
}

std::string SplitLongMarkRuns(std::string_view text, MarkOrder order) {
  UErrorCode status = U_ZERO_ERROR;
  const icu::Normalizer2* const decomposer = icu::Normalizer2::getNFDInstance(status);
  ORRERY_ASSERT(U_SUCCESS(status), "ICU has the data of its normalizers");
  MarkRunWriter writer(order);
  icu::UnicodeString parts;
  for (; !text.empty(); text.remove_prefix(Utf8CharBytes(text))) {
    const UChar32 character = FirstCharacterOf(text);
    if (order == MarkOrder::kAsWritten || decomposer->getDecomposition(character, parts) == 0) {
      writer.Add(character);
      continue;
    }
    for (int32_t i = 0; i < parts.length(); i = parts.moveIndex32(i, 1)) writer.Add(parts.char32At(i));
  }
  return writer.Finish();
}

}  // namespace orrery::sql
