#include "server/security/login_setup.h"

#include <optional>

#include "orrery/kv/api/keys.h"
#include "orrery/sql/session/local_sql.h"
#include "orrery/sql/types/password.h"

namespace orrery::server {
namespace {

constexpr std::string_view kSecretRecord = "login_secret";  // of the cluster span (docs/formats/keys.md)
constexpr size_t kSecretBytes = 32;

std::string RandomBytes(runtime::Random& random, size_t count) {
  std::string bytes;
  while (bytes.size() < count) {
    for (uint64_t word = random.Next(), i = 0; i < sizeof word; ++i) bytes += char(word >> 8 * i);
  }
  bytes.resize(count);
  return bytes;
}

StatusOr<std::optional<std::string>> ValueOf(const kv::Batch& batch) {
  const auto* const got = batch.responses.empty() ? nullptr : std::get_if<kv::GetResponse>(&batch.responses[0]);
  if (got == nullptr) return DataLossError("malformed response to a read");
  return got->value ? std::optional(std::string(*got->value)) : std::nullopt;
}

std::string SetPassword(std::string_view verifier) {
  return "ALTER ROLE CURRENT_USER LOGIN PASSWORD '" + std::string(verifier) + "'";
}

}  // namespace

Status LoginSetup::Run(const runtime::Context& context, std::string_view statement) {
  const sql::NodeSession wanted{.role = sql::kRoleOid, .database = "postgres", .purpose = "login setup"};
  ASSIGN_OR_RETURN(const auto session, sessions_.Open(context, sql::NodeSessionStart(wanted)));
  return sql::LocalSql(context, *session).Run(std::string(statement));
}

StatusOr<std::string> LoginSetup::KeepSecret(const runtime::Context& context, std::string_view proposal) {
  const std::string key = kv::ClusterKey(kSecretRecord);
  std::string secret;
  RETURN_IF_ERROR(database_.RunTxn(context, "login secret", [&](kv::Txn& txn) -> Status {
    kv::Batch batch;
    batch.Get(key, kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, batch));
    ASSIGN_OR_RETURN(const auto present, ValueOf(batch));
    secret = present.value_or(std::string(proposal));
    if (present) return OkStatus();  // another node was quicker
    batch.Clear();
    batch.Put(key, secret);
    return txn.Run(context, batch);
  }));
  return secret;
}

StatusOr<std::string> LoginSetup::FindSecret(const runtime::Context& context, std::string_view first_password) {
  kv::Batch batch;
  batch.Get(kv::ClusterKey(kSecretRecord));
  RETURN_IF_ERROR(database_.Read(context, batch));
  ASSIGN_OR_RETURN(const auto secret, ValueOf(batch));
  if (secret) return *secret;
  // The password first: after a crash between the two it is set again.
  if (!first_password.empty()) {
    const Status set = Run(context, SetPassword(first_password));
    if (!set.ok()) return set.Annotate("setting the first password");
  }
  return KeepSecret(context, RandomBytes(context.runtime().random(), kSecretBytes));
}

void LoginSetup::Reset(const runtime::Context& context, std::string_view file, std::string_view event,
                       std::string_view statement) {
  const std::string path = folder_ + "/" + std::string(file);
  Status status = Run(context, statement);
  if (status.ok()) status = context.runtime().file_system().Remove(path);
  if (status.ok()) return log_.Event(event, {{"file", path}});
  log_.Error("what a file in the store's folder asks for cannot be done", {{"file", path}, {"error", status}});
}

void LoginSetup::LookForResets(const runtime::Context& context) {
  runtime::FileSystem& files = context.runtime().file_system();
  const std::string path = folder_ + "/" + std::string(kPasswordFile);
  auto password = files.ReadFile(path);
  const bool is_unreadable = password.status().code() == Code::kPermissionDenied;
  if (is_unreadable && !reported_unreadable_) {
    log_.Error("the password is not reset, because the node cannot read the file: chown it to the node's account",
               {{"file", path}, {"error", password.status()}});
  }
  reported_unreadable_ = is_unreadable;
  while (password.ok() && (password->ends_with('\n') || password->ends_with('\r'))) password->pop_back();
  if (password.ok() && !password->empty()) {  // empty: somebody is about to write it
    const std::string salt = RandomBytes(context.runtime().random(), sql::kScramSaltBytes);
    Reset(context, kPasswordFile, "the password of postgres was reset by a file in the store's folder",
          SetPassword(sql::FormatScramVerifier(sql::MakeScramVerifier(*password, salt))));
  }
  const auto resets_rules = files.Exists(folder_ + "/" + std::string(kRulesFile));
  if (resets_rules.ok() && *resets_rules) {
    Reset(context, kRulesFile, "the rules of authentication were reset by a file in the store's folder",
          "SELECT set_authentication_rules('')");
  }
}

}  // namespace orrery::server
