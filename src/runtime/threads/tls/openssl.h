// OpenSSL's objects with owners, and its errors as text. What it keeps of a thread is its list of errors: whoever calls
// it clears the list before, and reads it before anything waits.
#pragma once

#include <openssl/bio.h>
#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>
#include <string_view>

namespace orrery::runtime {

template <auto Free>
struct FreedBy {
  template <class T>
  void operator()(T* object) const {
    Free(object);
  }
};
using BioPointer = std::unique_ptr<BIO, FreedBy<BIO_free_all>>;
using CertificatePointer = std::unique_ptr<X509, FreedBy<X509_free>>;
using KeyPointer = std::unique_ptr<EVP_PKEY, FreedBy<EVP_PKEY_free>>;
using NumberPointer = std::unique_ptr<BIGNUM, FreedBy<BN_free>>;
using SslContextPointer = std::unique_ptr<SSL_CTX, FreedBy<SSL_CTX_free>>;
using SslPointer = std::unique_ptr<SSL, FreedBy<SSL_free>>;

// Why the last call failed: the first of the thread's errors, which are gone afterwards.
std::string OpenSslReason();
BioPointer BioOf(std::string_view text);
std::string TextOf(BIO* bio);

// Null, with a reason, if there is none in the text.
CertificatePointer ParseCertificate(std::string_view pem);
KeyPointer ParsePrivateKey(std::string_view pem);

// "/CN=ann"
std::string TextOf(const X509_NAME* name);
// Of the subject; empty: none. May hold zero bytes, which hide what follows from others: not to be trusted then.
std::string CommonNameOf(const X509* certificate);
std::string SerialOf(const X509* certificate);  // decimal
int64_t SecondsOf(const ASN1_TIME* time);       // since 1970
// Made for a node of a cluster (certificate_authority.h).
bool HasNodeMark(const X509* certificate);

}  // namespace orrery::runtime
