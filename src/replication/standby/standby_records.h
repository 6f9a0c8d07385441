// The state of a standby, and what it exchanges with its primary. Plain data (docs/formats/keys.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/api/batch.h"

namespace orrery::replication {

inline constexpr std::string_view kStandbyRecord = "standby";

enum class StandbyRole : uint8_t {
  kPrimary = 0,
  kFollowing = 1,
  kFrozen = 2,  // a primary that is handing over to its standby
  kHandedOver =
      3,  // the standby has all its changes, and may be accepting writes. Without `frozen_at`: it was promoted
};

struct StandbyRecord {
  StandbyRole role = StandbyRole::kPrimary;
  std::string own;   // the identity of this cluster when it took the role
  std::string peer;  // and that of the other one
  std::string connection;
  uint64_t job = 0;    // the only one that may apply changes or end a freeze
  Timestamp position;  // W35: the data equals the peer's at this time. Zero until the first copy is complete
  // While new spans are copied ahead of their descriptors: as of when, and what is left of them.
  Timestamp target;
  std::vector<kv::Span> copying;
  std::string copied_to;
  Timestamp switched_at;  // of a primary: its data at this time equals that of its frozen predecessor
  Timestamp frozen_at;    // identifies the switchover, on both sides
  bool is_fenced() const { return role == StandbyRole::kHandedOver && frozen_at.IsZero(); }
  template <class V>
  void Visit(V& v) {
    v(1, role);
    v(2, own);
    v(3, peer);
    v(4, connection);
    v(5, job);
    v(6, position);
    v(7, target);
    v(8, copying);
    v(9, copied_to);
    v(10, switched_at);
    v(11, frozen_at);
  }
};

// What a cluster remembers of its promotions, whatever roles it takes later.
inline constexpr std::string_view kPromotionRecord = "standby_promotion";
struct PromotionRecord {
  Timestamp latest;  // at which it became a primary in any way
  // Until the former primary follows: this cluster's data at `promoted` equals that one's at `forked`.
  std::string own, former;
  std::string connection;
  Timestamp forked, promoted;
  uint64_t job = 0;  // which fences it
  template <class V>
  void Visit(V& v) {
    v(1, latest);
    v(2, own);
    v(3, former);
    v(4, connection);
    v(5, forked);
    v(6, promoted);
    v(7, job);
  }
};

struct StandbyRequest {
  enum class Kind : uint8_t {
    kTime = 0,
    kProtect = 1,  // as kTime, and retains the history since `from`
    kRead = 2,     // the newest versions in (from, to]
    kDigest = 3,   // a checksum of each span at `to`
    kDuties = 4,   // as of `to`. Earlier releases treat it as kTime
  };
  Kind kind = Kind::kTime;
  Timestamp from = {};
  Timestamp to = {};
  std::vector<kv::Span> spans = {};  // sorted
  std::string standby = {};
  template <class V>
  void Visit(V& v) {
    v(1, kind);
    v(2, from);
    v(3, to);
    v(4, spans);
    v(5, standby);
  }
};

struct StandbyResponse {
  std::string identity;
  uint32_t cluster_version = 0;
  Timestamp readable;  // the latest `to`
  uint64_t last_id = 0;
  KvBlock versions;
  std::string resume;  // the first key that was not read; empty: none
  std::vector<uint64_t> digests;
  uint64_t keys = 0;
  std::string duties;  // encoded StandbyDuties
  template <class V>
  void Visit(V& v) {
    v(1, identity);
    v(2, cluster_version);
    v(3, readable);
    v(4, last_id);
    v(5, versions);
    v(6, resume);
    v(7, digests);
    v(8, keys);
    v(9, duties);
  }
};

}  // namespace orrery::replication
