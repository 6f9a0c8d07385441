// ApplyWorker copies a subscription's new tables and then applies its stream, until the first error. Several of the
// publisher's transactions share a local one. Not thread-safe; the references must outlive it.
#pragma once

#include <map>

#include "orrery/jobs/job.h"
#include "orrery/replication/subscription_state.h"
#include "orrery/services/data_sources.h"
#include "replication/publisher.h"
#include "replication/sequence_follower.h"
#include "replication/target_table.h"

namespace orrery::replication {

class ApplyWorker {
 public:
  // `state` is the stored one, in which the caller has taken a new epoch.
  ApplyWorker(const services::DataSources& sources, jobs::Job& job, sql::ClientSession& session,
              const sql::SubscriptionDescriptor& subscription, SubscriptionState state);

  // Transactions up to `suspect` commit singly, so that all before a failing one are applied.
  Status Run(const ConnectToServer& connect, pgoutput::Lsn suspect);
  // The commit position of the latest transaction that it has begun.
  pgoutput::Lsn transaction() const { return transaction_; }

 private:
  StatusOr<sql::TablePtr> FindTable(DescriptorId id) const;
  Status CopyTables(const ConnectToServer& connect);
  Status CopyTable(Publisher& publisher, const sql::Table& table);
  Status CheckForGap(Publisher& publisher);
  Status Follow(const ConnectToServer& connect, RemoteServer& server, pgoutput::Lsn suspect);
  Status Apply(const pgoutput::Message& message);
  Status Truncate(const pgoutput::Message& message);
  // Null if the current transaction does not apply to the relation.
  StatusOr<const TargetTable*> TargetOf(uint32_t relation);
  Status Begin();
  Status Commit();
  void Report(const std::string& phase);
  MonoTime Now() const { return context_.runtime().clock().MonoNow(); }

  const services::DataSources& sources_;
  jobs::Job& job_;
  const runtime::Context& context_;
  sql::ClientSession& session_;
  const sql::SubscriptionDescriptor& subscription_;
  sql::LocalSql sql_;
  SequenceFollower sequences_{context_, sources_, subscription_};
  SubscriptionState state_;  // including what is not yet committed
  SubscribedTables tables_;
  pgoutput::Lsn confirmed_ = 0;  // to the publisher
  bool has_copied_ = false;      // since the last commit
  bool has_new_loss_ = false;    // likewise
  jobs::Progress progress_;
  std::map<uint32_t, pgoutput::Relation> relations_;
  std::map<uint32_t, TargetTable> targets_;
  std::map<uint32_t, pgoutput::Lsn> ignored_until_;  // relations whose copy is newer, or that are not subscribed
  pgoutput::Lsn transaction_ = 0;
  bool is_in_transaction_ = false;  // of the publisher
  uint64_t uncommitted_ = 0;        // changes
};

}  // namespace orrery::replication
