#include "runtime/threads/tls/openssl.h"

#include <openssl/pem.h>

#include <ctime>

namespace orrery::runtime {

std::string OpenSslReason() {
  const unsigned long error = ERR_get_error();
  ERR_clear_error();
  if (error == 0) return "no reason given";
  const char* const reason = ERR_reason_error_string(error);
  return reason ? reason : "error " + std::to_string(error);
}

BioPointer BioOf(std::string_view text) { return BioPointer(BIO_new_mem_buf(text.data(), int(text.size()))); }

std::string TextOf(BIO* bio) {
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio, &data);
  return size > 0 ? std::string(data, size_t(size)) : std::string();
}

namespace {
// A key with a password must not make OpenSSL ask for one at the terminal.
int NoPassword(char*, int, int, void*) { return -1; }
}  // namespace

CertificatePointer ParseCertificate(std::string_view pem) {
  ERR_clear_error();
  return CertificatePointer(PEM_read_bio_X509(BioOf(pem).get(), nullptr, NoPassword, nullptr));
}

KeyPointer ParsePrivateKey(std::string_view pem) {
  ERR_clear_error();
  return KeyPointer(PEM_read_bio_PrivateKey(BioOf(pem).get(), nullptr, NoPassword, nullptr));
}

std::string TextOf(const X509_NAME* name) {
  const BioPointer out(BIO_new(BIO_s_mem()));
  constexpr unsigned long kFlags = (ASN1_STRFLGS_RFC2253 & ~ASN1_STRFLGS_ESC_MSB) | ASN1_STRFLGS_UTF8_CONVERT;
  for (int i = 0; i < X509_NAME_entry_count(name); ++i) {
    const X509_NAME_ENTRY* const entry = X509_NAME_get_entry(name, i);
    const int nid = OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry));
    BIO_printf(out.get(), "/%s=", nid == NID_undef ? "?" : OBJ_nid2sn(nid));
    ASN1_STRING_print_ex(out.get(), X509_NAME_ENTRY_get_data(entry), kFlags);
  }
  return TextOf(out.get());
}

std::string CommonNameOf(const X509* certificate) {
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (at < 0) return "";
  unsigned char* text = nullptr;
  const int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  if (size < 0) return "";
  std::string name(reinterpret_cast<char*>(text), size_t(size));
  OPENSSL_free(text);
  return name;
}

std::string SerialOf(const X509* certificate) {
  const NumberPointer number(ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), nullptr));
  char* const digits = number ? BN_bn2dec(number.get()) : nullptr;
  std::string text(digits ? digits : "");
  OPENSSL_free(digits);
  return text;
}

int64_t SecondsOf(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? int64_t(timegm(&parts)) : 0;
}

}  // namespace orrery::runtime
