// What sessions and the wire protocol need of logical replication, which the server implements
// (docs/design/logical_replication.md).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::sql {

// The replication commands of one connection. It must be destroyed before its session. Not thread-safe.
class ReplicationSender {
 public:
  enum class Outcome : uint8_t { kIsSql, kDone, kStreams };
  virtual ~ReplicationSender() = default;
  // Any task may call `wake` while there is a stream, to have TakeMessages called.
  virtual StatusOr<Outcome> Run(const runtime::Context& context, std::string_view text, ResultSink& sink,
                                const std::function<void()>& wake) = 0;

  // After kStreams: the bodies of CopyData messages in both directions. An error must be followed by EndStream.
  virtual StatusOr<std::vector<std::string>> TakeMessages() = 0;
  virtual Status Receive(std::string_view message) = 0;
  virtual void EndStream() = 0;
};

// The session of a replication connection. Only the task that serves it may call the functions.
struct SenderSession {
  ClientSession& session;
  std::function<FormatContext()> format;  // without references to the session
  std::function<Duration()> timeout;      // wal_sender_timeout
  // Shows the command in pg_stat_activity until it is called with an empty text.
  std::function<void(std::string_view)> show_stream;
};

// A statement about a subscription, after it has changed the catalog and before it commits.
struct SubscriptionChange {
  const ReplicationStatement& statement;
  const SubscriptionDescriptor& subscription;  // as it is now, or as it was before DROP
  CatalogTxn& catalog;
  kv::Txn& txn;
  bool is_in_block;
  std::vector<DdlNotice>& notices;
};

// Thread-safe. Callers have checked the privileges.
class ReplicationService {
 public:
  virtual ~ReplicationService() = default;
  virtual std::shared_ptr<ReplicationSender> NewSender(SenderSession session, const DatabaseDescriptor& database) = 0;
  // `arguments` are the slot's name, a zero byte, and the plugin or an LSN. Returns an LSN.
  virtual StatusOr<std::string> CallSlotFunction(const runtime::Context& context, std::string_view function,
                                                 DescriptorId database, std::string_view arguments) = 0;
  // Contacts the publisher if the statement requires it, and replaces the subscription's job.
  virtual Status ChangeSubscription(const runtime::Context& context, const SubscriptionChange& change) = 0;
};

}  // namespace orrery::sql
