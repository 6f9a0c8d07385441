// MessageSink: a session's answers as messages in the connection's output buffer. It sends the buffer on
// when it is over its bound, and can take back what has not been sent (B40).
#pragma once

#include <string>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/sql/pgwire/connection.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::sql::pgwire {

class MessageSink final : public ResultSink {
 public:
  MessageSink(std::string& out, size_t output_bytes_max) : out_(out), output_bytes_max_(output_bytes_max) {}

  // For the calls to come; both outlive them. `describe_rows`: the simple protocol's RowDescription is the
  // session's to ask for, so nothing else is needed here.
  void Attach(const runtime::Context& context, Flusher& flusher) {
    context_ = &context;
    flusher_ = &flusher;
  }
  // The session whose answers come, for the client's encoding.
  void AttachSession(ClientSession& session) { session_ = &session; }
  void OnError() {
    notices_to_skip_ = 0;
    hold_ = Hold::kNone;
  }
  // The caller has sent and cleared the buffer.
  void OnOutputTaken(size_t bytes) { sent_bytes_ += bytes; }

  Status Row(std::span<const Datum> values) override;
  Status CopyOut(std::string_view bytes) override;
  void Describe(std::span<const ResultColumn> columns, const FormatCodes& formats) override;
  void StartRows(std::span<const ResultColumn> columns, const FormatCodes& formats,
                 const FormatContext& format) override;
  void CommandComplete(std::string_view tag) override;
  void EmptyQuery() override;
  void SendNotice(const ClientNotice& notice) override;
  Status Deliver() override;
  void StartCopyIn(size_t column_count, int16_t format) override;
  void StartCopyOut(size_t column_count, int16_t format) override;
  void FinishCopyOut() override;
  uint64_t Mark() const override { return sent_bytes_ + out_.size(); }
  bool Rewind(uint64_t mark) override;
  bool BeginHold() override;
  bool EndHold() override { return std::exchange(hold_, Hold::kNone) != Hold::kExceeded; }

  // Sends what is there: what comes next may take long. An error shows in flush_status.
  void SendPending() {
    if (!out_.empty()) IgnoreError(FlushIfFull(), "the next write reports it");
  }
  // The flusher's error, if it failed: the client has gone.
  const Status& flush_status() const { return flush_status_; }

 private:
  Status AppendValues(std::span<const Datum> values);
  Status FlushIfFull();
  Encoding client_encoding() const { return session_ ? session_->client_encoding() : Encoding::kUtf8; }
  Status AppendEncodedValue(Oid type, const Datum& value, bool binary);
  void AppendCopyResponse(char type, size_t column_count, int16_t format);

  std::string& out_;
  const size_t output_bytes_max_;
  const runtime::Context* context_ = nullptr;
  Flusher* flusher_ = nullptr;
  ClientSession* session_ = nullptr;
  Status flush_status_;
  uint64_t sent_bytes_ = 0;
  enum class Hold : uint8_t { kNone, kActive, kExceeded };
  Hold hold_ = Hold::kNone;
  uint64_t held_from_ = 0;          // a mark, which is the same for all attempts of a statement
  uint64_t notices_delivered_ = 0;  // by these attempts
  uint64_t notices_to_skip_ = 0;

  std::span<const ResultColumn> columns_;
  const FormatCodes* formats_ = nullptr;
  const FormatContext* format_ = nullptr;
  Encoding rows_encoding_ = Encoding::kUtf8;
};

}  // namespace orrery::sql::pgwire
