#include "orrery/sql/pgwire/gatekeeper.h"

#include <algorithm>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/runtime/runtime.h"

namespace orrery::sql::pgwire {
namespace {

constexpr uint32_t kFailuresFree = 3;   // a user who errs does not wait
constexpr uint32_t kFailuresMany = 10;  // from then on few of an address may try at once
constexpr size_t kVisitsAfterFailures = 10;
constexpr Duration kFirstPause = 100ms;  // doubled with each failure
constexpr Duration kPauseMax = 5s;
constexpr Duration kFailureMemory = 600s;
constexpr size_t kOriginsMax = 10'000;

Status TooMany() { return {Code::kResourceExhausted, "53300", "sorry, too many clients already"}; }

// "127.0.0.1:40312", "[::1]:40312", "unix:/path". A socket of version 6 shows version 4 inside.
std::optional<IpAddress> AddressOf(std::string_view peer) {
  std::string_view host = peer.substr(0, peer.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  constexpr std::string_view kMapped = "::ffff:";
  if (host.starts_with(kMapped) && host.find('.') != std::string_view::npos) host.remove_prefix(kMapped.size());
  return ParseIpAddress(host);
}

bool IsLoopback(const IpAddress& address) {
  if (!address.is_v6) return address.bytes[0] == 127;
  return std::count(address.bytes.begin(), address.bytes.end() - 1, 0) == 15 && address.bytes[15] == 1;
}

// Of version 6 one client has a whole network.
std::string OriginOf(const IpAddress& address) {
  if (IsLoopback(address)) return {};
  return {reinterpret_cast<const char*>(address.bytes.data()), address.is_v6 ? size_t{8} : size_t{4}};
}

}  // namespace

Visit::Visit(Gatekeeper& gate, std::string_view peer)
    : gate_(gate), peer_(peer), deadline_(gate.Now() + gate.options_.login_timeout) {
  if (peer_.starts_with("unix:")) return;
  address_ = AddressOf(peer_).value_or(IpAddress());  // an address that no rule trusts
  origin_ = OriginOf(*address_);
}

Visit::~Visit() { LeaveGate(); }

void Visit::LeaveGate() {
  if (!std::exchange(is_at_gate_, false)) return;
  runtime::MutexLock lock(gate_.mutex_);
  --gate_.visits_;
  const auto origin = gate_.origins_.find(origin_);
  if (--origin->second.visits == 0 && origin->second.failures == 0) gate_.origins_.erase(origin);
}

uint32_t Gatekeeper::FailuresLately(const Origin& origin) const {
  return Now() - origin.last_failure > kFailureMemory ? 0 : origin.failures;
}

StatusOr<std::unique_ptr<Visit>> Gatekeeper::Admit(std::string_view peer) {
  std::unique_ptr<Visit> visit(new Visit(*this, peer));
  runtime::MutexLock lock(mutex_);
  if (visit->origin_.empty()) return visit;
  if (visits_ >= options_.visits_max) return TooMany();
  Origin& origin = origins_[visit->origin_];
  const bool is_suspect = FailuresLately(origin) >= kFailuresMany;
  const size_t allowed = is_suspect ? kVisitsAfterFailures : options_.visits_per_address_max;
  if (origin.visits >= allowed) return TooMany();
  ++origin.visits;
  ++visits_;
  visit->is_at_gate_ = true;
  return visit;
}

Gatekeeper::Rules Gatekeeper::RulesOf(const sql::Access& access) {
  const std::string& own = access.cluster().authentication_rules;
  const std::string_view text = own.empty() ? BuiltInAuthenticationRules(options_.built_in_rules) : own;
  runtime::MutexLock lock(mutex_);
  if (rules_ == nullptr || text != rules_text_) {
    rules_text_ = text;
    rules_ = std::make_shared<const std::vector<AuthenticationRule>>(ParseAuthenticationRules(text));
  }
  return rules_;
}

ScramVerifier Gatekeeper::MockVerifier(std::string_view user) const {
  const std::string name(user);
  return {.salt = HmacSha256(options_.secret, "salt " + name).substr(0, kScramSaltBytes),
          .stored_key = HmacSha256(options_.secret, "stored key " + name),
          .server_key = HmacSha256(options_.secret, "server key " + name)};
}

Duration Gatekeeper::NoteFailure(const Visit& visit) {
  runtime::MutexLock lock(mutex_);
  if (origins_.size() >= kOriginsMax) ForgetOldFailures();
  Origin& origin = origins_[visit.origin_];
  origin.failures = FailuresLately(origin) + 1;
  origin.last_failure = Now();
  if (origin.failures <= kFailuresFree) return Duration::zero();
  const uint32_t doublings = std::min<uint32_t>(origin.failures - kFailuresFree - 1, 10);
  return std::min(kPauseMax, kFirstPause * (1 << doublings));
}

Status Gatekeeper::AskDirectory(const runtime::Context& context, const Visit& visit, const DirectoryLogin& login,
                                std::string& reason) {
  const Status status = options_.directory ? options_.directory(context, login) : UnsupportedError("a directory");
  if (status.ok()) return status;
  reason = status.message();
  const std::string method = login.rule.method == AuthenticationMethod::kLdap ? "LDAP" : "token";
  // An outage must not count against the client's address, or it would delay the other logins from there.
  if (status.code() != Code::kPermissionDenied)
    return {Code::kUnavailable, "08006", method + " authentication is unavailable; the server's log has the cause"};
  if (const Duration pause = NoteFailure(visit); pause > Duration::zero())
    IgnoreError(context.runtime().scheduler().SleepFor(context, pause), "the login is refused either way");
  return {Code::kPermissionDenied, "28P01",
          method + " authentication failed for user \"" + std::string(login.user) + "\""};
}

// Those that are still at it stay, unless all are.
void Gatekeeper::ForgetOldFailures() {
  std::erase_if(origins_,
                [&](const auto& origin) { return origin.second.visits == 0 && FailuresLately(origin.second) == 0; });
  if (origins_.size() < kOriginsMax) return;
  std::erase_if(origins_, [](const auto& origin) { return origin.second.visits == 0; });
}

}  // namespace orrery::sql::pgwire
