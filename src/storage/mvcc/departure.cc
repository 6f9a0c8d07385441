#include "orrery/storage/mvcc/departure.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "orrery/base/wire.h"
#include "storage/mvcc/departure_list.h"
#include "storage/mvcc/internal.h"

namespace orrery::storage {
namespace {

struct DepartureList {
  std::vector<Departure> departures;  // by step
  template <class V>
  void Visit(V& v) {
    v(1, departures);
  }
};

}  // namespace

std::string internal::EncodeDepartures(std::vector<Departure> departures) {
  return departures.empty() ? std::string() : wire::Encode(DepartureList{std::move(departures)});
}

StatusOr<std::vector<Departure>> internal::DecodeDepartures(std::string_view bytes,
                                                            const std::vector<SequenceRange>* ignored) {
  DepartureList list;
  if (!bytes.empty() && !wire::Decode(bytes, list).ok()) return DataLossError("malformed departures in a version");
  std::erase_if(list.departures, [&](const Departure& one) { return internal::IsIgnored(one.sequence, ignored); });
  return std::move(list.departures);
}

// Versions come newest first, so the last departure found is the row's own: the others are of its successors.
StatusOr<RowFate> MvccTraceRow(const Reader& reader, std::string_view key, const RowAtKey& row) {
  const std::string prefix = KeyPrefix(key);
  LockRecord intent;
  ASSIGN_OR_RETURN(const bool has_intent, internal::ReadIntent(reader, prefix, intent));
  std::string end = VersionKey(key, row.ts);
  if (row.step != 0) end.push_back('\0');  // the transaction that moved it here may have gone on with it
  RowFate fate;
  const auto versions = reader.NewIterator(ColumnFamily::kMvcc, {prefix, end});
  for (versions->SeekToFirst(); versions->Valid(); versions->Next()) {
    std::string_view found;
    Timestamp ts;
    if (!SplitVersionKey(versions->key(), found, ts)) return DataLossError("malformed version key");
    if (has_intent && ts == intent.txn.write_ts) continue;
    if (fate.ts.IsZero()) fate.ts = ts;
    VersionValue version;
    RETURN_IF_ERROR(DecodeVersionValue(versions->key(), versions->value(), version));
    ASSIGN_OR_RETURN(std::vector<Departure> departures, internal::DecodeDepartures(version.departures, nullptr));
    const uint32_t arrived = ts == row.ts ? row.step : 0;
    const auto first = std::ranges::find_if(departures, [&](const Departure& one) { return one.step > arrived; });
    if (first != departures.end()) {
      fate = {.ts = ts, .left = std::move(*first)};
    } else if (version.tombstone) {
      fate = {.ts = ts, .left = Departure{}};
    }
  }
  RETURN_IF_ERROR(versions->status());
  return fate;
}

}  // namespace orrery::storage
