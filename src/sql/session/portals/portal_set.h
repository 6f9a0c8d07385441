// PortalSet owns a session's prepared statements and portals, and closes portals when their transaction or savepoint
// ends. It executes nothing. It belongs to one session; the objects passed to the constructor must outlive it. Not
// thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/base/hash.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/portals/portal.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/transaction.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionCatalog;
struct SessionState;

class PortalSet {
 public:
  PortalSet(SessionState& state, CurrentTransaction& transaction, SessionCatalog& catalog)
      : state_(state), transaction_(transaction), catalog_(catalog) {}

  StringMap<Prepared>& statements() { return statements_; }
  std::map<std::string, Portal, std::less<>>& portals() { return portals_; }

  bool has_named_portals() const { return portals_.size() > portals_.count(""); }
  // Whether a Mark exists, as it does while a statement runs that may be repeated.
  bool is_marked() const { return mark_ != nullptr; }

  // Can restore the portals and prepared statements of its creation, unless one of those portals has changed. Marks
  // nest.
  class Mark {
   public:
    explicit Mark(PortalSet& set) : set_(set), outer_(std::exchange(set.mark_, this)), last_(set.last_serial_) {}
    ~Mark() { set_.mark_ = outer_; }
    Mark(const Mark&) = delete;
    Mark& operator=(const Mark&) = delete;
    bool may_restore() const { return may_restore_; }
    void Restore();

   private:
    friend class PortalSet;
    PortalSet& set_;
    Mark* const outer_;
    const uint64_t last_;  // the serial number of the newest portal
    bool may_restore_ = true;
    std::map<std::string, std::optional<Prepared>, std::less<>> former_;
  };
  // While it exists, an Execute message runs the portal, whose statement can neither fetch from it nor close it.
  class Executing {
   public:
    Executing(PortalSet& set, const Portal& portal) : set_(set) {
      set.executing_ = ControlsPortals(*portal.compiled) ? 0 : portal.serial;
    }
    ~Executing() { set_.executing_ = 0; }
    Executing(const Executing&) = delete;
    Executing& operator=(const Executing&) = delete;

   private:
    PortalSet& set_;
  };
  bool IsActive(const Portal& portal) const { return portal.is_running || portal.serial == executing_; }
  // The portal is about to be moved or closed.
  void BeforeChange(const Portal& portal);
  // The statement of that name is about to be prepared or removed.
  void BeforeChange(const std::string& statement);

  // A portal of the current transaction and savepoint. The caller adds it to the set.
  Portal NewPortal(std::string_view name, CompiledStatementPtr compiled);
  // The statement whose rows an EXECUTE or FETCH returns; null for other statements.
  const CompiledStatement* RowsOf(const ParsedNode& node) const;
  // The result formats in the simple protocol: text, except when fetching from a BINARY cursor.
  FormatCodes SimpleFormats(const ParsedNode& node) const;
  // 55006 if the command changes a table that an open portal or a deferred check still uses.
  Status CheckNotInUse(const DdlCommand& command);
  // The same for all that a command has changed, also by a cascade or in a partitioned table.
  Status CheckNotInUse(std::span<const CatalogTxn::RelationChange> changes) const;
  Status RunClose(const ParsedClose& node);
  Status RunDeallocate(const ParsedDeallocate& node);
  // Closes all portals except held cursors.
  void ClosePortals();
  // At the end of a transaction. A rollback also closes the held cursors that it created.
  void EndPortals(bool committed);
  void ClosePortalsSince(const SessionSavepoint& savepoint);
  // After an error, stops the portals opened since that savepoint (0: since the transaction began). Their names remain
  // in use until the rollback.
  void FailPortals(uint64_t savepoint_number);
  // The statements of a Query message run in the unnamed portal, whose name and columns survive an error.
  void LeaveFailedPortal(std::shared_ptr<const ParsedStatement> parsed, const CompiledStatement* started);

 private:
  std::vector<DescriptorId> TablesInUse() const;

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionCatalog& catalog_;
  StringMap<Prepared> statements_;
  std::map<std::string, Portal, std::less<>> portals_;
  uint64_t last_serial_ = 0;
  uint64_t executing_ = 0;  // a serial number, or 0
  Mark* mark_ = nullptr;    // the innermost
};

}  // namespace orrery::sql
