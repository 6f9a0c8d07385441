// SequenceFollower gives the sequences of a standby the positions of the publisher's, which its stream does not carry.
// It only moves them forward. Not thread-safe; the references must outlive it.
#pragma once

#include <map>
#include <optional>

#include "orrery/replication/subscription_state.h"
#include "orrery/services/data_sources.h"
#include "orrery/sql/session/local_sql.h"
#include "replication/publisher.h"

namespace orrery::replication {

class SequenceFollower {
 public:
  SequenceFollower(const runtime::Context& context, const services::DataSources& sources,
                   const sql::SubscriptionDescriptor& subscription)
      : context_(context), sources_(sources), subscription_(subscription) {}

  // Reads the publisher's positions, if the database is a standby and they are due. It then also notes in `state`
  // whether the stream still has all changes, which its heartbeats do not show.
  Status Poll(const ConnectToServer& connect, SubscriptionState& state);
  // Sets those that have changed. setval cannot be rolled back, so the caller must have locked out other workers.
  Status Apply(sql::LocalSql& sql);

 private:
  const runtime::Context& context_;
  const services::DataSources& sources_;
  const sql::SubscriptionDescriptor& subscription_;
  std::optional<Publisher> publisher_;
  MonoTime due_{};
  RemoteServer::Rows polled_;                   // names and values
  std::map<std::string, std::string> applied_;  // likewise
};

}  // namespace orrery::replication
