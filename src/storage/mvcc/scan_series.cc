#include "orrery/storage/mvcc/scan_series.h"

#include <algorithm>
#include <utility>

#include "orrery/base/assert.h"
#include "orrery/base/knobs.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::storage {
namespace {

// A part of another iterator's keys, for forward scans. It never moves that iterator past its own upper bound.
class SharedVersions final : public Iterator {
 public:
  SharedVersions(Iterator& all, IteratorOptions bounds) : all_(all), bounds_(std::move(bounds)) {}

  // Precondition: the shared iterator has passed no entry within the bounds.
  void SeekToFirst() override {
    for (int steps = 0; all_.Valid() && all_.key() < bounds_.lower; ++steps) {
      if (steps == Knob<int>("mvcc.series_steps_max")) return all_.Seek(bounds_.lower);
      all_.Next();
    }
  }
  void Seek(std::string_view target) override {
    all_.Seek(std::clamp<std::string_view>(target, bounds_.lower, bounds_.upper));
  }
  void Next() override { all_.Next(); }
  void SeekForPrev(std::string_view /*target*/) override { Prev(); }
  void SeekToLast() override { Prev(); }
  void Prev() override { ORRERY_ASSERT(false, "only forward scans share an iterator"); }
  bool Valid() const override { return all_.Valid() && all_.key() < bounds_.upper; }
  std::string_view key() const override { return all_.key(); }
  std::string_view value() const override { return all_.value(); }
  Status status() const override { return all_.status(); }

 private:
  Iterator& all_;
  const IteratorOptions bounds_;
};

}  // namespace

ScanSeries::ScanSeries(const Reader& reader, std::string_view end) : reader_(reader), upper_(KeyPrefix(end)) {}

std::unique_ptr<Iterator> ScanSeries::Share(IteratorOptions bounds) {
  if (unshared_++ < Knob("mvcc.unshared_scans_max") || bounds.upper > upper_) return nullptr;
  const bool is_first = versions_ == nullptr;
  if (is_first) versions_ = reader_.NewIterator(ColumnFamily::kMvcc, {"", upper_});
  if (is_first || bounds.lower < passed_) versions_->Seek(bounds.lower);
  passed_ = bounds.upper;
  return std::make_unique<SharedVersions>(*versions_, std::move(bounds));
}

}  // namespace orrery::storage
