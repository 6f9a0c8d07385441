#include "runtime/threads/tls/tls_session.h"

#include <algorithm>
#include <utility>

#include "orrery/base/assert.h"

namespace orrery::runtime {
namespace {

constexpr size_t kWriteBytesMax = 64 << 10;  // four records: as much as a socket takes at once
constexpr size_t kKeptBytesMax = 4 << 10;    // of a buffer that is empty

}  // namespace

TlsSession::TlsSession(const TlsContext& context, TlsEnd end)
    : end_point_binding_(context.end_point_binding),
      ssl_(SSL_new(end == TlsEnd::kServer ? context.server.get() : context.client.get())) {
  ORRERY_ASSERT(ssl_ != nullptr, "there is memory for a TLS connection");
  SSL_set_app_data(ssl_.get(), this);
  BIO* const bio = BIO_new(Method());
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
  if (end == TlsEnd::kServer) SSL_set_accept_state(ssl_.get());
  else SSL_set_connect_state(ssl_.get());
}

const BIO_METHOD* TlsSession::Method() {
  static const BIO_METHOD* const kMethod = [] {
    BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "orrery");
    BIO_meth_set_read(made, ReadInput);
    BIO_meth_set_write(made, WriteOutput);
    BIO_meth_set_ctrl(made, Control);
    return made;
  }();
  return kMethod;
}

int TlsSession::ReadInput(BIO* bio, char* buffer, int size) {
  auto& self = *static_cast<TlsSession*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  const size_t count = std::min(size_t(size), self.input_.size() - self.input_begin_);
  if (count == 0) {
    BIO_set_retry_read(bio);
    return -1;
  }
  std::copy_n(self.input_.data() + self.input_begin_, count, buffer);
  self.input_begin_ += count;
  return int(count);
}

int TlsSession::WriteOutput(BIO* bio, const char* bytes, int size) {
  static_cast<TlsSession*>(BIO_get_data(bio))->output_.append(bytes, size_t(size));
  return size;
}

long TlsSession::Control(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

int TlsSession::NoteVerified(int ok, X509_STORE_CTX* check) {
  if (ok == 1) return ok;
  const auto* const ssl = static_cast<SSL*>(X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
  auto& self = *static_cast<TlsSession*>(SSL_get_app_data(ssl));
  const X509* const certificate = X509_STORE_CTX_get_current_cert(check);
  self.distrust_ = "the certificate of " + (certificate ? TextOf(X509_get_subject_name(certificate)) : "nobody") +
                   " is not trusted: " + X509_verify_cert_error_string(X509_STORE_CTX_get_error(check));
  return ok;
}

void TlsSession::Feed(std::string_view bytes) {
  input_.erase(0, std::exchange(input_begin_, 0));
  input_.append(bytes);
  starved_ = false;
}

std::string TlsSession::TakeOutput() { return std::exchange(output_, std::string()); }

// An alert of the peer's names this end's certificate in OpenSSL's words: "tlsv1 alert unknown ca".
Status TlsSession::Failure(int error) {
  broken_ = true;
  starved_ = true;
  const unsigned long first = ERR_peek_error();
  const std::string reason = OpenSslReason();
  if (!distrust_.empty()) return Status(Code::kPermissionDenied, distrust_);
  if (error != SSL_ERROR_SSL) return UnavailableError("the TLS connection has ended");
  const int alert = ERR_GET_REASON(first) - SSL_AD_REASON_OFFSET;  // of the peer: its number (RFC 8446, 6)
  if (alert >= SSL3_AD_NO_CERTIFICATE && alert <= TLS1_AD_ACCESS_DENIED)
    return Status(Code::kPermissionDenied, "the other end does not trust this one's certificate: " + reason);
  return InvalidArgumentError("no valid TLS: " + reason);
}

StatusOr<bool> TlsSession::Shake() {
  ERR_clear_error();
  const int done = SSL_do_handshake(ssl_.get());
  if (done == 1) return true;
  const int error = SSL_get_error(ssl_.get(), done);
  if (error != SSL_ERROR_WANT_READ) return Failure(error);
  return false;
}

StatusOr<std::optional<size_t>> TlsSession::Read(char* buffer, size_t size) {
  if (broken_) return UnavailableError("the TLS connection has ended");
  if (starved_) return std::optional<size_t>();
  ERR_clear_error();
  size_t count = 0;
  if (SSL_read_ex(ssl_.get(), buffer, size, &count) == 1) {
    // To ask OpenSSL what is known already costs a fifth of reading a request.
    if (input_begin_ == input_.size() && SSL_has_pending(ssl_.get()) == 0) Starve();
    return std::optional<size_t>(count);
  }
  const int error = SSL_get_error(ssl_.get(), 0);
  if (error == SSL_ERROR_ZERO_RETURN) return std::optional<size_t>(0);
  if (error != SSL_ERROR_WANT_READ) return Failure(error);
  Starve();
  return std::optional<size_t>();
}

void TlsSession::Starve() {
  starved_ = true;
  input_begin_ = 0;
  input_.clear();
  if (input_.capacity() > kKeptBytesMax) input_ = std::string();
}

Status TlsSession::Write(std::string_view& bytes) {
  if (broken_) return UnavailableError("the TLS connection has ended");
  if (bytes.empty()) return OkStatus();
  ERR_clear_error();
  size_t count = 0;
  if (SSL_write_ex(ssl_.get(), bytes.data(), std::min(bytes.size(), kWriteBytesMax), &count) != 1)
    return Failure(SSL_get_error(ssl_.get(), 0));
  bytes.remove_prefix(count);
  return OkStatus();
}

void TlsSession::End() {
  if (broken_ || SSL_is_init_finished(ssl_.get()) == 0) return;
  ERR_clear_error();
  SSL_shutdown(ssl_.get());
  ERR_clear_error();
}

TlsPeer TlsSession::Peer() const {
  TlsPeer peer;
  peer.version = SSL_get_version(ssl_.get());
  peer.cipher = SSL_get_cipher_name(ssl_.get());
  peer.key_bits = SSL_get_cipher_bits(ssl_.get(), nullptr);
  peer.end_point_binding = end_point_binding_;
  if (const X509* const certificate = SSL_get0_peer_certificate(ssl_.get())) {
    peer.common_name = CommonNameOf(certificate);
    peer.subject = TextOf(X509_get_subject_name(certificate));
    peer.issuer = TextOf(X509_get_issuer_name(certificate));
    peer.serial = SerialOf(certificate);
  }
  return peer;
}

bool TlsSession::peer_is_node() const {
  const X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
  return certificate && HasNodeMark(certificate);
}

}  // namespace orrery::runtime
