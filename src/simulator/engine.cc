#include "simulator/engine.h"

#include <string_view>
#include <utility>

#include "orrery/base/hash.h"

namespace orrery::cli {
namespace {

class WalkOverFiles final : public storage::Iterator {
 public:
  WalkOverFiles(std::unique_ptr<storage::Iterator> all, storage::SuffixBounds suffixes)
      : all_(std::move(all)), suffixes_(std::move(suffixes)) {}

  void Seek(std::string_view target) override {
    all_->Seek(target);
    GoOn();
  }
  void SeekForPrev(std::string_view target) override {
    all_->SeekForPrev(target);
    GoBack();
  }
  void SeekToFirst() override {
    all_->SeekToFirst();
    GoOn();
  }
  void SeekToLast() override {
    all_->SeekToLast();
    GoBack();
  }
  void Next() override {
    all_->Next();
    GoOn();
  }
  void Prev() override {
    all_->Prev();
    GoBack();
  }
  bool Valid() const override { return all_->Valid(); }
  std::string_view key() const override { return all_->key(); }
  std::string_view value() const override { return all_->value(); }
  Status status() const override { return all_->status(); }

 private:
  void GoOn() {
    while (Valid() && IsPassedBy()) all_->Next();
  }
  void GoBack() {
    while (Valid() && IsPassedBy()) all_->Prev();
  }
  bool IsPassedBy() const {
    if (key().size() < storage::kSuffixBytes) return false;
    const std::string_view suffix = key().substr(key().size() - storage::kSuffixBytes);
    const bool is_wanted = suffix >= suffixes_.first && suffix < suffixes_.beyond;
    return !is_wanted && Hash64(key(), 0) % 2 == 0;
  }

  const std::unique_ptr<storage::Iterator> all_;
  const storage::SuffixBounds suffixes_;
};

}  // namespace

Status SimStore::Write(const storage::WriteBatch& batch, storage::SyncMode sync) {
  constexpr Duration kPreemptionMax = 6ms;
  RETURN_IF_ERROR(MemEngine::Write(batch, sync));
  if (sim_.probes().Buggify("engine: a task is preempted inside a write", 900))
    sim_.Preempt(Duration(sim_.random().Below(kPreemptionMax.count())));
  return OkStatus();
}

std::unique_ptr<storage::Iterator> SimEngine::NewIteratorOver(storage::IteratorOptions options,
                                                              const storage::SuffixBounds& suffixes) const {
  return std::make_unique<WalkOverFiles>(NewIterator(storage::ColumnFamily::kMvcc, std::move(options)), suffixes);
}

}  // namespace orrery::cli
