#include "orrery/storage/engine/write_batch.h"

#include <algorithm>

#include "orrery/base/assert.h"
#include "orrery/base/wire.h"
#include "orrery/storage/load.h"

namespace orrery::storage {
namespace {

// An operation: one byte (kind << 4 | column family), then key and, except for kDelete, value, each a varint
// length and the bytes.
constexpr uint8_t kKindShift = 4;
constexpr uint8_t kFamilyMask = 0x0F;
// As a put into kLock, but its value replaces only the beginning of the previous one's. ForEach shows it as a put.
constexpr auto kPutSimilar = WriteBatch::OpKind{3};
constexpr uint8_t kPutSimilarHead = uint8_t(kPutSimilar) << kKindShift | uint8_t(ColumnFamily::kLock);
constexpr size_t kSimilarLockHeadBytes = 4;
constexpr size_t kShortMax = 0x7F;  // its length is one byte, as that of nearly all keys is
// Prefetched: each length depends on the one before, which hides the stream from the CPU.
constexpr size_t kBytesAhead = 1024;

void AppendBytes(std::string& out, std::string_view bytes) {
  wire::AppendVarint(out, bytes.size());
  out.append(bytes);
}

bool ReadBytes(std::string_view& in, std::string_view& bytes) {
  uint64_t size = 0;
  if (!in.empty() && uint8_t(in.front()) <= kShortMax) {
    size = uint8_t(in.front());
    in.remove_prefix(1);
  } else if (!wire::ReadVarint(in, size)) {
    return false;
  }
  if (size > in.size()) return false;
  bytes = in.substr(0, size);
  in.remove_prefix(size);
  return true;
}

// One of very many, as a load has them: written in one step.
constexpr size_t kManyBytes = 4096;
void AppendShortPut(std::string& out, uint8_t head, std::string_view key, std::string_view value) {
  char op[3 + 2 * kShortMax];
  char* to = op;
  *to++ = char(head);
  *to++ = char(key.size());
  to = std::copy(key.begin(), key.end(), to);
  *to++ = char(value.size());
  to = std::copy(value.begin(), value.end(), to);
  out.append(op, size_t(to - op));
}

}  // namespace

void WriteBatch::AppendOp(OpKind kind, ColumnFamily cf, std::string_view key) {
  constexpr size_t kFirstBytes = 256;  // a small transaction's, instead of growing from nothing
  if (bytes_.capacity() < kFirstBytes) bytes_.reserve(kFirstBytes);
  bytes_.push_back(char(uint8_t(kind) << kKindShift | uint8_t(cf)));
  AppendBytes(bytes_, key);
  ++op_count_;
}

// Behind a load's megabytes come a few small records: without room for these the string would double, and copy them.
void WriteBatch::ReserveFor(size_t bytes) {
  constexpr size_t kLargeBytes = 64 << 10;
  constexpr size_t kRoomBehind = 4096;
  if (bytes >= kLargeBytes) bytes_.reserve(bytes_.size() + bytes + kRoomBehind);
}

size_t WriteBatch::BeginValue(ColumnFamily cf, std::string_view key, size_t bytes_about) {
  ReserveFor(key.size() + bytes_about);
  AppendOp(OpKind::kPut, cf, key);
  const size_t before = bytes_.size();
  wire::AppendVarint(bytes_, bytes_about);
  return bytes_.size() - before;
}

void WriteBatch::EndValue(size_t value, size_t room) {
  std::string length;
  wire::AppendVarint(length, bytes_.size() - value);
  bytes_.replace(value - room, room, length);  // moves the value only if its length takes another number of bytes
}

void WriteBatch::Put(ColumnFamily cf, std::string_view key, std::string_view value) {
  if (bytes_.size() >= kManyBytes && key.size() <= kShortMax && value.size() <= kShortMax) {
    AppendShortPut(bytes_, uint8_t(OpKind::kPut) << kKindShift | uint8_t(cf), key, value);
    ++op_count_;
    return;
  }
  ReserveFor(key.size() + value.size());
  AppendOp(OpKind::kPut, cf, key);
  AppendBytes(bytes_, value);
}

void WriteBatch::PutSimilarLock(std::string_view key, std::string_view value) {
  ORRERY_ASSERT(value.size() >= kSimilarLockHeadBytes, "a lock has a checksum");
  omitted_bytes_ += value.size() - kSimilarLockHeadBytes;
  if (key.size() <= kShortMax) {
    AppendShortPut(bytes_, kPutSimilarHead, key, value.substr(0, kSimilarLockHeadBytes));
    ++op_count_;
    return;
  }
  AppendOp(kPutSimilar, ColumnFamily::kLock, key);
  AppendBytes(bytes_, value.substr(0, kSimilarLockHeadBytes));
}

void WriteBatch::Delete(ColumnFamily cf, std::string_view key) { AppendOp(OpKind::kDelete, cf, key); }

void WriteBatch::DeleteRange(ColumnFamily cf, std::string_view begin, std::string_view end) {
  if (begin >= end) return;
  AppendOp(OpKind::kDeleteRange, cf, begin);
  AppendBytes(bytes_, end);
}

void WriteBatch::Append(const WriteBatch& other) {
  bytes_.append(other.bytes_);
  op_count_ += other.op_count_;
  omitted_bytes_ += other.omitted_bytes_;
}

void WriteBatch::Clear() {
  bytes_.clear();
  extents_.reset();
  op_count_ = 0;
  omitted_bytes_ = 0;
}

namespace {

bool IsOfLoad(const WriteBatch::Op& op) { return op.cf == ColumnFamily::kMvcc || op.cf == ColumnFamily::kLock; }

// Whether a batch's operations on versions and locks can be ingested.
class LoadCheck {
 public:
  explicit LoadCheck(const WriteBatch& batch) {
    batch.ForEach([&](const WriteBatch::Op& op) {
      has_others_ = has_others_ || !IsOfLoad(op);
      if (!IsOfLoad(op)) return;
      Seen& seen = op.cf == ColumnFamily::kMvcc ? versions_ : locks_;
      fits_ = fits_ && op.kind == WriteBatch::OpKind::kPut && op.key > seen.last;
      if (seen.count++ == 0) seen.first = op.key;
      seen.last = op.key;
    });
  }
  bool fits() const { return fits_; }
  bool has_others() const { return has_others_; }
  LoadExtents extents() const { return {versions_.extent(), locks_.extent()}; }

 private:
  struct Seen {
    std::string_view first;
    std::string_view last;
    size_t count = 0;
    LoadExtent extent() const { return {std::string(first), std::string(last), count}; }
  };
  Seen versions_;
  Seen locks_;
  bool fits_ = true;
  bool has_others_ = false;
};

}  // namespace

LoadExtents ExtentsOf(const WriteBatch& rows) {
  return rows.known_extents() != nullptr ? *rows.known_extents() : LoadCheck(rows).extents();
}

std::optional<Load> TakeLoad(WriteBatch& batch) {
  WriteBatch rest;
  if (batch.known_extents() == nullptr) {
    const LoadCheck check(batch);
    auto extents = std::make_shared<const LoadExtents>(check.extents());
    if (!check.fits() || extents->versions.count == 0) return std::nullopt;
    if (check.has_others()) rest = batch.TakeOut([](const WriteBatch::Op& op) { return !IsOfLoad(op); });
    batch.set_known_extents(std::move(extents));
  }
  const LoadExtent versions = batch.known_extents()->versions;
  return Load{std::exchange(batch, std::move(rest)), versions.count, versions.first};
}

bool WriteBatch::IsLoad() const {
  const LoadCheck check(*this);
  return check.fits() && !check.has_others();
}

std::string WriteBatch::TakeBytes() && {
  extents_.reset();
  op_count_ = 0;
  omitted_bytes_ = 0;
  return std::exchange(bytes_, {});
}

bool WriteBatch::ReadOp(std::string_view& rest, Op& op) {
  if (rest.empty()) return false;
  if (rest.size() > kBytesAhead) __builtin_prefetch(rest.data() + kBytesAhead);
  const uint8_t head = uint8_t(rest[0]);
  rest.remove_prefix(1);
  if ((head >> kKindShift) > uint8_t(OpKind::kDeleteRange) && head != kPutSimilarHead) return false;
  if ((head & kFamilyMask) >= kColumnFamilyCount) return false;
  op.kind = OpKind(head >> kKindShift);
  op.cf = ColumnFamily(head & kFamilyMask);
  op.value = {};
  if (!ReadBytes(rest, op.key)) return false;
  if (op.kind == OpKind::kDelete) return true;
  if (!ReadBytes(rest, op.value)) return false;
  return op.kind != OpKind::kDeleteRange || op.key < op.value;
}

// For a walk that has begun between similar locks.
std::string_view WriteBatch::WholeLockBefore(const char* at) const {
  std::string_view whole;
  Op op;
  for (std::string_view rest = bytes_; rest.data() < at && ReadOp(rest, op);) {
    if (op.kind == OpKind::kPut && op.cf == ColumnFamily::kLock) whole = op.value;
  }
  return whole;
}

void WriteBatch::NextOp(Walk& walk, Op& op) const {
  // A load is walked several times, and its short puts lie within the bytes ahead.
  const char* const at = walk.rest.data();
  const auto head = uint8_t(at[0]);
  const bool is_put = head < kColumnFamilyCount || head == kPutSimilarHead;
  const size_t key_bytes = uint8_t(at[1]);
  if (is_put && walk.rest.size() > kBytesAhead && key_bytes <= kShortMax && uint8_t(at[2 + key_bytes]) <= kShortMax) {
    __builtin_prefetch(at + kBytesAhead);
    op = {OpKind(head >> kKindShift),
          ColumnFamily(head & kFamilyMask),
          {at + 2, key_bytes},
          {at + 3 + key_bytes, uint8_t(at[2 + key_bytes])}};
    walk.rest.remove_prefix(3 + key_bytes + op.value.size());
  } else {
    ORRERY_ASSERT(ReadOp(walk.rest, op), "WriteBatch: bytes() is well-formed");
  }
  if (head == kPutSimilarHead) {
    if (walk.lock.data() == nullptr) walk.lock = WholeLockBefore(at);
    walk.CopyLock();
    ORRERY_ASSERT(walk.copy.size() >= kSimilarLockHeadBytes, "a similar lock follows a whole one");
    std::memcpy(walk.copy.data(), op.value.data(), kSimilarLockHeadBytes);
    op.kind = OpKind::kPut;
    op.value = walk.lock;
  } else if (is_put && op.cf == ColumnFamily::kLock) {
    walk.lock = op.value;
  }
}

StatusOr<WriteBatch> WriteBatch::FromBytes(std::string bytes) {
  WriteBatch batch;
  std::string_view rest = bytes;
  Op op;
  size_t lock_bytes = 0;  // of the latest whole one
  while (!rest.empty()) {
    if (!ReadOp(rest, op)) return DataLossError("malformed write batch");
    ++batch.op_count_;
    if (op.kind == OpKind::kPut && op.cf == ColumnFamily::kLock) lock_bytes = op.value.size();
    if (op.kind != kPutSimilar) continue;
    if (op.value.size() != kSimilarLockHeadBytes || lock_bytes < op.value.size())
      return DataLossError("malformed write batch");
    batch.omitted_bytes_ += lock_bytes - op.value.size();
  }
  batch.bytes_ = std::move(bytes);
  return batch;
}

}  // namespace orrery::storage
