// ReturningPrimary opens the sessions of clients. A standby may have been promoted while the cluster was down, so after
// a start they wait until each successor has either followed again or sent its fence, for at most kPatience
// (docs/design/operations.md). Thread-safe after Begin. The arguments must outlive it.
#pragma once

#include <memory>
#include <vector>

#include "orrery/observability/health.h"
#include "orrery/replication/successors.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::server {

class ReturningPrimary final : public sql::SessionFactory {
 public:
  // A fence's job retries after a second, and an attempt on a silent host takes seven.
  static constexpr Duration kPatience = 10s;

  ReturningPrimary(kv::Database& database, sql::Catalog& catalog, sql::SessionFactory& sessions)
      : database_(database), catalog_(catalog), sessions_(sessions) {}

  // Just before the node accepts connections. Without it, no session waits.
  Status Begin(const runtime::Context& context);
  // Runs in a task after Begin, and returns when no session waits any longer. Fails if a successor has stayed silent.
  Status Watch(const runtime::Context& context, observability::Health& health);

  StatusOr<std::unique_ptr<sql::ClientSession>> Open(const runtime::Context& context,
                                                     const sql::SessionStart& start) override;
  void Cancel(const runtime::Context& context, int32_t pid, int32_t secret) override {
    sessions_.Cancel(context, pid, secret);
  }
  void OnError(const Status& error) override { sessions_.OnError(error); }

 private:
  bool IsOfPeer(const sql::SessionStart& start) const;

  kv::Database& database_;
  sql::Catalog& catalog_;
  sql::SessionFactory& sessions_;
  std::vector<replication::Successor> at_start_;
  runtime::Mutex mutex_{"returning primary"};
  runtime::CondVar changed_;
  std::vector<replication::Successor> awaited_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::server
