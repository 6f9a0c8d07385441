#include "orrery/cold/cold_objects.h"

#include <algorithm>
#include <set>
#include <span>

#include "absl/strings/escaping.h"
#include "orrery/backup/objects.h"
#include "orrery/runtime/runtime.h"

namespace orrery::cold {
namespace {

constexpr size_t kColdBlockBytes = size_t{1} << 20;
constexpr Duration kColdReadTimeout = 10s;
constexpr Duration kColdStalledAfter = 2s;  // a request that takes longer is repeated
constexpr Duration kColdWriteTimeout = 2min;

struct ColdPair {
  std::string_view key, value;
};

std::string ColdObjectName(const ColdAnchor& place, std::string_view hash) {
  return place.folder + absl::BytesToHexString(std::string(hash));
}

size_t FirstNotBefore(std::span<const ColdPair> pairs, std::string_view key) {
  return size_t(std::ranges::lower_bound(pairs, key, {}, &ColdPair::key) - pairs.begin());
}

void ScanColdBlock(std::span<const ColdPair> pairs, const kv::ColdScan& scan, kv::ScanResponse& out) {
  const bool is_forward = scan.direction == kv::Direction::kForward;
  for (size_t low = FirstNotBefore(pairs, scan.span.start), high = FirstNotBefore(pairs, scan.span.end); low < high;) {
    const ColdPair& pair = pairs[is_forward ? low++ : --high];
    if ((scan.max_keys != 0 && out.rows.count() >= scan.max_keys) ||
        (scan.max_bytes != 0 && out.rows.bytes() >= scan.max_bytes)) {
      const std::string key(pair.key);
      out.resume = is_forward ? kv::Span{key, scan.span.end} : kv::Span{scan.span.start, key + '\0'};
      return;
    }
    out.rows.Append(pair.key, pair.value);
  }
}

}  // namespace

struct ColdObjects::Block {
  KvBlock bytes;
  std::vector<ColdPair> pairs;
};

ColdObjects::ColdObjects(uint64_t cache_bytes, observability::Registry& metrics)
    : hits_(metrics.GetCounter("orrery_cold_cache_hits_total", "Blocks of cold tables that were found in memory.")),
      misses_(metrics.GetCounter("orrery_cold_cache_misses_total",
                                 "Blocks of cold tables that were requested from object storage.")),
      blocks_(cache_bytes) {}

StatusOr<runtime::ObjectStore*> ColdObjects::StoreOf(const runtime::Context& context, const std::string& url) {
  {
    const runtime::MutexLock lock(mutex_);
    if (stores_.contains(url)) return stores_.at(url).get();
  }
  ASSIGN_OR_RETURN(auto store, context.runtime().OpenObjectStore({.url = url}));
  const runtime::MutexLock lock(mutex_);
  return stores_.try_emplace(url, std::move(store)).first->second.get();
}

backup::Keyring& ColdObjects::KeyringOf(const ColdAnchor& place) {
  const runtime::MutexLock lock(mutex_);
  // The secret is random, so all nodes can use one salt and derive the key only once.
  return keyrings_.try_emplace(place.secret, place.secret, std::string(backup::kSaltBytes, '\0')).first->second;
}

StatusOr<ColdObjects::BlockPtr> ColdObjects::Fetch(const runtime::Context& context, const ColdAnchor& place,
                                                   std::string_view hash) {
  ASSIGN_OR_RETURN(runtime::ObjectStore* const store, StoreOf(context, place.url));
  const std::string name = ColdObjectName(place, hash);
  ASSIGN_OR_RETURN(const std::string packed, store->Get(context, name));
  if (backup::Sha256(packed) != hash) return DataLossError("object " + name + " is corrupt");
  ASSIGN_OR_RETURN(const std::string content, backup::Unpack(KeyringOf(place), packed));
  const auto block = std::make_shared<Block>();
  RETURN_IF_ERROR(wire::Decode(content, block->bytes));
  block->pairs.reserve(block->bytes.count());
  for (auto pair = block->bytes.Begin(); pair.Next();) block->pairs.push_back({pair.key(), pair.value()});
  return BlockPtr(block);
}

StatusOr<ColdObjects::BlockPtr> ColdObjects::Find(const runtime::Context& context, const ColdAnchor& place,
                                                  std::string_view hash) {
  {
    const runtime::MutexLock lock(mutex_);
    if (const auto cached = blocks_.entries().find(hash); cached != blocks_.entries().end()) {
      hits_.Add(1);
      return blocks_.Use(cached);
    }
  }
  misses_.Add(1);
  const runtime::Context limited = context.WithTimeout(kColdReadTimeout);
  const runtime::Context first = context.WithTimeout(kColdStalledAfter);
  StatusOr<BlockPtr> block = Fetch(first, place, hash);
  if (!block.ok() && !first.Check().ok()) block = Fetch(limited, place, hash);
  RETURN_IF_ERROR(context.Check());
  if (!block.ok())
    return Status(Code::kUnavailable, "58030", "could not read cold storage: " + std::string(block.status().message()));
  const runtime::MutexLock lock(mutex_);
  blocks_.Put(std::string(hash), *block, (*block)->bytes.bytes() + (*block)->pairs.size() * sizeof(ColdPair));
  return block;
}

StatusOr<kv::ScanResponse> ColdObjects::Scan(const runtime::Context& context, std::string_view anchor,
                                             const kv::ColdScan& scan) {
  ColdAnchor place;
  RETURN_IF_ERROR(wire::Decode(anchor, place));
  ASSIGN_OR_RETURN(const BlockPtr directory, Find(context, place, place.directory));
  const std::vector<ColdPair>& blocks = directory->pairs;
  size_t low = FirstNotBefore(blocks, scan.span.start);
  size_t high = std::min(FirstNotBefore(blocks, scan.span.end) + 1, blocks.size());
  kv::ScanResponse out;
  while (low < high && !out.resume) {
    const ColdPair& entry = blocks[scan.direction == kv::Direction::kForward ? low++ : --high];
    ASSIGN_OR_RETURN(const BlockPtr block, Find(context, place, entry.value));
    ScanColdBlock(block->pairs, scan, out);
  }
  return out;
}

StatusOr<ColdObjects::Written> ColdObjects::Write(const runtime::Context& context, const ColdAnchor& place,
                                                  const KvBlock& block) {
  ASSIGN_OR_RETURN(runtime::ObjectStore* const store, StoreOf(context, place.url));
  const std::string packed = backup::Pack(KeyringOf(place), wire::Encode(block));
  Written written{backup::Sha256(packed), packed.size()};
  const runtime::Context limited = context.WithTimeout(kColdWriteTimeout);
  RETURN_IF_ERROR(store->Put(limited, ColdObjectName(place, written.hash), packed));
  RETURN_IF_ERROR(Fetch(limited, place, written.hash).status());
  return written;
}

Status ColdObjects::CheckPresent(const runtime::Context& context, std::string_view anchor) {
  ColdAnchor place;
  RETURN_IF_ERROR(wire::Decode(anchor, place));
  ASSIGN_OR_RETURN(runtime::ObjectStore* const store, StoreOf(context, place.url));
  ASSIGN_OR_RETURN(const BlockPtr directory, Fetch(context.WithTimeout(kColdReadTimeout), place, place.directory));
  std::set<std::string> missing;
  for (const ColdPair& block : directory->pairs) missing.insert(ColdObjectName(place, block.value));
  for (std::string after; !missing.empty();) {
    ASSIGN_OR_RETURN(const runtime::ObjectPage page,
                     store->List(context.WithTimeout(kColdReadTimeout), place.folder, after));
    for (const runtime::ObjectInfo& object : page.objects) missing.erase(after = object.name);
    if (page.is_last) break;
  }
  return missing.empty() ? OkStatus() : DataLossError("object " + *missing.begin() + " is missing");
}

Status ColdObjects::DeleteFolder(const runtime::Context& context, const ColdAnchor& place) {
  ASSIGN_OR_RETURN(runtime::ObjectStore* const store, StoreOf(context, place.url));
  for (std::string after;;) {
    ASSIGN_OR_RETURN(const runtime::ObjectPage page,
                     store->List(context.WithTimeout(kColdReadTimeout), place.folder, after));
    for (const runtime::ObjectInfo& object : page.objects) {
      RETURN_IF_ERROR(store->Delete(context.WithTimeout(kColdReadTimeout), object.name));
      after = object.name;
    }
    if (page.is_last) return OkStatus();
  }
}

Status ColdIndexWriter::Add(std::string_view key, std::string_view value) {
  block_.Append(key, value);
  last_key_ = key;
  return block_.bytes() >= kColdBlockBytes ? WriteBlock() : OkStatus();
}

Status ColdIndexWriter::WriteBlock() {
  ASSIGN_OR_RETURN(const ColdObjects::Written written, objects_.Write(context_, place_, block_));
  directory_.Append(last_key_, written.hash);
  stored_bytes_ += written.bytes;
  block_.Clear();
  return OkStatus();
}

StatusOr<std::string> ColdIndexWriter::Finish() {
  if (!block_.empty()) RETURN_IF_ERROR(WriteBlock());
  ASSIGN_OR_RETURN(const ColdObjects::Written written, objects_.Write(context_, place_, directory_));
  stored_bytes_ += written.bytes;
  return wire::Encode(ColdAnchor{place_.url, place_.folder, place_.secret, written.hash});
}

}  // namespace orrery::cold
