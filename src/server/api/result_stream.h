// ResultStream: a session's answers as messages of orrery.v1.Sql. One task at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "orrery/runtime/rpc.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/v1/sql.pb.h"
#include "server/api/sql_statement.h"

namespace orrery::server {

// As clients get it.
v1::Error MakeError(const Status& status);

class ResultStream final : public Answers {
 public:
  // All three outlive it.
  ResultStream(const runtime::Context& context, runtime::RpcCall& call, const sql::ClientSession& session)
      : context_(context), call_(call), session_(session) {}

  void SetColumns(std::span<const sql::ResultColumn> columns) override;
  // Sends what is left.
  Status Finish();
  // The same when the statement has failed: what is left of its rows is dropped.
  Status FinishFailed(const Status& why);

  Status Row(std::span<const sql::Datum> values) override;
  void StartRows(std::span<const sql::ResultColumn> columns, const sql::FormatCodes& formats,
                 const sql::FormatContext& format) override;
  void CommandComplete(std::string_view tag) override;
  void EmptyQuery() override { response_.mutable_completion(); }
  void SendNotice(const sql::ClientNotice& notice) override;
  Status Deliver() override;
  uint64_t Mark() const override { return sent_ + uint64_t(response_.rows_size() + response_.notices_size()); }
  bool Rewind(uint64_t mark) override;
  bool BeginHold() override { return false; }

 private:
  Status Send();
  StatusOr<size_t> SetValue(sql::Oid type, const sql::Datum& datum, v1::Value& value) const;

  const runtime::Context& context_;
  runtime::RpcCall& call_;
  const sql::ClientSession& session_;
  std::vector<sql::Oid> types_;                 // of the columns, below their domains
  const sql::FormatContext* format_ = nullptr;  // while the statement runs
  v1::QueryResponse response_;                  // used again and again: its rows keep their memory
  size_t response_bytes_ = 0;                   // about
  uint64_t sent_ = 0;                           // rows and notices
  std::vector<uint64_t> notice_marks_;          // of those in the response
};

}  // namespace orrery::server
