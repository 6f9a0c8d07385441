// Identifies a database of PostgreSQL or OrreryDB, and keeps its clients from writing (docs/design/operations.md).
// dbctl and the nodes share these steps. Each can be repeated.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "orrery/replication/remote_server.h"

namespace orrery::replication {

// The FROM and WHERE clauses for the user's relations, as `c`.
inline constexpr char kUserRelations[] =
    " FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace "
    "WHERE c.oid >= 16384 AND n.nspname !~ '^(pg_|information_schema$)'";
inline constexpr char kOwnDatabase[] = "(SELECT oid FROM pg_database WHERE datname = current_database())";

// A setting of a migration's target while a cutover has paused writes: the paused side ("source", "target", or "none"
// if it was read-only before), a space, and the fence's owner: the target's identity, a space and the migration's name.
inline constexpr char kPauseSetting[] = "dbctl.pause";
inline constexpr char kPauseClaim[] = "that has paused writes";  // on the paused side, whatever the migration
// The query with which a session claims the migration of that name, on either side. It returns a boolean.
std::string ClaimMigrationQuery(std::string_view name);

// The server's system identifier, a slash, and the OID of the database. `server` was opened with `connection`.
StatusOr<std::string> IdentifyDatabase(const runtime::Context& context, RemoteServer& server,
                                       const ConnectToServer& connect, const std::string& connection);

// Whether an error of a connection attempt says that no server has responded. Any other error is a sign of life. libpq
// has no codes for these, and the text may have passed through a node.
bool IsSilence(std::string_view error);
// Whether it says that a server is alive, but serves no client for now.
bool IsUnreadiness(std::string_view error);

// Whether a connection with that application_name comes from dbctl or from the nodes of a successor.
inline bool IsPeerApplication(std::string_view name) {
  return name == "standby" || name == "fence" || name == "dbctl migrate";
}

// What a follower finds at its source. The values are stored.
enum class SourceRole : uint8_t {
  kPrimary = 0,   // writable, or paused for this follower
  kRelay = 1,     // it follows a third database
  kReplaced = 2,  // it is fenced for a third database, and receives no changes
};

// Not thread-safe. The arguments must outlive it.
class DatabaseFence {
 public:
  DatabaseFence(const runtime::Context& context, RemoteServer& server) : context_(context), server_(server) {}

  // Makes the database read-only, ends its other sessions and adds the triggers. All its commits are then flushed.
  Status Close(const std::string& owner) const;
  // The same for a caller that retries: it ends the sessions only once, and fences all tables that it can. It also
  // disables the subscriptions.
  Status CloseWhatIsPossible(const std::string& owner) const;
  // Of the latest call of either; empty if there is none. Only the owner should open the fence.
  StatusOr<std::string> Owner() const;
  // For the follower with the subscription of that name.
  StatusOr<SourceRole> RoleFor(std::string_view follower) const;
  // Lets new sessions write. The triggers have no effect from then on.
  Status Open() const;
  // The triggers refuse writes whatever a session has set, as long as the database is read-only by default. An
  // OrreryDB of this release then also enforces the fence itself.
  Status AddTriggers() const;
  // Fails rather than wait long for a table, because the application would queue behind it.
  Status RemoveTriggers() const;
  StatusOr<bool> HasTriggers() const;

 private:
  Status MakeReadOnly(const std::string& owner) const;
  Status RunGenerated(const std::string& query) const;
  Status SetReadOnlyDefault(const std::string& value) const;
  Status SetNativeFence(const std::string& value) const;
  Status EndSessions() const;
  Status CheckNothingPrepared() const;

  const runtime::Context& context_;
  RemoteServer& server_;
};

}  // namespace orrery::replication
