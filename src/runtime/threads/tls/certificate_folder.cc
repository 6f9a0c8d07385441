#include "runtime/threads/tls/certificate_folder.h"

#include <openssl/pem.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <vector>

#include "runtime/threads/posix_file_system.h"
#include "runtime/threads/tls/tls_session.h"

namespace orrery::runtime {

using internal::RawLock;

namespace {

constexpr std::string_view kAuthorityFile = "ca.crt";
// For TLS 1.2; those of 1.3 are all good.
constexpr const char* kCiphers = "ECDHE+AESGCM:ECDHE+CHACHA20";
// As a ClientHello lists them: a length and a name. PostgreSQL's clients insist on theirs when they begin with TLS.
constexpr std::string_view kProtocols = "\x06orrery\x0apostgresql\x08http/1.1";
constexpr std::string_view kOwnProtocol = kProtocols.substr(0, 7);

struct FreeStack {
  void operator()(STACK_OF(X509) * stack) const { sk_X509_free(stack); }
};
using StorePointer = std::unique_ptr<X509_STORE_CTX, FreedBy<X509_STORE_CTX_free>>;

std::vector<CertificatePointer> ParseCertificates(std::string_view pem) {
  const BioPointer in = BioOf(pem);
  std::vector<CertificatePointer> all;
  while (X509* const one = PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr)) all.emplace_back(one);
  ERR_clear_error();  // the end of the text is an error, too
  return all;
}

// PostgreSQL's rules for its key (ssl_key_file). In addition root may use the key of any account, as dbctl does with a
// node's folder.
Status CheckKeyMode(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return OkStatus();  // reading it tells why
  if (!S_ISREG(info.st_mode)) return FailedPreconditionError("private key file \"" + path + "\" is not a regular file");
  const bool acts_as_owner = info.st_uid == ::geteuid() || ::geteuid() == 0;
  if (!acts_as_owner && info.st_uid != 0)
    return FailedPreconditionError("private key file \"" + path + "\" must be owned by the database user or root");
  const mode_t forbidden = acts_as_owner ? S_IRWXG | S_IRWXO : S_IWGRP | S_IXGRP | S_IRWXO;
  if ((info.st_mode & forbidden) == 0) return OkStatus();
  return FailedPreconditionError("private key file \"" + path + "\" has group or world access")
      .WithHint("chmod 600 if the database user owns it; 640 or less if root does.");
}

int SelectProtocol(SSL*, const unsigned char** out, unsigned char* out_size, const unsigned char* offered,
                   unsigned int offered_size, void*) {
  const int found = SSL_select_next_proto(const_cast<unsigned char**>(out), out_size,
                                          reinterpret_cast<const unsigned char*>(kProtocols.data()),
                                          static_cast<unsigned int>(kProtocols.size()), offered, offered_size);
  return found == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

// The earliest end in the chain from `own` to an authority; its authority must have signed it.
StatusOr<int64_t> CheckChain(X509_STORE* store, const std::vector<CertificatePointer>& own) {
  const std::unique_ptr<STACK_OF(X509), FreeStack> between(sk_X509_new_null());
  for (size_t i = 1; i < own.size(); ++i) sk_X509_push(between.get(), own[i].get());
  const StorePointer check(X509_STORE_CTX_new());
  X509_STORE_CTX_init(check.get(), store, own.front().get(), between.get());
  X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_NO_CHECK_TIME);
  if (X509_verify_cert(check.get()) != 1) {
    return InvalidArgumentError("the authority has not signed the certificate: " +
                                std::string(X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get()))));
  }
  int64_t earliest = INT64_MAX;
  const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(check.get());
  for (int i = 0; i < sk_X509_num(chain); ++i)
    earliest = std::min(earliest, SecondsOf(X509_get0_notAfter(sk_X509_value(chain, i))));
  return earliest;
}

// tls-server-end-point: a hash of the certificate, by the function that its signature uses, but no weaker than SHA-256.
std::string EndPointBinding(X509* certificate) {
  int digest = NID_undef;
  const EVP_MD* function = nullptr;
  if (OBJ_find_sigid_algs(X509_get_signature_nid(certificate), &digest, nullptr) == 1 && digest != NID_md5 &&
      digest != NID_sha1)
    function = EVP_get_digestbynid(digest);
  std::array<unsigned char, EVP_MAX_MD_SIZE> bytes{};
  unsigned int size = 0;
  if (X509_digest(certificate, function ? function : EVP_sha256(), bytes.data(), &size) != 1) return "";
  return {reinterpret_cast<char*>(bytes.data()), size};
}

struct Files {
  std::vector<CertificatePointer> authorities;
  std::vector<CertificatePointer> own;  // and those between it and the authority
  KeyPointer key;
};

StatusOr<SslContextPointer> MakeContext(const SSL_METHOD* method, const Files& files) {
  SslContextPointer made(SSL_CTX_new(method));
  SSL_CTX* const context = made.get();
  if (!context) return InternalError("TLS cannot be used: " + OpenSslReason());
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_cipher_list(context, kCiphers);
  SSL_CTX_set_options(
      context, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
  // Each connection shows its certificate: one that has been replaced or has expired does not live on in a session.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, TlsSession::NoteVerified);
  SSL_CTX_set_alpn_select_cb(context, SelectProtocol, nullptr);
  SSL_CTX_set_alpn_protos(context, reinterpret_cast<const unsigned char*>(kOwnProtocol.data()), kOwnProtocol.size());
  for (const auto& authority : files.authorities) {
    X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get());
    SSL_CTX_add_client_CA(context, authority.get());
  }
  if (files.own.empty()) return made;
  if (SSL_CTX_use_certificate(context, files.own.front().get()) != 1)
    return InvalidArgumentError("the certificate cannot be used: " + OpenSslReason());
  for (size_t i = 1; i < files.own.size(); ++i) SSL_CTX_add1_chain_cert(context, files.own[i].get());
  if (SSL_CTX_use_PrivateKey(context, files.key.get()) != 1 || SSL_CTX_check_private_key(context) != 1)
    return InvalidArgumentError("the key does not belong to the certificate: " + OpenSslReason());
  return made;
}

}  // namespace

StatusOr<std::shared_ptr<Certificates>> Certificates::Open(const CertificateOptions& options) {
  auto folder = std::make_shared<CertificateFolder>(options);
  RETURN_IF_ERROR(folder->Load());
  return std::shared_ptr<Certificates>(std::move(folder));
}

StatusOr<std::shared_ptr<Certificates>> Certificates::WithoutOwn(std::string_view authority) {
  auto folder = std::make_shared<CertificateFolder>(CertificateOptions());
  RETURN_IF_ERROR(folder->LoadWithoutOwn(authority));
  return std::shared_ptr<Certificates>(std::move(folder));
}

Status CertificateFolder::LoadWithoutOwn(std::string_view authority) {
  auto context = std::make_shared<TlsContext>();
  ASSIGN_OR_RETURN(context->client, MakeContext(TLS_client_method(), {.authorities = ParseCertificates(authority)}));
  if (authority.empty()) SSL_CTX_set_verify(context->client.get(), SSL_VERIFY_NONE, nullptr);
  current_ = std::move(context);
  return OkStatus();
}

StatusOr<std::shared_ptr<const TlsContext>> CertificateFolder::Read() const {
  const std::string key_path = PathOf(options_.name + ".key"), own_path = PathOf(options_.name + ".crt");
  PosixFileSystem system;
  RETURN_IF_ERROR(CheckKeyMode(key_path));
  ASSIGN_OR_RETURN(const std::string authorities, system.ReadFile(PathOf(kAuthorityFile)));
  ASSIGN_OR_RETURN(const std::string own, system.ReadFile(own_path));
  ASSIGN_OR_RETURN(const std::string key, system.ReadFile(key_path));
  Files files{
      .authorities = ParseCertificates(authorities), .own = ParseCertificates(own), .key = ParsePrivateKey(key)};
  if (!files.key)
    return InvalidArgumentError(key_path + " holds no private key without a password: " + OpenSslReason());
  if (files.own.empty()) return InvalidArgumentError(own_path + " holds no certificate");
  if (files.authorities.empty()) return InvalidArgumentError(PathOf(kAuthorityFile) + " holds no certificate");
  auto context = std::make_shared<TlsContext>();
  ASSIGN_OR_RETURN(context->server, MakeContext(TLS_server_method(), files));
  ASSIGN_OR_RETURN(context->client, MakeContext(TLS_client_method(), files));
  const auto expires = CheckChain(SSL_CTX_get_cert_store(context->server.get()), files.own);
  if (!expires.ok()) return expires.status().Annotate(own_path);
  context->life = {SecondsOf(X509_get0_notBefore(files.own.front().get())), *expires};
  context->end_point_binding = EndPointBinding(files.own.front().get());
  context->authorities_pem = authorities;
  context->certificate_pem = own;
  context->key_pem = key;
  return std::shared_ptr<const TlsContext>(std::move(context));
}

std::string CertificateFolder::Stamp() const {
  std::string stamp;
  for (const std::string& file : {std::string(kAuthorityFile), options_.name + ".crt", options_.name + ".key"}) {
    struct stat info {};
    if (::stat(PathOf(file).c_str(), &info) != 0) info = {};
    for (const auto value : {uint64_t(info.st_ino), uint64_t(info.st_size), uint64_t(info.st_mode),
                             uint64_t(info.st_ctim.tv_sec), uint64_t(info.st_ctim.tv_nsec)}) {
      stamp += std::to_string(value) + " ";
    }
  }
  return stamp;
}

Status CertificateFolder::Load() {
  loaded_ = seen_ = Stamp();
  ASSIGN_OR_RETURN(auto context, Read());
  const RawLock lock(mutex_);
  current_ = std::move(context);
  return OkStatus();
}

StatusOr<bool> CertificateFolder::Refresh() {
  if (options_.folder.empty()) return false;
  const std::string stamp = Stamp();
  if (stamp == loaded_) return false;
  if (std::exchange(seen_, stamp) != stamp) return false;  // perhaps being replaced at this moment
  loaded_ = stamp;
  ASSIGN_OR_RETURN(auto context, Read());
  if (context->life.to_s <= std::time(nullptr)) return FailedPreconditionError("the certificate has expired");
  const RawLock lock(mutex_);
  std::swap(current_, context);  // the old one is freed after the lock
  return true;
}

std::shared_ptr<const TlsContext> CertificateFolder::current() const {
  const RawLock lock(mutex_);
  return current_;
}

StatusOr<TlsPeer> CertificateFolder::Examine(std::string_view pem) const {
  const auto context = current();
  const std::vector<CertificatePointer> shown = ParseCertificates(pem);
  if (shown.empty()) return Status(Code::kPermissionDenied, "the certificate cannot be read");
  X509* const own = shown.front().get();
  const std::unique_ptr<STACK_OF(X509), FreeStack> between(sk_X509_new_null());
  for (size_t i = 1; i < shown.size(); ++i) sk_X509_push(between.get(), shown[i].get());
  const StorePointer check(X509_STORE_CTX_new());
  X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context->server.get()), own, between.get());
  X509_STORE_CTX_set_default(check.get(), "ssl_client");
  const std::string subject = TextOf(X509_get_subject_name(own));
  if (X509_verify_cert(check.get()) != 1) {
    return Status(Code::kPermissionDenied, "the certificate of " + subject + " is not trusted: " +
                                               X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get())));
  }
  TlsPeer peer;
  peer.common_name = CommonNameOf(own);
  peer.subject = subject;
  peer.issuer = TextOf(X509_get_issuer_name(own));
  peer.serial = SerialOf(own);
  return peer;
}

void CertificateFolder::TellRefusals(std::function<void(std::string_view peer, const Status& why)> tell) {
  const RawLock lock(tell_mutex_);
  tell_ = std::move(tell);
}

void CertificateFolder::Refused(std::string_view peer, const Status& why) const {
  const RawLock lock(tell_mutex_);
  if (tell_) tell_(peer, why);
}

}  // namespace orrery::runtime
