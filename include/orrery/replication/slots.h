// Replication slots: cluster records of a confirmed position, and the protection of the history after it.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "orrery/replication/pgoutput.h"
#include "orrery/services/data_sources.h"

namespace orrery::replication {

inline constexpr std::string_view kSlotRecords = "slot/";
struct Slot {
  static constexpr Duration kLagMax = std::chrono::hours(24);
  std::string name;
  DescriptorId database;
  pgoutput::Lsn confirmed = 0;
  bool is_temporary = false;
  bool is_invalidated = false;
  int32_t holder = 0;  // a backend pid
  int64_t held_until_ns = 0;
  pgoutput::Lsn sent = 0;
  // Invariant: no client has received a later position. Zero if it is unused, or was used by an older release.
  pgoutput::Lsn horizon = 0;

  bool IsActive(Timestamp now) const { return now.wall_ns < held_until_ns; }
  bool Exists(Timestamp now) const { return !name.empty() && (!is_temporary || IsActive(now)); }
  Duration Lag(Timestamp now) const { return Duration(now.wall_ns - int64_t(confirmed)); }
  bool IsLost(Timestamp now) const { return is_invalidated || Lag(now) > kLagMax; }
  template <class V>
  void Visit(V& v) {
    v(1, name);
    v(2, database);
    v(3, confirmed);
    v(4, is_temporary);
    v(5, is_invalidated);
    v(6, holder);
    v(7, held_until_ns);
    v(8, sent);
    v(9, horizon);
  }
};

// The snapshot that has all commits before the position.
inline Timestamp SnapshotBefore(pgoutput::Lsn lsn) { return Timestamp{int64_t(lsn), 0}.Prev(); }

// Errors: 42704 for a missing slot, 55006 for one that another process holds, 55000 for a lost one. Thread-safe.
class Slots {
 public:
  explicit Slots(const services::DataSources& sources) : sources_(sources), started_(sources.database.Now()) {}

  // Assigns the position, which is the present.
  StatusOr<Slot> Create(const runtime::Context& context, Slot slot, std::string_view plugin) const;
  Status Drop(const runtime::Context& context, const std::string& name, int32_t pid) const;
  // Raises the positions to those of `wanted`, and leases the slot to its holder for `lease`.
  StatusOr<Slot> Advance(const runtime::Context& context, const Slot& wanted, Duration lease) const;
  // Call before leasing the slot. Invalidates it if its client has received changes that the stores have forgotten.
  Status CheckStart(const runtime::Context& context, const Slot& wanted, pgoutput::Lsn start) const;
  // Drops the slots of lost sessions and dropped databases, and invalidates those that lag more than `lag_max`. Returns
  // the remaining valid ones.
  StatusOr<std::vector<Slot>> Sweep(const runtime::Context& context, Duration lag_max) const;

 private:
  StatusOr<bool> Protect(const runtime::Context& context, const Slot& slot) const;
  Status Invalidate(const runtime::Context& context, const std::string& name, std::string_view event) const;

  const services::DataSources& sources_;
  const Timestamp started_;
};

// A session's lease on a slot. A task renews it and stores the positions. Thread-safe.
class SlotLease {
 public:
  static constexpr Duration kLength = std::chrono::seconds(5);
  // `slot` comes from Slots::Advance. Destruction releases the slot, or drops a temporary one.
  SlotLease(runtime::Runtime& runtime, const Slots& slots, Slot slot);
  ~SlotLease();
  SlotLease(const SlotLease&) = delete;
  SlotLease& operator=(const SlotLease&) = delete;

  Slot slot() const;
  void NoteSent(pgoutput::Lsn lsn);
  // A client cannot confirm more than it was sent.
  void Confirm(pgoutput::Lsn lsn);
  // Stops renewing the lease, so that it ends even if its session is stuck.
  void Abandon(const Status& reason);
  // Fails once the slot is known to be lost, dropped or taken over.
  Status Check() const;

 private:
  void Renew(const runtime::Context& context);

  const Slots& slots_;
  const runtime::Context::Cancellable scope_;
  mutable runtime::Mutex mutex_{"slot lease"};
  Slot slot_ ABSL_GUARDED_BY(mutex_);
  Status failure_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<runtime::Task> renewer_;
};

}  // namespace orrery::replication
