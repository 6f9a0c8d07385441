#include "runtime/threads/rpc/rpc_reactor.h"

#include "orrery/base/assert.h"
#include "orrery/base/ignore_error.h"

namespace orrery::runtime {
namespace {

grpc::ByteBuffer ToBuffer(std::string bytes) {
  auto* owned = new std::string(std::move(bytes));  // lives as long as gRPC holds the slice
  const grpc::Slice slice(
      owned->data(), owned->size(), [](void* s) { delete static_cast<std::string*>(s); }, owned);
  return {&slice, 1};
}

std::string PropertyOf(const grpc::AuthContext& context, const char* name) {
  const auto values = context.FindPropertyValues(name);
  return values.empty() ? "" : std::string(values.front().data(), values.front().size());
}

}  // namespace

std::string PeerOfUri(std::string_view uri) {
  const size_t colon = uri.find(':');
  const std::string_view scheme = uri.substr(0, colon);
  if (scheme == "unix") return std::string(uri);
  std::string peer;
  for (size_t i = colon + 1; i < uri.size(); ++i) {
    const std::string_view escape = uri.substr(i, 3);
    if (escape == "%5B") peer += '[', i += 2;
    else if (escape == "%5D") peer += ']', i += 2;
    else if (escape == "%25") peer += '%', i += 2;
    else peer += uri[i];
  }
  return peer;
}

RpcReactor::RpcReactor(grpc::GenericCallbackServerContext& context, Context::Cancellable scope,
                       size_t message_bytes_max)
    : call_(context),
      scope_(std::move(scope)),
      message_bytes_max_(message_bytes_max),
      method_(context.method()),
      peer_(PeerOfUri(context.peer())) {}

Status RpcReactor::CheckPeer(const CertificateFolder* certificates) {
  const auto context = call_.auth_context();
  if (!context || PropertyOf(*context, "transport_security_type") != "ssl") return OkStatus();
  ORRERY_ASSERT(certificates, "there is no TLS without certificates");
  tls_.emplace();
  tls_->version = "TLS";
  const std::string own = PropertyOf(*context, "x509_pem_cert");
  if (own.empty()) return OkStatus();
  // To a server OpenSSL tells the rest of the chain alone, other libraries all of it.
  auto peer = certificates->Examine(own + PropertyOf(*context, "x509_pem_cert_chain"));
  if (!peer.ok()) {
    certificates->Refused(peer_, peer.status());
    return peer.status().WithSqlState("28000");
  }
  peer->version = tls_->version;
  tls_ = std::move(*peer);
  return OkStatus();
}

std::optional<std::string> RpcReactor::Header(std::string_view name) const {
  const auto& metadata = call_.client_metadata();
  const auto found = metadata.find(grpc::string_ref(name.data(), name.size()));
  if (found == metadata.end()) return std::nullopt;
  return std::string(found->second.data(), found->second.size());
}

StatusOr<std::optional<std::string>> RpcReactor::Read(const Context& context) {
  bool goes_on = false;  // with a wait that ended early
  {
    const MutexLock lock(mutex_);
    if (!has_more_) return std::optional<std::string>();
    goes_on = reading_ || has_message_;
    reading_ = !has_message_;
  }
  if (!goes_on) StartRead(&read_buffer_);
  {
    const MutexLock lock(mutex_);
    RETURN_IF_ERROR(
        WaitUntil(context, mutex_, changed_, [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return !reading_; }));
    if (!has_more_) return std::optional<std::string>();
    has_message_ = false;
  }
  if (read_buffer_.Length() > message_bytes_max_) {
    return Status(Code::kResourceExhausted, "54000",
                  "a message may have " + std::to_string(message_bytes_max_) + " bytes at most");
  }
  grpc::Slice slice;
  if (!read_buffer_.DumpToSingleSlice(&slice).ok()) return DataLossError("unreadable message");
  read_buffer_.Clear();
  return std::optional(std::string(reinterpret_cast<const char*>(slice.begin()), slice.size()));
}

void RpcReactor::OnReadDone(bool ok) {
  const MutexLock lock(mutex_);
  reading_ = false;
  has_message_ = has_more_ = ok;
  changed_.NotifyAll();
}

Status RpcReactor::Write(const Context& context, std::string message) {
  {
    const MutexLock lock(mutex_);
    RETURN_IF_ERROR(
        WaitUntil(context, mutex_, changed_, [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return !writing_; }));
    if (has_gone_) return CancelledError("the client has gone");
    writing_ = true;
  }
  write_buffer_ = ToBuffer(std::move(message));
  StartWrite(&write_buffer_);
  return OkStatus();
}

void RpcReactor::OnWriteDone(bool ok) {
  const MutexLock lock(mutex_);
  writing_ = false;
  has_gone_ |= !ok;
  changed_.NotifyAll();
}

void RpcReactor::End(const RpcEnd& end) {
  {
    // The client may be slow to read the last message. Once it is given up, gRPC ends the write by itself.
    const MutexLock lock(mutex_);
    const auto is_written = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return !writing_; };
    if (!WaitUntil(scope_.context, mutex_, changed_, is_written).ok()) {
      call_.TryCancel();
      IgnoreError(WaitUntil(Context(scope_.context.runtime()), mutex_, changed_, is_written),
                  "the wait has no deadline and cannot be cancelled");
    }
  }
  for (const auto& [name, value] : end.trailers) call_.AddTrailingMetadata(name, value);
  Finish(end.status.ok()
             ? grpc::Status::OK
             : grpc::Status(grpc::StatusCode(RpcCodeOf(end.status)), std::string(end.status.message()), end.details));
}

}  // namespace orrery::runtime
