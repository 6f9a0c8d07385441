#include "orrery/kv/api/residence.h"

#include <algorithm>
#include <array>

#include "orrery/base/assert.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/kv/api/index_of_key.h"

namespace orrery::kv {
namespace {

constexpr int kResidenceShift = 32;
constexpr uint64_t kPlainStorageMask = (uint64_t{1} << kResidenceShift) - 1;

// Only these storage IDs take five bytes: the residence, and four that are zeros for its records and ones at its end.
constexpr std::string_view kResidentKeysStart = "\x08\x05";
constexpr size_t kStorageBytes = 4;

// The residence that the key's first bytes name, even if the key lies outside its interval.
ResidenceId NamedBy(std::string_view key) {
  const bool is_named = key.size() > kResidentKeysStart.size() && key.starts_with(kResidentKeysStart);
  return ResidenceId(is_named ? uint8_t(key[kResidentKeysStart.size()]) : 0);
}

std::string_view PlainStorageIn(std::string_view key) { return key.substr(kResidentKeysStart.size() + 1); }

constexpr std::string_view kRecordsBytes("\0\0\0\0", kStorageBytes);
constexpr std::string_view kDataStartBytes("\0\0\0\1", kStorageBytes);
constexpr std::string_view kEndBytes = "\xFF\xFF\xFF\xFF";

bool IsForeign(ResidenceId holder, std::string_view key) {
  const ResidenceId residence = ResidenceOfData(key);
  return residence && residence != holder;
}

}  // namespace

ResidenceId ResidenceOf(DescriptorId storage) {
  const uint64_t number = storage.value() >> kResidenceShift;
  return ResidenceId(number <= kResidencesMax ? number : 0);
}

DescriptorId InResidence(ResidenceId residence, DescriptorId storage) {
  ORRERY_ASSERT(residence.value() <= kResidencesMax, "a residence fits in one byte of a storage ID");
  return DescriptorId(residence.value() << kResidenceShift | (storage.value() & kPlainStorageMask));
}

DescriptorId RecordsStorageOf(ResidenceId residence) { return InResidence(residence, DescriptorId()); }
DescriptorId EndStorageOf(ResidenceId residence) { return InResidence(residence, DescriptorId(kPlainStorageMask)); }

Span SpanOfResidence(ResidenceId residence) {
  return {TablePrefix(RecordsStorageOf(residence)), TablePrefix(EndStorageOf(residence))};
}

std::string DataStartOf(ResidenceId residence) { return TablePrefix(RecordsStorageOf(residence).Next()); }

ResidenceId ResidenceAround(std::string_view key) {
  const ResidenceId named = NamedBy(key);
  return named && PlainStorageIn(key) >= kRecordsBytes && PlainStorageIn(key) < kEndBytes ? named : ResidenceId();
}

ResidenceId ResidenceOfData(std::string_view key) {
  const ResidenceId around = ResidenceAround(key);
  return around && PlainStorageIn(key) >= kDataStartBytes ? around : ResidenceId();
}

ResidenceId ResidenceOfRange(std::string_view start, std::string_view end) {
  const ResidenceId around = ResidenceAround(start);
  return around && NamedBy(end) == around && PlainStorageIn(end) <= kEndBytes ? around : ResidenceId();
}

std::string StoredIn(ResidenceId residence, std::string_view key) {
  return residence ? TablePrefix(RecordsStorageOf(residence)).append(key) : std::string(key);
}

ResidenceId LocatorOf(std::string_view end_key) {
  const ResidenceId named = NamedBy(end_key);
  const bool ends_data = named && PlainStorageIn(end_key) > kDataStartBytes && PlainStorageIn(end_key) <= kEndBytes;
  return ends_data ? named : ResidenceId();
}

Span MetaRecordsAfter(ResidenceId locator, std::string_view key) {
  return {StoredIn(locator, kMetaPrefix).append(key).append(1, '\0'),
          StoredIn(locator, ordered::PrefixEnd(kMetaPrefix))};
}

bool IsResidenceBorder(std::string_view key) {
  if (!NamedBy(key)) return false;
  const std::string_view storage = PlainStorageIn(key);
  return storage == kRecordsBytes || storage == kDataStartBytes || storage == kEndBytes;
}

std::optional<std::string> MissingBorder(std::string_view start, std::string_view end, std::string_view key) {
  const ResidenceId residence = ResidenceAround(key) ? ResidenceAround(key) : LocatorOf(key);
  if (!residence) return std::nullopt;
  const Span whole = SpanOfResidence(residence);
  for (const std::string& border : std::array{whole.start, DataStartOf(residence), whole.end}) {
    if (start < border && border < end) return border;
  }
  return std::nullopt;
}

void WidenForeignSpans(ResidenceId holder, std::vector<Span>& spans) {
  bool has_widened = false;
  for (Span& span : spans) {
    if (!IsForeign(holder, span.start) && !IsForeign(holder, span.end)) continue;
    has_widened = true;
    if (span.is_point()) span.end = span.start + '\0';
    if (IsForeign(holder, span.start)) span.start.resize(IndexOfKey(span.start).size());
    const std::string_view last_index = IndexOfKey(span.end);
    if (IsForeign(holder, span.end) && last_index.size() < span.end.size()) span.end = ordered::PrefixEnd(last_index);
  }
  if (has_widened) spans.erase(std::unique(spans.begin(), spans.end()), spans.end());
}

}  // namespace orrery::kv
