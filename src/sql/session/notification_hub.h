// NotificationHub: brings what NOTIFY says, on whichever node, to the sessions of this one that LISTEN. One a node.
// Thread-safe. docs/design/notifications.md says why nothing is lost, and in which order it comes.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/runtime.h"

namespace orrery::sql {

class CancelSlot;

// What a transaction says, or a part of it, as it is stored (docs/formats/catalog.md).
struct NotificationRecord {
  struct Message {
    std::string channel;
    std::string payload;
    template <class V>
    void Visit(V& v) {
      v(1, channel);
      v(2, payload);
    }
  };
  DescriptorId database;
  int32_t pid = 0;
  std::vector<Message> messages;
  template <class V>
  void Visit(V& v) {
    v(1, database);
    v(2, pid);
    v(3, messages);
  }
};

class NotificationHub {
 public:
  using Channel = std::pair<DescriptorId, std::string>;  // of a database

  explicit NotificationHub(kv::Database& db) : db_(db) {}

  // As the transaction's last writes: it commits within seconds or not at all.
  Status Write(const runtime::Context& context, kv::Txn& txn, const std::vector<NotificationRecord>& records);
  // It has committed: everybody who listens is to hear of it.
  void Announce(Timestamp committed, const std::set<Channel>& channels);
  // Another node has said so. Does not wait.
  void OnAnnounced(Timestamp committed);
  // The latest commit of this node on the channel that has not been read yet, or zero.
  Timestamp Undelivered(const Channel& channel);

  // The session is given what is said there: all that commits once this has returned.
  Status Listen(const runtime::Context& context, const std::shared_ptr<CancelSlot>& session, const Channel& channel);
  void Unlisten(const std::shared_ptr<CancelSlot>& session, const Channel& channel);
  // Returns once sessions have been given all that was committed by then.
  Status CatchUp(const runtime::Context& context, Timestamp committed);

  // Until the context ends. `tell_others` takes an announcement to the other nodes.
  Status Run(const runtime::Context& context, const std::function<void(Timestamp)>& tell_others);

 private:
  struct Found {
    std::vector<std::pair<std::string, NotificationRecord>> records;  // by key
    Timestamp read_to;
  };
  StatusOr<Found> ReadFrom(const runtime::Context& context, Timestamp start);
  Status ReadOnce(const runtime::Context& context);
  void HandOut(const Found& found, Timestamp start) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void EndListeners() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Status ClearOld(const runtime::Context& context);

  kv::Database& db_;
  runtime::Mutex mutex_{"notifications"};
  runtime::CondVar changed_;
  std::map<Channel, std::set<std::shared_ptr<CancelSlot>>> listeners_ ABSL_GUARDED_BY(mutex_);
  std::map<Channel, Timestamp> undelivered_ ABSL_GUARDED_BY(mutex_);
  bool is_reading_ ABSL_GUARDED_BY(mutex_) = false;
  Timestamp read_to_ ABSL_GUARDED_BY(mutex_);                 // all that was committed by then has been handed out
  std::set<std::string> handed_out_ ABSL_GUARDED_BY(mutex_);  // keys that the next read may meet again
  Timestamp announced_ ABSL_GUARDED_BY(mutex_);
  Timestamp to_tell_ ABSL_GUARDED_BY(mutex_);     // others; zero: nothing
  MonoTime clear_until_ ABSL_GUARDED_BY(mutex_);  // there may be old records up to then
};

}  // namespace orrery::sql
