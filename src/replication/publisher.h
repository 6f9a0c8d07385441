// Publisher is a subscription's replication connection. Not thread-safe; the references must outlive it.
#pragma once

#include "orrery/replication/pgoutput.h"
#include "orrery/replication/remote_server.h"
#include "orrery/sql/catalog/catalog.h"

namespace orrery::replication {

class Publisher {
 public:
  Publisher(const runtime::Context& context, const sql::SubscriptionDescriptor& subscription)
      : context_(context), subscription_(subscription) {}

  Status Connect(const ConnectToServer& connect);
  StatusOr<std::vector<std::string>> MissingPublications();
  StatusOr<std::vector<sql::TableName>> ListTables();
  StatusOr<bool> HasUnpublishedTables(const runtime::Context& context);
  Status CreateSlot();
  Status DropSlot();
  // The position before which the slot sends nothing; 0 if there is no such slot.
  StatusOr<pgoutput::Lsn> ConfirmedPosition();

  // Begins a transaction that sees exactly the commits before the position that it returns.
  StatusOr<pgoutput::Lsn> OpenSnapshot();
  // Starts COPY TO for the table of that name. Returns the list of columns for COPY FROM.
  StatusOr<std::string> StartCopy(const sql::Table& table);
  Status StartStream(pgoutput::Lsn start);
  RemoteServer& server() { return *server_; }

 private:
  std::string PublicationList(char quote) const;

  const runtime::Context& context_;
  const sql::SubscriptionDescriptor& subscription_;
  std::unique_ptr<RemoteServer> server_;
};

}  // namespace orrery::replication
