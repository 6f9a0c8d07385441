// WriteBatch: an ordered list of changes that reach the engine together or not at all. Its serialised form is
// what a Raft command carries (docs/formats/storage.md), so a batch is one string that only grows.
//
// Thread safety: none; one owner at a time. Invariant: bytes() always holds well-formed operations, since
// bytes from elsewhere come in through FromBytes alone, which checks them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/base/status_or.h"

namespace orrery::storage {

// The four parts of a store (docs/formats/storage.md): each an ordered map of its own, all under one WAL.
enum class ColumnFamily : uint8_t {
  kRaft = 0,   // log entries, HardState, truncated state, by range id
  kState = 1,  // store-local and range-local records: identity, descriptor, lease, applied state, txn records
  kLock = 2,   // replicated locks: intents, exclusive and shared locks
  kMvcc = 3,   // versions of user keys
};
inline constexpr size_t kColumnFamilyCount = 4;

struct LoadExtents;

class WriteBatch {
 public:
  enum class OpKind : uint8_t { kPut = 0, kDelete = 1, kDeleteRange = 2 };
  // One operation; the views point into the batch and live until it changes. The value of a lock lives only until the
  // next operation is read.
  struct Op {
    OpKind kind;
    ColumnFamily cf;
    std::string_view key;    // kDeleteRange: first key deleted
    std::string_view value;  // kPut: the value; kDeleteRange: the first key after `key` that stays
  };

  void Put(ColumnFamily cf, std::string_view key, std::string_view value);
  // The same with what append(std::string& out) adds to `out`: written where it stays, not copied. `bytes_about`: its size, for the
  // room to leave; a wrong one costs a copy.
  template <class F>
  void PutAppended(ColumnFamily cf, std::string_view key, size_t bytes_about, F&& append) {
    const size_t room = BeginValue(cf, key, bytes_about);
    const size_t value = bytes_.size();
    append(bytes_);
    EndValue(value, room);
  }
  // A Put into kLock that stores only the first four bytes of the value, its checksum. Precondition: the rest equals
  // that of the batch's previous put into kLock. Releases before cluster version 25 cannot read such a batch.
  void PutSimilarLock(std::string_view key, std::string_view value);
  void Delete(ColumnFamily cf, std::string_view key);
  // Deletes [begin, end). Only for the removal of whole replicas (B56); an empty interval is no operation.
  void DeleteRange(ColumnFamily cf, std::string_view begin, std::string_view end);
  // Adds the operations of `other` after ours.
  void Append(const WriteBatch& other);
  void Clear();
  // About so many bytes will be added.
  void ReserveFor(size_t bytes);
  // A promise of the writer, no part of the serialised form: each version put here (kMvcc) is the newest of its key
  // by then. So it is with the effects of commands: their evaluation has looked.
  void PromiseNewestVersions() { newest_versions_ = true; }
  bool has_newest_versions() const { return newest_versions_; }

  // Whether it holds puts into kMvcc and kLock alone, in each of them by ascending key, each key once.
  bool IsLoad() const;
  // What TakeLoad has found, so that a load is examined once. Null after any change of the batch.
  const LoadExtents* known_extents() const { return extents_at_ == bytes_.size() ? extents_.get() : nullptr; }
  void set_known_extents(std::shared_ptr<const LoadExtents> extents) {
    extents_ = std::move(extents);
    extents_at_ = bytes_.size();
  }
  // Takes the operations out for which goes(const Op&) holds. They, and those that stay, keep their order. All puts
  // into kLock must go, or none.
  template <class F>
  WriteBatch TakeOut(F&& goes) {
    WriteBatch taken;
    extents_.reset();
    size_t kept = 0;
    Walk walk{bytes_};
    Op op;
    while (!walk.rest.empty()) {
      const std::string_view from = walk.rest;
      NextOp(walk, op);
      const std::string_view bytes = from.substr(0, from.size() - walk.rest.size());
      if (goes(static_cast<const Op&>(op))) {
        taken.bytes_.append(bytes);
        ++taken.op_count_;
        if (op.cf == ColumnFamily::kLock && op.kind == OpKind::kPut)
          taken.omitted_bytes_ += std::exchange(omitted_bytes_, 0);
      } else {
        if (op.cf == ColumnFamily::kLock) walk.CopyLock();  // before the move overwrites it
        if (bytes_.data() + kept != bytes.data()) std::memmove(bytes_.data() + kept, bytes.data(), bytes.size());
        kept += bytes.size();
      }
    }
    bytes_.resize(kept);
    op_count_ -= taken.op_count_;
    return taken;
  }

  bool empty() const { return bytes_.empty(); }
  size_t op_count() const { return op_count_; }
  const std::string& bytes() const { return bytes_; }
  size_t expanded_bytes() const { return bytes_.size() + omitted_bytes_; }  // with the whole values of similar locks
  std::string TakeBytes() &&;

  // Reads a serialised batch; DataLoss if it is malformed.
  static StatusOr<WriteBatch> FromBytes(std::string bytes);

  // Calls f(const Op&) for each operation in order, beginning at byte `offset` of bytes() (an operation's
  // border, such as an earlier bytes().size()).
  template <class F>
  void ForEach(F&& f, size_t offset = 0) const {
    Walk walk{std::string_view(bytes_).substr(offset)};
    Op op;
    while (!walk.rest.empty()) {
      NextOp(walk, op);
      f(static_cast<const Op&>(op));
    }
  }

 private:
  struct Walk {
    std::string_view rest;
    std::string_view lock = {};  // the value of the latest put into kLock; it is in the batch or in `copy`
    std::string copy = {};
    void CopyLock() {
      if (lock.data() != copy.data()) lock = copy.assign(lock);
    }
  };

  void AppendOp(OpKind kind, ColumnFamily cf, std::string_view key);
  size_t BeginValue(ColumnFamily cf, std::string_view key, size_t bytes_about);  // bytes left for its length
  void EndValue(size_t value, size_t room);
  static bool ReadOp(std::string_view& rest, Op& op);
  void NextOp(Walk& walk, Op& op) const;
  std::string_view WholeLockBefore(const char* at) const;

  std::string bytes_;
  size_t op_count_ = 0;
  size_t omitted_bytes_ = 0;
  std::shared_ptr<const LoadExtents> extents_;  // reset whenever bytes_ shrinks
  size_t extents_at_ = 0;
  bool newest_versions_ = false;
};

}  // namespace orrery::storage
