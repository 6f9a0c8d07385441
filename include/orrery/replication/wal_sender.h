// WalSender runs the commands of a replication connection. Not thread-safe.
#pragma once

#include <map>

#include "orrery/replication/outgoing_stream.h"
#include "orrery/replication/replication_command.h"
#include "orrery/sql/session/replication_service.h"

namespace orrery::replication {

struct SenderSources {
  const services::DataSources& data;
  const Slots& slots;
  sql::QueryEngine& engine;
  uint64_t system_id;
  std::function<sql::SessionFactory&()> sessions;
};

class WalSender final : public sql::ReplicationSender {
 public:
  WalSender(const SenderSources& sources, sql::SenderSession client, sql::DatabaseDescriptor database)
      : sources_(sources), client_(std::move(client)), session_(client_.session), database_(std::move(database)) {}

  StatusOr<Outcome> Run(const runtime::Context& context, std::string_view text, sql::ResultSink& sink,
                        const std::function<void()>& wake) override;
  StatusOr<std::vector<std::string>> TakeMessages() override { return stream_->TakeMessages(); }
  Status Receive(std::string_view message) override { return stream_->Receive(message); }
  void EndStream() override {
    stream_.reset();
    client_.show_stream("");
  }

 private:
  Status IdentifySystem(sql::ResultSink& sink) const;
  Status CreateSlot(const runtime::Context& context, const ReplicationCommand& command, sql::ResultSink& sink);
  Status DropSlot(const runtime::Context& context, const ReplicationCommand& command, sql::ResultSink& sink);
  Status Start(const runtime::Context& context, const ReplicationCommand& command, const std::function<void()>& wake);
  StatusOr<std::shared_ptr<SlotLease>> Lease(const runtime::Context& context, const std::string& name);

  const SenderSources sources_;
  const sql::SenderSession client_;
  sql::ClientSession& session_;
  const sql::DatabaseDescriptor database_;
  std::map<std::string, std::shared_ptr<SlotLease>> temporary_;
  std::unique_ptr<OutgoingStream> stream_;
};

}  // namespace orrery::replication
