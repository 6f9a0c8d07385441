// StoreOutages: the object store of a simulated cluster, which is away now and then, for seconds. One a run.
#pragma once

#include "orrery/base/ignore_error.h"
#include "simulator/cluster.h"

namespace orrery::cli {

class StoreOutages {
 public:
  // `usual`: the store's weather at other times.
  StoreOutages(SimCluster& cluster, const runtime::SimObjectStoreWeather& usual)
      : sim_(cluster.sim()), report_(cluster.report()), usual_(usual) {
    sim_.SetObjectStoreWeather(usual_);
  }

  // Returns when the store is back. One outage at a time: no effect while there is one.
  void Once(ClientEnv& env, Duration longest) {
    if (is_away_) return;
    is_away_ = true;
    runtime::SimObjectStoreWeather away = usual_;
    away.outage = true;
    sim_.SetObjectStoreWeather(away);
    IgnoreError(env.context.runtime().scheduler().SleepFor(env.context, env.rng.Between(100ms, longest)),
                "the run is over");
    sim_.SetObjectStoreWeather(usual_);
    is_away_ = false;
    report_.Count("outages of the object store");
  }
  // From now on it works.
  void End() { sim_.SetObjectStoreWeather({.failure = 0, .listing_lag_max = 0s}); }

 private:
  runtime::Simulator& sim_;
  RunReport& report_;
  const runtime::SimObjectStoreWeather usual_;
  bool is_away_ = false;
};

}  // namespace orrery::cli
