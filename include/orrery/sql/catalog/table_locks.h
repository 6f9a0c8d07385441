// Table locks (docs/design/schema_changes.md). The three weak modes, which queries and data changes take, are recorded
// in the gateway's memory. The strong modes are replicated KV locks. The functions here are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/kv/api/lock_report.h"
#include "orrery/sql/catalog/catalog.h"

namespace orrery::sql {

constexpr bool IsWeak(TableLockMode mode) { return mode <= TableLockMode::kRowExclusive; }
bool ModesConflict(TableLockMode a, TableLockMode b);
// As in pg_locks: "AccessShareLock".
std::string_view LockModeName(TableLockMode mode);

// A key that never has a value (docs/formats/catalog.md).
struct TableLockKey {
  enum class Kind : uint8_t {
    kHeld = 0,     // locked in KV by the holders of a strong mode, and by prepared transactions in a weak one
    kVersion = 1,  // locked in KV by a transaction that changes the descriptor while others use the table
    // These occur only in reports.
    kUsers = 2,   // holders of weak modes, and the strong modes that wait for them; the strength gives the mode
    kWanted = 3,  // a session waits for `mode`
    kJob = 4,     // the session that runs the table's job, and those that wait for it
  };
  DescriptorId table;
  Kind kind = Kind::kHeld;
  TableLockMode mode = TableLockMode::kAccessShare;  // of kHeld and kWanted

  std::string Encode() const;
  static std::optional<TableLockKey> Decode(std::string_view key);
};

// The strength in a kUsers report. Those of a weak and a strong mode conflict exactly if the modes do.
kv::LockStrength ReportedStrength(TableLockMode mode);

struct TableLock {
  DescriptorId table;
  uint32_t pid = 0;
  TableLockMode mode = TableLockMode::kAccessShare;
  bool granted = false;
};
// The table locks among the reports of all nodes, by table, pid and mode.
std::vector<TableLock> TableLocksIn(const std::vector<kv::LockReport>& reports);

// The session for which a catalog transaction takes locks.
class LockOwner {
 public:
  using Wait = absl::FunctionRef<Status(const runtime::Context&)>;
  virtual ~LockOwner() = default;
  virtual uint32_t pid() const = 0;
  // Calls `wait`, and interrupts it with 40P01 if the session is chosen as the victim of a deadlock.
  virtual Status WatchForDeadlock(const runtime::Context& context, Wait wait) = 0;
};

// Sets the DdlLocking of a transaction, which must outlive it, and restores the previous one.
class ScopedLocking {
 public:
  ScopedLocking(CatalogTxn& catalog, DdlLocking locking)
      : catalog_(catalog), outer_(catalog.ExchangeLocking(locking)) {}
  ~ScopedLocking() { catalog_.ExchangeLocking(outer_); }
  ScopedLocking(const ScopedLocking&) = delete;
  ScopedLocking& operator=(const ScopedLocking&) = delete;

 private:
  CatalogTxn& catalog_;
  const DdlLocking outer_;
};

}  // namespace orrery::sql
