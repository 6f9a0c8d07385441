// The reads that only fill caches: which keys they take, and when.
#include "kv/replica/eval/overlapped_reads.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>

#include "orrery/base/knobs.h"
#include "orrery/runtime/sim/simulator.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::kv::eval {
namespace {

// Notes the keys that are looked up, and cannot read the key "x".
class NotingReader final : public storage::Reader {
 public:
  explicit NotingReader(std::string& keys) : keys_(keys) {}
  StatusOr<bool> GetInto(storage::ColumnFamily, std::string_view, std::string&) const override { return false; }
  std::unique_ptr<storage::Iterator> NewIterator(storage::ColumnFamily, storage::IteratorOptions) const override {
    return nullptr;
  }
  StatusOr<bool> SeekInPrefix(storage::ColumnFamily, std::string_view target, size_t prefix_bytes, std::string&,
                              std::string&) const override {
    if (!storage::AppendUserKey(keys_, target.substr(0, prefix_bytes)) || keys_.back() == 'x')
      return DataLossError("unreadable");
    return false;
  }

 private:
  std::string& keys_;
};

// Returns the keys that were read for the requests from `first` on, or the error.
std::string Fetched(std::string_view knobs, std::string_view keys, size_t first) {
  EXPECT_TRUE(SetKnobs(knobs).ok());
  BatchRequest batch;
  for (const char key : keys) batch.requests.emplace_back(GetRequest{std::string(1, key)});
  std::string fetched;
  const NotingReader reader(fetched);
  const Status status = runtime::Simulator(1, {}).Run([&](const runtime::Context& context) {
    OverlappedReads reads(context, reader, batch);
    for (size_t i = first; i < keys.size(); ++i) RETURN_IF_ERROR(reads.Before(i));
    return OkStatus();
  });
  EXPECT_TRUE(SetKnobs("").ok());
  std::ranges::sort(fetched);
  return status.ok() ? fetched : "error";
}

TEST(OverlappedReads, FetchesEachRemainingKeyOnceIfTheDiskIsMet) {
  constexpr std::string_view kCold = "eval.serial_disk_waits_max=low";
  EXPECT_EQ(Fetched("", "abcdefgh", 0), "");
  EXPECT_EQ(Fetched(kCold, "abcdefghijklmnopqrstuvw", 2), "cdefghijklmnopqrstuvw");
  EXPECT_EQ(Fetched(kCold, "abcdefgh", 5), "");
  EXPECT_EQ(Fetched(kCold, "abcxefgh", 0), "error");
}

}  // namespace
}  // namespace orrery::kv::eval
