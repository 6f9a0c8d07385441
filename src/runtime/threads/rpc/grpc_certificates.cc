// gRPC 1.51 aborts the process if it cannot convert the names in a peer's certificate to text, and it does so before
// the certificate is verified. The linker therefore redirects the call by which it gets the certificate. A peer with
// such a certificate counts as one that has shown none.
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>

namespace orrery::runtime {

X509* GetPeerCertificate(const SSL* connection) asm("__real_SSL_get1_peer_certificate");
X509* GetReadablePeerCertificate(const SSL* connection) asm("__wrap_SSL_get1_peer_certificate");

namespace {

bool IsConvertibleToUtf8(const ASN1_STRING* value) {
  unsigned char* text = nullptr;
  const bool is_converted = ASN1_STRING_to_UTF8(&text, value) >= 0;
  OPENSSL_free(text);
  return is_converted;
}

bool IsReadableAlternativeName(const GENERAL_NAME* name) {
  constexpr int kIpv4Bytes = 4, kIpv6Bytes = 16;
  int type = 0;
  const auto* const value = static_cast<const ASN1_STRING*>(GENERAL_NAME_get0_value(name, &type));
  if (type == GEN_IPADD) return ASN1_STRING_length(value) == kIpv4Bytes || ASN1_STRING_length(value) == kIpv6Bytes;
  return (type != GEN_DNS && type != GEN_EMAIL && type != GEN_URI) || IsConvertibleToUtf8(value);
}

bool HasReadableNames(const X509* certificate) {
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (at >= 0 && !IsConvertibleToUtf8(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)))) return false;
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  for (int i = 0; names && i < sk_GENERAL_NAME_num(names.get()); ++i)
    if (!IsReadableAlternativeName(sk_GENERAL_NAME_value(names.get(), i))) return false;
  return true;
}

}  // namespace

X509* GetReadablePeerCertificate(const SSL* connection) {
  X509* const certificate = GetPeerCertificate(connection);
  if (certificate == nullptr || HasReadableNames(certificate)) return certificate;
  X509_free(certificate);
  ERR_clear_error();  // the thread's other TLS sessions would see them
  return nullptr;
}

}  // namespace orrery::runtime
