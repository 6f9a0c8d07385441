#include "orrery/runtime/certificate_authority.h"

#include <openssl/pem.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <utility>

#include "runtime/threads/tls/openssl.h"

namespace orrery::runtime {
namespace {

// A name among those that the certificate is for. An address that no client can ask for, so it is nobody's host.
constexpr std::string_view kNodeMark = "orrery:node";
constexpr long kVersion3 = 2;
constexpr size_t kSerialBytes = 16;

using NamesPointer = std::unique_ptr<GENERAL_NAMES, FreedBy<GENERAL_NAMES_free>>;
using NamePointer = std::unique_ptr<GENERAL_NAME, FreedBy<GENERAL_NAME_free>>;

Status Failed(std::string_view doing) { return InternalError(std::string(doing) + ": " + OpenSslReason()); }

std::string Hexadecimal(const unsigned char* bytes, size_t size) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (size_t i = 0; i < size; ++i) text.append({kDigits[bytes[i] >> 4], kDigits[bytes[i] & 15]});
  return text;
}

StatusOr<std::string> TextOfKey(EVP_PKEY* key) {
  const BioPointer out(BIO_new(BIO_s_mem()));
  if (PEM_write_bio_PKCS8PrivateKey(out.get(), key, nullptr, nullptr, 0, nullptr, nullptr) != 1)
    return Failed("writing a key");
  return TextOf(out.get());
}

bool AddName(GENERAL_NAMES* names, int type, std::string_view text) {
  NamePointer name(GENERAL_NAME_new());
  ASN1_IA5STRING* const value = ASN1_IA5STRING_new();
  ASN1_STRING_set(value, text.data(), int(text.size()));
  GENERAL_NAME_set0_value(name.get(), type, value);
  return sk_GENERAL_NAME_push(names, name.get()) > 0 && name.release();
}

bool AddAddress(GENERAL_NAMES* names, const std::string& text) {
  ASN1_OCTET_STRING* const address = a2i_IPADDRESS(text.c_str());
  if (!address) return false;
  NamePointer name(GENERAL_NAME_new());
  GENERAL_NAME_set0_value(name.get(), GEN_IPADD, address);
  return sk_GENERAL_NAME_push(names, name.get()) > 0 && name.release();
}

bool IsHostName(std::string_view host) {
  return !host.empty() && host.size() <= 253 && std::all_of(host.begin(), host.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.' ||
           c == '_' || c == '*';
  });
}

Status AddHosts(X509* certificate, const std::vector<std::string>& hosts) {
  const NamesPointer names(GENERAL_NAMES_new());
  for (const std::string& host : hosts) {
    if (AddAddress(names.get(), host)) continue;
    if (!IsHostName(host))
      return InvalidArgumentError("\"" + host + "\" is neither the name nor the address of a host");
    AddName(names.get(), GEN_DNS, host);
  }
  AddName(names.get(), GEN_URI, kNodeMark);
  if (X509_add1_ext_i2d(certificate, NID_subject_alt_name, names.get(), 0, X509V3_ADD_DEFAULT) == 1) return OkStatus();
  return Failed("naming hosts");
}

bool AddExtension(X509* certificate, X509* issuer, int nid, const char* value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, &context, nid, value);
  const bool added = extension && X509_add_ext(certificate, extension, -1) == 1;
  X509_EXTENSION_free(extension);
  return added;
}

struct Extension {
  int nid;
  const char* value;
};

std::vector<Extension> ExtensionsOf(CertificateKind kind) {
  if (kind == CertificateKind::kAuthority) {
    return {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
            {NID_key_usage, "critical,keyCertSign,cRLSign"},
            {NID_subject_key_identifier, "hash"}};
  }
  return {{NID_basic_constraints, "critical,CA:FALSE"},
          {NID_key_usage, "critical,digitalSignature"},
          {NID_ext_key_usage, kind == CertificateKind::kNode ? "serverAuth,clientAuth" : "clientAuth"},
          {NID_subject_key_identifier, "hash"},
          {NID_authority_key_identifier, "keyid"}};
}

Status NameSubject(X509* certificate, std::string_view common_name) {
  const auto* const bytes = reinterpret_cast<const unsigned char*>(common_name.data());
  if (X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), NID_commonName, MBSTRING_UTF8, bytes,
                                 int(common_name.size()), -1, 0) == 1) {
    return OkStatus();
  }
  return InvalidArgumentError("\"" + std::string(common_name) +
                              "\" cannot be the name in a certificate: " + OpenSslReason());
}

Status SetSerial(X509* certificate) {
  std::array<unsigned char, kSerialBytes> random{};
  if (RAND_bytes(random.data(), int(random.size())) != 1) return Failed("drawing a serial number");
  random[0] = static_cast<unsigned char>((random[0] & 0x7f) | 0x40);  // positive, and always of one length
  const NumberPointer number(BN_bin2bn(random.data(), int(random.size()), nullptr));
  return BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(certificate)) ? OkStatus()
                                                                              : Failed("setting a serial number");
}

// `issuer`: null for an authority, which signs itself.
StatusOr<std::string> Sign(const CertificateWish& wish, EVP_PKEY* public_key, X509* issuer, EVP_PKEY* issuer_key,
                           CertificateLife life) {
  const CertificatePointer certificate(X509_new());
  X509* const made = certificate.get();
  X509_set_version(made, kVersion3);
  RETURN_IF_ERROR(SetSerial(made));
  RETURN_IF_ERROR(NameSubject(made, wish.common_name));
  X509_set_issuer_name(made, X509_get_subject_name(issuer ? issuer : made));
  ASN1_TIME_set(X509_getm_notBefore(made), time_t(life.from_s));
  ASN1_TIME_set(X509_getm_notAfter(made), time_t(life.to_s));
  X509_set_pubkey(made, public_key);
  for (const Extension& extension : ExtensionsOf(wish.kind)) {
    if (!AddExtension(made, issuer ? issuer : made, extension.nid, extension.value))
      return Failed("describing a certificate");
  }
  if (wish.kind == CertificateKind::kNode) RETURN_IF_ERROR(AddHosts(made, wish.hosts));
  if (X509_sign(made, issuer_key, EVP_sha256()) == 0) return Failed("signing a certificate");
  const BioPointer out(BIO_new(BIO_s_mem()));
  if (PEM_write_bio_X509(out.get(), made) != 1) return Failed("writing a certificate");
  return TextOf(out.get());
}

CertificateKind KindOf(X509* certificate) {
  if (X509_check_ca(certificate) == 1) return CertificateKind::kAuthority;
  if (HasNodeMark(certificate)) return CertificateKind::kNode;
  const uint32_t usage = X509_get_extended_key_usage(certificate);
  return usage != UINT32_MAX && (usage & XKU_SSL_SERVER) == 0 ? CertificateKind::kClient : CertificateKind::kOther;
}

std::string TextOfHost(const GENERAL_NAME* name) {
  int type = 0;
  const void* const value = GENERAL_NAME_get0_value(name, &type);
  if (type == GEN_DNS) {
    const auto* const text = static_cast<const ASN1_STRING*>(value);
    return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)), size_t(ASN1_STRING_length(text))};
  }
  if (type != GEN_IPADD) return "";
  const BioPointer out(BIO_new(BIO_s_mem()));
  GENERAL_NAME_print(out.get(), const_cast<GENERAL_NAME*>(name));  // "IP Address:10.0.0.1"
  const std::string text = TextOf(out.get());
  return text.substr(text.find(':') + 1);
}

NamesPointer NamesOf(const X509* certificate) {
  return NamesPointer(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
}

}  // namespace

bool HasNodeMark(const X509* certificate) {
  const NamesPointer names = NamesOf(certificate);
  for (int i = 0; names && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const void* const value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type);
    if (type != GEN_URI) continue;
    const auto* const text = static_cast<const ASN1_STRING*>(value);
    if (std::string_view(reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                         size_t(ASN1_STRING_length(text))) == kNodeMark) {
      return true;
    }
  }
  return false;
}

StatusOr<std::string> MakeSecret() {
  std::array<unsigned char, kSerialBytes> random{};
  if (RAND_bytes(random.data(), int(random.size())) != 1) return Failed("drawing a secret");
  return Hexadecimal(random.data(), random.size());
}

StatusOr<std::string> MakePrivateKey() {
  ERR_clear_error();
  const KeyPointer key(EVP_EC_gen("P-256"));
  if (!key) return Failed("making a key");
  return TextOfKey(key.get());
}

StatusOr<std::string> PublicKeyOf(std::string_view private_key) {
  const KeyPointer key = ParsePrivateKey(private_key);
  if (!key) return InvalidArgumentError("no private key: " + OpenSslReason());
  const BioPointer out(BIO_new(BIO_s_mem()));
  if (PEM_write_bio_PUBKEY(out.get(), key.get()) != 1) return Failed("writing a public key");
  return TextOf(out.get());
}

StatusOr<KeyAndCertificate> MakeAuthority(std::string_view name, CertificateLife life) {
  KeyAndCertificate made;
  ASSIGN_OR_RETURN(made.key, MakePrivateKey());
  const KeyPointer key = ParsePrivateKey(made.key);
  const CertificateWish wish{.kind = CertificateKind::kAuthority, .common_name = std::string(name)};
  ASSIGN_OR_RETURN(made.certificate, Sign(wish, key.get(), nullptr, key.get(), life));
  return made;
}

StatusOr<std::string> IssueCertificate(const KeyAndCertificate& authority, const CertificateWish& wish,
                                       CertificateLife life) {
  const CertificatePointer issuer = ParseCertificate(authority.certificate);
  if (!issuer) return InvalidArgumentError("the authority's certificate cannot be read: " + OpenSslReason());
  const KeyPointer issuer_key = ParsePrivateKey(authority.key);
  if (!issuer_key) return InvalidArgumentError("the authority's key cannot be read: " + OpenSslReason());
  if (X509_check_private_key(issuer.get(), issuer_key.get()) != 1)
    return InvalidArgumentError("the authority's key does not belong to its certificate");
  ERR_clear_error();
  const KeyPointer key(PEM_read_bio_PUBKEY(BioOf(wish.public_key).get(), nullptr, nullptr, nullptr));
  if (!key) return InvalidArgumentError("no public key: " + OpenSslReason());
  life.to_s = std::min(life.to_s, SecondsOf(X509_get0_notAfter(issuer.get())));
  return Sign(wish, key.get(), issuer.get(), issuer_key.get(), life);
}

StatusOr<CertificateFacts> ReadCertificate(std::string_view pem) {
  const CertificatePointer certificate = ParseCertificate(pem);
  if (!certificate) return InvalidArgumentError("no certificate: " + OpenSslReason());
  CertificateFacts facts;
  facts.kind = KindOf(certificate.get());
  facts.subject = TextOf(X509_get_subject_name(certificate.get()));
  facts.issuer = TextOf(X509_get_issuer_name(certificate.get()));
  facts.serial = SerialOf(certificate.get());
  const NamesPointer names = NamesOf(certificate.get());
  for (int i = 0; names && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    if (std::string host = TextOfHost(sk_GENERAL_NAME_value(names.get(), i)); !host.empty())
      facts.hosts.push_back(std::move(host));
  }
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned int size = 0;
  X509_digest(certificate.get(), EVP_sha256(), digest.data(), &size);
  facts.fingerprint = Hexadecimal(digest.data(), size);
  facts.life = {SecondsOf(X509_get0_notBefore(certificate.get())), SecondsOf(X509_get0_notAfter(certificate.get()))};
  return facts;
}

}  // namespace orrery::runtime
