// SessionNotifications: LISTEN, UNLISTEN and NOTIFY of one session, which take effect as its transaction commits.
// Not thread-safe.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/kv/client/database.h"
#include "sql/session/notification_hub.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionNames;
struct SessionState;

class SessionNotifications {
 public:
  SessionNotifications(SessionState& state, CurrentTransaction& transaction, SessionNames& names)
      : state_(state), transaction_(transaction), names_(names) {}

  Status Listen(std::string_view channel);
  Status Unlisten(std::string_view channel);  // empty: all
  Status Notify(std::string_view channel, std::string_view payload);
  // Those that have taken effect.
  std::vector<std::string> channels() const { return {channels_.begin(), channels_.end()}; }

  struct Savepoint {
    size_t changes = 0;
    size_t messages = 0;
  };
  Savepoint savepoint() const { return {changes_.size(), messages_.size()}; }
  void RollBackTo(const Savepoint& savepoint);

  // True while the transaction has messages to write.
  const bool* has_messages() const { return &has_messages_; }
  // In this order, around the commit: the first may fail for the session alone, the second writes.
  Status BeginListening(const runtime::Context& context);
  Status WriteMessages(const runtime::Context& context, kv::Txn& txn);
  // `committed`: when; nothing: it was rolled back.
  void End(std::optional<Timestamp> committed);
  // Waits briefly until a listening session has received all that this node has committed on its channels.
  void AwaitAnnounced(const runtime::Context& context);
  // The session is over.
  void Close();

 private:
  struct Change {
    std::string channel;  // empty: all
    bool listens = false;
  };
  using Message = std::pair<std::string, std::string>;

  // What the session listens to once the changes have taken effect.
  std::set<std::string> Wanted() const;
  void Leave(const std::string& channel);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionNames& names_;
  std::set<std::string> channels_;
  std::vector<Change> changes_;           // of the transaction
  std::vector<std::string> joined_;       // channels that it has begun to listen to before its commit
  std::set<Message> known_;               // each is said once
  std::vector<const Message*> messages_;  // of `known_`, in order
  size_t message_bytes_ = 0;
  bool has_messages_ = false;
};

}  // namespace orrery::sql
