// CertificateFolder: a folder's certificates as OpenSSL wants them. What connections begin with is made once a set of
// files and shared by them. Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "orrery/runtime/certificates.h"
#include "orrery/runtime/tls.h"
#include "runtime/raw_mutex.h"
#include "runtime/threads/tls/openssl.h"

namespace orrery::runtime {

// Immutable.
struct TlsContext {
  SslContextPointer server;
  SslContextPointer client;
  std::string end_point_binding;  // TlsPeer
  std::string authorities_pem;
  std::string certificate_pem;  // and those between it and the authority
  std::string key_pem;
  CertificateLife life;
};

class CertificateFolder final : public Certificates {
 public:
  explicit CertificateFolder(CertificateOptions options) : options_(std::move(options)) {}

  StatusOr<bool> Refresh() override;
  CertificateLife life() const override { return current()->life; }
  bool plaintext_too() const override { return options_.plaintext_too; }
  void TellRefusals(std::function<void(std::string_view peer, const Status& why)> tell) override;

  // One of them once, before all others.
  Status Load();
  Status LoadWithoutOwn(std::string_view authority);
  std::shared_ptr<const TlsContext> current() const;
  void Refused(std::string_view peer, const Status& why) const;
  // What a client's certificate says, in PEM, followed by those between it and the authority. Its holder has been seen
  // to have the key. PermissionDenied: the authority has not signed it, or it has expired.
  StatusOr<TlsPeer> Examine(std::string_view pem) const;

 private:
  std::string PathOf(std::string_view file) const { return options_.folder + "/" + std::string(file); }
  StatusOr<std::shared_ptr<const TlsContext>> Read() const;
  // Changes with the files.
  std::string Stamp() const;

  const CertificateOptions options_;
  std::string loaded_;  // the refresher's, as below: stamps
  std::string seen_;
  mutable internal::RawMutex mutex_;
  std::shared_ptr<const TlsContext> current_;                           // guarded by mutex_
  mutable internal::RawMutex tell_mutex_;                               // held while it is told
  std::function<void(std::string_view peer, const Status& why)> tell_;  // guarded by tell_mutex_
};

}  // namespace orrery::runtime
