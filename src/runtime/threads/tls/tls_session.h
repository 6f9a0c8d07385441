// TlsSession: one end of a TLS connection without its socket. It is given what the peer has sent, and gives what is to
// be sent; it never waits, and knows neither time nor threads. One task at a time uses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/runtime/tls.h"
#include "runtime/threads/tls/certificate_folder.h"
#include "runtime/threads/tls/openssl.h"

namespace orrery::runtime {

enum class TlsEnd : uint8_t { kServer, kClient };

class TlsSession {
 public:
  TlsSession(const TlsContext& context, TlsEnd end);
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // What the peer has sent.
  void Feed(std::string_view bytes);
  // What is to be sent to the peer; there may be some after any call, also after one that failed.
  std::string TakeOutput();

  // Goes on with the handshake. True: it is done; false: the peer has to say more. PermissionDenied: a certificate is
  // not trusted, by this end or by the other; InvalidArgument: this is no TLS.
  StatusOr<bool> Shake();
  // As ByteStream::TryRead. Nothing: the peer has to say more.
  StatusOr<std::optional<size_t>> Read(char* buffer, size_t size);
  // Takes the first of these bytes, some tens of thousands at most.
  Status Write(std::string_view& bytes);
  // Tells the peer that nothing follows.
  void End();
  // Whether Read may give something without more of the peer.
  bool has_input() const { return !starved_; }

  // After the handshake.
  TlsPeer Peer() const;
  bool peer_is_node() const;

  // OpenSSL's verify_callback of all contexts: keeps why a certificate is not trusted.
  static int NoteVerified(int ok, X509_STORE_CTX* check);

 private:
  static int ReadInput(BIO* bio, char* buffer, int size);
  static int WriteOutput(BIO* bio, const char* bytes, int size);
  static long Control(BIO* bio, int command, long number, void* pointer);
  static const BIO_METHOD* Method();
  Status Failure(int error);
  // All that the peer has sent is read, but for a part of a record perhaps, which OpenSSL has.
  void Starve();

  std::string input_;
  size_t input_begin_ = 0;
  std::string output_;
  std::string distrust_;  // why the peer's certificate is none to trust
  std::string end_point_binding_;
  bool starved_ = true;
  bool broken_ = false;
  SslPointer ssl_;  // last: it uses the rest
};

}  // namespace orrery::runtime
