#include "storage/engine/bulk/checked_walk.h"

#include <algorithm>
#include <utility>

namespace orrery::storage {
namespace {

class CheckedWalk final : public Iterator {
 public:
  CheckedWalk(std::unique_ptr<Iterator> walk, WalkEvidence evidence)
      : evidence_(std::move(evidence)),
        walk_(std::move(walk)),
        landmarks_end_(evidence_.bounds.upper.empty() ? evidence_.landmarks->end() : Find(evidence_.bounds.upper)),
        landmark_(landmarks_end_) {}

  void Seek(std::string_view target) override {
    StartAt(std::max<std::string_view>(target, evidence_.bounds.lower));
    walk_->Seek(target);
    CheckMove();
  }
  void SeekToFirst() override {
    StartAt(evidence_.bounds.lower);
    walk_->SeekToFirst();
    CheckMove();
  }
  void Next() override {
    if (buffer_.size() <= key_.size()) buffer_.resize(key_.size() + 1);
    buffer_[key_.copy(buffer_.data(), key_.size())] = '\0';
    from_ = {buffer_.data(), key_.size() + 1};
    walk_->Next();
    CheckMove();
  }
  void SeekForPrev(std::string_view target) override {
    walk_->SeekForPrev(target);
    AfterBackwardMove();
  }
  void SeekToLast() override {
    walk_->SeekToLast();
    AfterBackwardMove();
  }
  void Prev() override {
    walk_->Prev();
    AfterBackwardMove();
  }
  bool Valid() const override { return is_valid_; }
  std::string_view key() const override { return key_; }
  std::string_view value() const override { return walk_->value(); }
  Status status() const override { return status_; }

 private:
  using Landmark = std::vector<std::string>::const_iterator;

  Landmark Find(std::string_view key) const {
    return std::lower_bound(evidence_.landmarks->begin(), evidence_.landmarks->end(), key);
  }
  void StartAt(std::string_view key) {
    from_ = buffer_.assign(key);
    landmark_ = std::min(Find(key), landmarks_end_);
  }
  // An error lasts, so that a later seek cannot hide it from a caller that checks the status at the end.
  void ReadPosition() {
    is_valid_ = status_.ok() && walk_->Valid();
    if (is_valid_) key_ = walk_->key();
    else if (status_.ok()) status_ = walk_->status();
  }
  void AfterBackwardMove() {
    ReadPosition();
    if (is_valid_) StartAt(std::string(key_) + '\0');
  }
  void CheckMove() {
    ReadPosition();
    if (is_valid_ && (landmark_ == landmarks_end_ || key_ < *landmark_)) return;
    if (status_.ok()) status_ = CheckLandmarks();
    if (status_.ok() && !is_valid_) status_ = CheckEnd();
    is_valid_ = is_valid_ && status_.ok();
  }

  bool IsWanted(std::string_view key) const {
    if (!evidence_.suffixes) return true;
    const std::string_view suffix = key.substr(key.size() - std::min(key.size(), kSuffixBytes));
    return suffix >= evidence_.suffixes->first && suffix < evidence_.suffixes->beyond;
  }
  Status CheckAbsent(std::string_view key) const {
    if (!IsWanted(key)) return OkStatus();
    ASSIGN_OR_RETURN(const bool exists, evidence_.exists(key));
    return exists ? Status(Code::kDataLoss, "XX001", "a scan of the store has skipped rows") : OkStatus();
  }
  Status CheckLandmarks() {
    for (; landmark_ != landmarks_end_ && (!is_valid_ || *landmark_ <= key_); ++landmark_)
      if (!is_valid_ || *landmark_ != key_) RETURN_IF_ERROR(CheckAbsent(*landmark_));
    return OkStatus();
  }
  Status CheckEnd() {
    if (confirmed_end_ && from_ >= *confirmed_end_) return OkStatus();
    confirmed_end_ = from_;
    const std::unique_ptr<Iterator> rest = evidence_.walk_again();
    for (rest->Seek(from_); rest->Valid(); rest->Next()) RETURN_IF_ERROR(CheckAbsent(rest->key()));
    return rest->status();
  }

  const WalkEvidence evidence_;  // holds the snapshot, and so outlives the walk
  const std::unique_ptr<Iterator> walk_;
  const Landmark landmarks_end_;
  Landmark landmark_;  // the first that lies ahead
  std::string buffer_;
  std::string_view from_;  // in buffer_: the lowest key at which the last forward move could have stopped
  std::optional<std::string> confirmed_end_;
  std::string_view key_;
  bool is_valid_ = false;
  Status status_;
};

class EarlyEndingWalk final : public Iterator {
 public:
  explicit EarlyEndingWalk(std::unique_ptr<Iterator> walk) : walk_(std::move(walk)) {}
  void Seek(std::string_view target) override { walk_->Seek(target); }
  void SeekForPrev(std::string_view target) override { walk_->SeekForPrev(target); }
  void SeekToFirst() override { walk_->SeekToFirst(); }
  void SeekToLast() override { walk_->SeekToLast(); }
  void Next() override { walk_->Next(); }
  void Prev() override { walk_->Prev(); }
  bool Valid() const override { return walk_->Valid() && value().find(kPlantedEnd) == std::string_view::npos; }
  std::string_view key() const override { return walk_->key(); }
  std::string_view value() const override { return walk_->value(); }
  Status status() const override { return walk_->status(); }

 private:
  const std::unique_ptr<Iterator> walk_;
};

}  // namespace

std::unique_ptr<Iterator> CheckWalk(std::unique_ptr<Iterator> walk, WalkEvidence evidence) {
  return std::make_unique<CheckedWalk>(std::move(walk), std::move(evidence));
}

std::unique_ptr<Iterator> PlantEarlyEnd(std::unique_ptr<Iterator> walk) {
  return std::make_unique<EarlyEndingWalk>(std::move(walk));
}

}  // namespace orrery::storage
