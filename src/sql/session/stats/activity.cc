#include "sql/session/stats/activity.h"

#include <cstdlib>

#include "orrery/sql/catalog/wait_events.h"

namespace orrery::sql {

void SessionActivity::Open(const SessionStart& start, int32_t pid, TimestampUs now, DescriptorId database) {
  runtime::MutexLock lock(mutex_);
  row_.database = database;
  row_.pid = pid;
  row_.started = row_.state_changed = now;
  if (start.tls) {
    row_.tls = {start.tls->version, start.tls->cipher, start.tls->key_bits,
                start.tls->subject, start.tls->serial, start.tls->issuer};
  }
  if (start.peer.starts_with("unix:")) return;  // no address, and −1 for the port, as PostgreSQL has it
  const size_t colon = start.peer.rfind(':');
  std::string_view address = std::string_view(start.peer).substr(0, colon);
  if (address.starts_with('[') && address.ends_with(']')) address = address.substr(1, address.size() - 2);
  row_.client_address = address;
  if (colon != std::string::npos) row_.client_port = std::atoi(start.peer.c_str() + colon + 1);
}

void SessionActivity::SetRole(uint32_t role) {
  runtime::MutexLock lock(mutex_);
  row_.role = role;
}

void SessionActivity::SetApplicationName(std::string_view name) {
  runtime::MutexLock lock(mutex_);
  row_.application_name = name;
}

void SessionActivity::Run(std::string_view query, TimestampUs now, TimestampUs transaction_start) {
  if (query.size() > kQueryBytesMax) {
    size_t end = kQueryBytesMax;
    while (end > 0 && (uint8_t(query[end]) & 0xC0) == 0x80) --end;  // not within a character
    query = query.substr(0, end);
  }
  runtime::MutexLock lock(mutex_);
  row_.state = ActivityRow::State::kActive;
  row_.query = query;
  row_.query_started = row_.state_changed = now;
  row_.transaction_started = transaction_start;
}

void SessionActivity::Disable() {
  runtime::MutexLock lock(mutex_);
  row_.state = ActivityRow::State::kActive;
  row_.query.clear();
  row_.state_changed = row_.query_started = row_.transaction_started = 0;
}

void SessionActivity::Rest(TransactionStatus status, TimestampUs now) {
  runtime::MutexLock lock(mutex_);
  row_.state = status == TransactionStatus::kIdle      ? ActivityRow::State::kIdle
               : status == TransactionStatus::kInBlock ? ActivityRow::State::kInTransaction
                                                       : ActivityRow::State::kInFailedTransaction;
  row_.state_changed = now;
  if (status == TransactionStatus::kIdle) row_.transaction_started = 0;
}

void SessionActivity::SetIndexProgress(const std::optional<IndexProgressRow>& progress) {
  runtime::MutexLock lock(mutex_);
  row_.index_progress = progress;
}

void SessionActivity::ShowSender(std::string_view stream) {
  runtime::MutexLock lock(mutex_);
  stream_ = stream;
}

ActivityRow SessionActivity::Row() const {
  static_assert(kShownWaitEvents[runtime::kWaitEventCount - 1].name == "RemoteRequest");
  runtime::MutexLock lock(mutex_);
  ActivityRow row = row_;
  if (const auto wait = size_t(waits_->current()); wait < runtime::kWaitEventCount) {
    row.wait_type = kShownWaitEvents[wait].type;
    row.wait_event = kShownWaitEvents[wait].name;
  }
  row.query_id = query_id_;
  if (!stream_) return row;
  row.wait_type = "Activity";
  row.wait_event = "WalSenderMain";  // from which pg_stat_activity derives the backend type
  if (stream_->empty()) return row;
  row.state = ActivityRow::State::kActive;
  row.query = *stream_;
  return row;
}

}  // namespace orrery::sql
