// CertificateNews: has a node's certificates read anew when their files change, and tells operators what they should
// know of them: that they expire, that new ones are of no use, who was refused and why. One task looks; the rest is
// any's.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/observability/health.h"
#include "orrery/observability/log.h"
#include "orrery/observability/metrics.h"
#include "orrery/runtime/certificates.h"
#include "orrery/runtime/clock.h"
#include "orrery/runtime/sync.h"

namespace orrery::server {

class CertificateNews {
 public:
  static constexpr Duration kInterval = 1s;

  // All but the certificates, which it shares, outlive it.
  CertificateNews(std::shared_ptr<runtime::Certificates> certificates, runtime::Clock& clock,
                  observability::Health& health, observability::Logger& log, observability::Registry& metrics);
  ~CertificateNews();
  CertificateNews(const CertificateNews&) = delete;
  CertificateNews& operator=(const CertificateNews&) = delete;

  // To be called every kInterval.
  void Look();

 private:
  void LookAtLife();
  void TellRefusal(std::string_view peer, const Status& why);

  const std::shared_ptr<runtime::Certificates> certificates_;
  runtime::Clock& clock_;
  observability::Health& health_;
  observability::Logger& log_;
  observability::Counter& refusals_;
  runtime::Mutex mutex_{"certificate news"};
  // Who was refused for what, and when that was last said: a peer that tries again every second is one line a minute.
  std::map<std::pair<std::string, std::string>, MonoTime> told_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::server
