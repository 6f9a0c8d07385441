// PortalSet owns a session's prepared statements and portals, and closes portals when their transaction or savepoint
// ends. It executes nothing. It belongs to one session; the objects passed to the constructor must outlive it. Not
// thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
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

  // Tells whether closing the portals that were opened since would restore the state at its creation. Marks nest.
  class Mark {
   public:
    explicit Mark(PortalSet& set)
        : set_(set), first_(set.last_serial_ + 1), outer_(std::exchange(set.oldest_changed_, kNone)) {}
    ~Mark() { set_.oldest_changed_ = std::min(set_.oldest_changed_, outer_); }
    Mark(const Mark&) = delete;
    Mark& operator=(const Mark&) = delete;
    bool IsUndoable() const { return set_.oldest_changed_ >= first_; }

   private:
    PortalSet& set_;
    const uint64_t first_;
    const uint64_t outer_;
  };
  // The portal is moved or closed.
  void NoteChanged(const Portal& portal) { oldest_changed_ = std::min(oldest_changed_, portal.serial); }
  void NoteStatementsChanged() { oldest_changed_ = 0; }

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
  static constexpr uint64_t kNone = UINT64_MAX;

  std::vector<DescriptorId> TablesInUse() const;

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionCatalog& catalog_;
  StringMap<Prepared> statements_;
  std::map<std::string, Portal, std::less<>> portals_;
  uint64_t last_serial_ = 0;
  uint64_t oldest_changed_ = kNone;  // the serial number, since the innermost Mark
};

}  // namespace orrery::sql
