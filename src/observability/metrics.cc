#include "orrery/observability/metrics.h"

#include <cmath>
#include <cstdio>
#include <map>

#include "orrery/base/assert.h"
#include "orrery/runtime/sync.h"

namespace orrery::observability {
namespace {

enum class Kind { kCounter, kGauge, kHistogram, kCallbackCounter, kCallbackGauge };

std::string_view TypeName(Kind kind) {
  switch (kind) {
    case Kind::kCounter:
    case Kind::kCallbackCounter: return "counter";
    case Kind::kHistogram: return "histogram";
    default: return "gauge";
  }
}

// Backslash and newline everywhere, double quotes in label values.
void AppendEscaped(std::string& out, std::string_view text, bool in_quotes) {
  for (const char c : text) {
    if (c == '\\') out += "\\\\";
    else if (c == '\n') out += "\\n";
    else if (c == '"' && in_quotes) out += "\\\"";
    else out.push_back(c);
  }
}

std::string LabelText(const Labels& labels) {
  std::string text;
  for (const auto& [key, value] : labels) {
    if (!text.empty()) text += ",";
    text.append(key).append("=\"");
    AppendEscaped(text, value, true);
    text += "\"";
  }
  return text;
}

std::string Number(double value) {
  if (std::isnan(value)) return "NaN";
  if (std::isinf(value)) return value > 0 ? "+Inf" : "-Inf";
  char buffer[40];
  std::snprintf(buffer, sizeof buffer, "%.10g", value);
  return buffer;
}

struct Metric {
  std::string labels;  // without the braces
  Counter counter;
  Gauge gauge;
  std::unique_ptr<Histogram> histogram;
  std::function<uint64_t()> count;
  std::function<double()> read;
};

struct Family {
  Kind kind;
  HistogramUnit unit = HistogramUnit::kCount;
  std::string help;
  std::vector<std::unique_ptr<Metric>> metrics;
  std::function<std::vector<Sample>()> samples;  // instead of `metrics`
};

void AppendLine(std::string& out, std::string_view name, std::string_view suffix, std::string_view labels,
                std::string_view extra_label, std::string_view value) {
  out.append(name).append(suffix);
  if (!labels.empty() || !extra_label.empty()) {
    out.append("{").append(labels);
    if (!labels.empty() && !extra_label.empty()) out += ",";
    out.append(extra_label).append("}");
  }
  out.append(" ").append(value).append("\n");
}

// Bounds shown for a unit: powers of four between 1 µs and about a minute, 64 bytes and 1 GiB, 1 and 1 M.
struct Shown {
  uint64_t first;
  int count;
  double scale;
};
Shown ShownOf(HistogramUnit unit) {
  switch (unit) {
    case HistogramUnit::kNanoseconds: return {1'024, 14, 1e-9};
    case HistogramUnit::kBytes: return {64, 13, 1};
    case HistogramUnit::kCount: return {1, 11, 1};
  }
  return {1, 11, 1};
}

void AppendHistogram(std::string& out, std::string_view name, HistogramUnit unit, const Metric& metric) {
  const Histogram::Snapshot snapshot = metric.histogram->TakeSnapshot();
  const Shown shown = ShownOf(unit);
  uint64_t bound = shown.first;
  for (int i = 0; i < shown.count; ++i, bound *= 4) {
    // Buckets end one below a power of two, so this count is exact for "less than bound".
    const std::string le = "le=\"" + Number(double(bound) * shown.scale) + "\"";
    AppendLine(out, name, "_bucket", metric.labels, le, std::to_string(snapshot.CountUpTo(bound)));
  }
  AppendLine(out, name, "_bucket", metric.labels, "le=\"+Inf\"", std::to_string(snapshot.count));
  AppendLine(out, name, "_sum", metric.labels, "", Number(double(snapshot.sum) * shown.scale));
  AppendLine(out, name, "_count", metric.labels, "", std::to_string(snapshot.count));
}

// Families and metrics stay where they are once they are made; their functions may still be set.
struct ShownMetric {
  const Metric& metric;
  std::function<uint64_t()> count;
  std::function<double()> read;
};
struct ShownFamily {
  std::string_view name;
  const Family& family;
  std::function<std::vector<Sample>()> samples;
  std::vector<ShownMetric> metrics;
};

void AppendMetric(std::string& out, const ShownFamily& shown, const ShownMetric& each) {
  const Metric& metric = each.metric;
  std::string value;
  switch (shown.family.kind) {
    case Kind::kHistogram: return AppendHistogram(out, shown.name, shown.family.unit, metric);
    case Kind::kCounter: value = std::to_string(metric.counter.value()); break;
    case Kind::kGauge: value = std::to_string(metric.gauge.value()); break;
    case Kind::kCallbackCounter: value = std::to_string(each.count ? each.count() : 0); break;
    case Kind::kCallbackGauge: value = Number(each.read ? each.read() : 0); break;
  }
  AppendLine(out, shown.name, "", metric.labels, "", value);
}

void AppendFamily(std::string& out, const ShownFamily& shown) {
  out.append("# HELP ").append(shown.name).append(" ");
  AppendEscaped(out, shown.family.help, false);
  out.append("\n# TYPE ").append(shown.name).append(" ").append(TypeName(shown.family.kind)).append("\n");
  for (const ShownMetric& metric : shown.metrics) AppendMetric(out, shown, metric);
  if (!shown.samples) return;
  for (const Sample& sample : shown.samples()) {
    const bool counts = shown.family.kind == Kind::kCallbackCounter && sample.value == std::floor(sample.value);
    AppendLine(out, shown.name, "", LabelText(sample.labels), "",
               counts ? std::to_string(uint64_t(sample.value)) : Number(sample.value));
  }
}

}  // namespace

struct Registry::State {
  mutable runtime::Mutex mutex{"metrics_registry"};
  std::map<std::string, Family, std::less<>> families ABSL_GUARDED_BY(mutex);

  // Callbacks run without the mutex, because they may need a mutex whose holder is creating a metric.
  std::vector<ShownFamily> List() const {
    std::vector<ShownFamily> all;
    runtime::MutexLock lock(mutex);
    for (const auto& [name, family] : families) {
      ShownFamily& shown = all.emplace_back(ShownFamily{name, family, family.samples, {}});
      for (const auto& metric : family.metrics) shown.metrics.push_back({*metric, metric->count, metric->read});
    }
    return all;
  }

  Metric& Get(std::string_view name, std::string_view help, Kind kind, HistogramUnit unit, const Labels& labels) {
    runtime::MutexLock lock(mutex);
    auto it = families.find(name);
    if (it == families.end()) {
      it = families.try_emplace(std::string(name)).first;
      it->second.kind = kind;
      it->second.unit = unit;
      it->second.help = help;
    }
    Family& family = it->second;
    ORRERY_ASSERT(family.kind == kind && family.unit == unit, "a metric's name keeps its kind");
    const std::string label_text = LabelText(labels);
    for (const auto& metric : family.metrics)
      if (metric->labels == label_text) return *metric;
    auto& metric = *family.metrics.emplace_back(std::make_unique<Metric>());
    metric.labels = label_text;
    if (kind == Kind::kHistogram) metric.histogram = std::make_unique<Histogram>();
    return metric;
  }
};

Registry::Registry() : state_(std::make_unique<State>()) {}
Registry::~Registry() = default;

Counter& Registry::GetCounter(std::string_view name, std::string_view help, const Labels& labels) {
  return state_->Get(name, help, Kind::kCounter, HistogramUnit::kCount, labels).counter;
}

Gauge& Registry::GetGauge(std::string_view name, std::string_view help, const Labels& labels) {
  return state_->Get(name, help, Kind::kGauge, HistogramUnit::kCount, labels).gauge;
}

Histogram& Registry::GetHistogram(std::string_view name, std::string_view help, HistogramUnit unit,
                                  const Labels& labels) {
  return *state_->Get(name, help, Kind::kHistogram, unit, labels).histogram;
}

void Registry::AddCallbackCounter(std::string_view name, std::string_view help, std::function<uint64_t()> count,
                                  const Labels& labels) {
  Metric& metric = state_->Get(name, help, Kind::kCallbackCounter, HistogramUnit::kCount, labels);
  runtime::MutexLock lock(state_->mutex);
  metric.count = std::move(count);
}

void Registry::AddCallbackGauge(std::string_view name, std::string_view help, std::function<double()> read,
                                const Labels& labels) {
  Metric& metric = state_->Get(name, help, Kind::kCallbackGauge, HistogramUnit::kCount, labels);
  runtime::MutexLock lock(state_->mutex);
  metric.read = std::move(read);
}

void Registry::AddCallbackFamily(std::string_view name, std::string_view help, FamilyKind kind,
                                 std::function<std::vector<Sample>()> read) {
  runtime::MutexLock lock(state_->mutex);
  const auto [it, is_new] = state_->families.try_emplace(std::string(name));
  ORRERY_ASSERT(is_new, "a family of metrics is added once");
  it->second.kind = kind == FamilyKind::kCounter ? Kind::kCallbackCounter : Kind::kCallbackGauge;
  it->second.help = help;
  it->second.samples = std::move(read);
}

std::string Registry::PrometheusText() const {
  std::string out;
  for (const ShownFamily& family : state_->List()) AppendFamily(out, family);
  return out;
}

std::vector<Reading> Registry::Read() const {
  std::vector<Reading> out;
  for (const ShownFamily& shown : state_->List()) {
    const std::string name(shown.name);
    const bool is_counter = TypeName(shown.family.kind) == "counter";
    for (const ShownMetric& each : shown.metrics) {
      const Metric& metric = each.metric;
      Reading& reading = out.emplace_back(Reading{name, metric.labels, is_counter});
      if (metric.histogram) reading.histogram = std::make_shared<Histogram::Snapshot>(metric.histogram->TakeSnapshot());
      reading.value = metric.histogram ? ShownOf(shown.family.unit).scale
                      : each.count     ? double(each.count())
                      : each.read      ? each.read()
                      : is_counter     ? double(metric.counter.value())
                                       : double(metric.gauge.value());
    }
    if (!shown.samples) continue;
    for (const Sample& sample : shown.samples())
      out.push_back({name, LabelText(sample.labels), is_counter, sample.value});
  }
  return out;
}

}  // namespace orrery::observability
