#include "server/security/certificate_news.h"

#include <algorithm>

namespace orrery::server {

using observability::Health;

namespace {

constexpr std::string_view kExpires = "certificate_expires";
constexpr std::string_view kRefused = "certificates_refused";
constexpr std::string_view kPlaintext = "plaintext";
constexpr int64_t kHourS = 3'600;
constexpr int64_t kDayS = 24 * kHourS;
// Certificates that live for days are renewed by machines, which need no fortnight.
constexpr int64_t kWarnBeforeS = 14 * kDayS;
constexpr int64_t kWarnShare = 5;
constexpr Duration kSayAgain = 60s;
constexpr size_t kToldMax = 1000;

std::string TimeLeft(int64_t seconds) {
  if (seconds >= 2 * kDayS) return std::to_string(seconds / kDayS) + " days";
  if (seconds >= 2 * kHourS) return std::to_string(seconds / kHourS) + " hours";
  return std::to_string(seconds / 60) + " minutes";
}

}  // namespace

CertificateNews::CertificateNews(std::shared_ptr<runtime::Certificates> certificates, runtime::Clock& clock,
                                 Health& health, observability::Logger& log, observability::Registry& metrics)
    : certificates_(std::move(certificates)),
      clock_(clock),
      health_(health),
      log_(log),
      refusals_(metrics.GetCounter("orrery_node_connections_refused_total",
                                   "Connections refused for a certificate, or for the lack of TLS.")) {
  metrics.AddCallbackGauge("orrery_node_certificate_expires_timestamp_seconds",
                           "When the node's certificate, or its authority's, expires: seconds since 1970.",
                           [shared = certificates_] { return double(shared->life().to_s); });
  certificates_->TellRefusals([this](std::string_view peer, const Status& why) { TellRefusal(peer, why); });
  if (certificates_->plaintext_too()) {
    health_.Set(
        kPlaintext, Health::Effect::kWarns,
        "this node still accepts connections without TLS, from any peer. Once all nodes have certificates, start them "
        "again without --plaintext-too");
  }
  LookAtLife();
}

CertificateNews::~CertificateNews() { certificates_->TellRefusals(nullptr); }

void CertificateNews::Look() {
  const StatusOr<bool> read = certificates_->Refresh();
  if (!read.ok()) {
    health_.Set(
        kRefused, Health::Effect::kWarns,
        "the new certificates are unusable, so the old ones remain in use: " + std::string(read.status().message()));
  } else if (*read) {
    health_.Clear(kRefused);
    log_.Event("the certificates were read anew",
               {{"expires_in", TimeLeft(certificates_->life().to_s - clock_.WallNowNs() / 1'000'000'000)}});
  }
  LookAtLife();
}

void CertificateNews::LookAtLife() {
  const runtime::CertificateLife life = certificates_->life();
  const int64_t left = life.to_s - clock_.WallNowNs() / 1'000'000'000;
  if (left > std::min(kWarnBeforeS, (life.to_s - life.from_s) / kWarnShare)) return health_.Clear(kExpires);
  const std::string when = left > 0 ? "expires in " + TimeLeft(left)
                                    : "or its CA has expired: other nodes and clients that check it refuse this node";
  health_.Set(kExpires, Health::Effect::kWarns,
              "the node's certificate " + when +
                  ". dbctl cert show lists the dates. Create a new one (dbctl cert create-node): the node loads it "
                  "automatically");
}

void CertificateNews::TellRefusal(std::string_view peer, const Status& why) {
  refusals_.Add();
  const MonoTime now = clock_.MonoNow();
  {
    const runtime::MutexLock lock(mutex_);
    if (told_.size() >= kToldMax) std::erase_if(told_, [&](const auto& one) { return now - one.second > kSayAgain; });
    if (told_.size() >= kToldMax) return;
    const std::string host(peer.substr(0, peer.rfind(':')));  // each attempt has another port
    const auto [last, is_first] = told_.try_emplace({host, std::string(why.message())}, now);
    if (!is_first && now - last->second <= kSayAgain) return;
    last->second = now;
  }
  log_.Warning("a connection is refused", {{"peer", peer}, {"cause", why.message()}});
}

}  // namespace orrery::server
