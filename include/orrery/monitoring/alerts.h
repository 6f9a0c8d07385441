// The alert rules, which a node applies to its own metrics and which also generate Prometheus's rule file. Each rule is
// a threshold; detectors that need history export their result as a metric (signals.h). No I/O; not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/monitoring/metric_history.h"

namespace orrery::monitoring {

struct AlertRule {
  std::string_view name;    // also the heading in docs/guide/alerts.md
  std::string_view metric;  // a name that ends in _total stands for its rate
  std::string_view label;   // which names the subject; may be empty
  char comparison;          // '>' or '<'
  double threshold;
  int64_t seconds;  // for which the comparison must hold
  bool is_critical;
  std::string_view summary;        // with {node}, {subject} and {value}
  std::string_view subjects = {};  // the values of `label` that count, separated by '|'; empty: all
};
// Causes precede their consequences.
std::span<const AlertRule> AlertRules();
std::string PrometheusRules();
std::string RunbookOf(std::string_view alert);

struct Alert {
  std::string name;
  std::string subject;
  uint64_t node = 0;  // which raised it
  bool is_critical = false;
  std::string summary;   // public: it has no name, key or statement
  int64_t raised = 0;    // Unix seconds
  int64_t resolved = 0;  // 0: it is firing
  std::string id;        // equal on all nodes that report the same problem
  template <class V>
  void Visit(V& v) {
    v(1, name);
    v(2, subject);
    v(3, node);
    v(4, is_critical);
    v(5, summary);
    v(6, raised);
    v(7, resolved);
    v(8, id);
  }
};

// A few words, such as "Disk filling".
std::string TitleOf(const Alert& alert);
// The alert that `rule` raises on `node` for that subject and value.
Alert NewAlert(const AlertRule& rule, uint64_t node, const std::string& subject, double value);
const AlertRule& AlertRuleNamed(std::string_view name);

class AlertEvaluator {
 public:
  struct Moment {
    int64_t unix_seconds = 0;
    int64_t uptime_seconds = 0;
  };
  // Returns the alerts that were raised or resolved. It takes two evaluations to resolve one.
  std::vector<Alert> Evaluate(const MetricValues& values, uint64_t node, Moment now);
  // The firing ones and the hundred most recently resolved.
  std::vector<Alert> Alerts() const;

 private:
  struct Pending {
    Alert alert;
    int64_t since = 0;
    int misses = 0;
  };
  std::map<std::string, Pending> pending_;
  std::vector<Alert> resolved_;
};

}  // namespace orrery::monitoring
