// The HTML report. Its charts and diagrams are inline SVG.
#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "cli/faults/latencies.h"
#include "cli/faults/reports.h"

namespace orrery::cli {
namespace {

constexpr const char* kPageHead = R"(<!DOCTYPE html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>Fault suite report</title>
<style>
body { font: 14px/1.5 system-ui, sans-serif; color: #1c2430; background: #fff; max-width: 1100px; margin: 24px auto;
       padding: 0 16px }
h1 { margin: 0 } h2 { margin: 24px 0 6px; font-size: 18px } h3 { margin: 18px 0 0; font-size: 15px }
p { margin: 4px 0 } h2 span { font-size: 13px; font-weight: normal; margin-left: 16px }
table { border-collapse: collapse; width: 100% }
th, td { text-align: left; padding: 3px 12px 3px 0; border-bottom: 1px solid #e2e6ec }
.number { text-align: right; font-variant-numeric: tabular-nums }
.passed { color: #17753a } .failed { color: #c0262d } .inconclusive, .not { color: #8f5c00 }
.s0 { color: #1f66c1 } .s1 { color: #d9730d } .s2 { color: #8e3bb5 }
svg { width: 100%; display: block } svg text { font-size: 11px; fill: #3d4757 }
.series { fill: none; stroke: currentColor; stroke-width: 1.5; stroke-linecap: round; pointer-events: none }
.grid { stroke: #e2e6ec } .band { fill: #5b6b82; opacity: .14 } .band:hover { opacity: .3 }
.box { fill: #f4f6fa; stroke: #aab4c3 } .span { fill: #1f66c1 } svg .steps { font: 12px monospace; fill: #1c2430 }
.arrow { fill: none; stroke: #c0262d; stroke-width: 1.5 } svg .reason { fill: #c0262d; font-size: 12px }
</style>
)";

constexpr double kPlotLeft = 56;
constexpr double kPlotWidth = 1020;
constexpr double kPlotHeight = 160;

std::string EscapeHtml(const std::string& text) {
  return absl::StrReplaceAll(text, {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}, {"\"", "&quot;"}, {"'", "&#39;"}});
}

// The smallest of 1, 2, 5, 10, 20, … that is at least `value`.
double RoundStep(double value) {
  const double power = std::pow(10, std::floor(std::log10(std::max(value, 1.0))));
  return power * (value <= power ? 1 : value <= 2 * power ? 2 : value <= 5 * power ? 5 : 10);
}

struct Chart {
  struct Series {
    std::string name;
    std::vector<double> values;  // for each interval, in grid lines above the axis; NaN: no data
  };
  std::string title;
  std::vector<std::string> grid_labels;  // from the bottom
  std::vector<Series> series;
  bool names_faults = false;
};

class ReportPage {
 public:
  ReportPage(const checker::History& history, const checker::Judgement& judgement)
      : history_(history), judgement_(judgement) {}

  std::string Render() {
    Add("<h1>Fault suite: <span class='%1$s'>%1$s</span></h1>\n<p>%2$s. %3$s. %4$s</p>\n", NameOf(judgement_.verdict),
        EscapeHtml(history_.title), TotalsText(history_, judgement_), PromiseText(judgement_.no_retries));
    for (const std::string& reason : judgement_.reasons) {
      Add("<p class='%s'>%s</p>\n", NameOf(judgement_.verdict), EscapeHtml(reason));
    }
    AddCharts();
    for (size_t i = 0; i < history_.workloads.size(); ++i) {
      const std::vector<checker::Anomaly>& anomalies = judgement_.workloads[i].anomalies;
      if (anomalies.empty()) continue;
      Add("<h2>Anomalies in %s at %s</h2>\n", EscapeHtml(history_.workloads[i].name), LevelText(history_.workloads[i]));
      for (const checker::Anomaly& anomaly : anomalies) AddAnomaly(anomaly);
    }
    AddWorkloads();
    AddFaults();
    AddErrors();
    return page_ + "</html>\n";
  }

 private:
  template <class... Arguments>
  void Add(const absl::FormatSpec<Arguments...>& format, const Arguments&... arguments) {
    absl::StrAppendFormat(&page_, format, arguments...);
  }

  double XOf(double seconds) const { return kPlotLeft + kPlotWidth * std::min(1.0, seconds / seconds_); }

  void AddCharts() {
    constexpr int64_t kIntervalsMax = 500;
    constexpr int kRateLines = 4;
    Duration end = 1s;
    for (const checker::Operation& operation : history_.operations) {
      if (operation.name != checker::kAudit) end = std::max(end, Duration(operation.completed));
    }
    const int64_t width = end / 1s / kIntervalsMax + 1;                 // in seconds
    std::vector<std::array<Latencies, 3>> intervals(end / 1s / width);  // by outcome; without the partial last one
    seconds_ = double(width * std::ssize(intervals));
    uint64_t highest = 1;
    for (const checker::Operation& operation : history_.operations) {
      const size_t at = Duration(operation.completed) / 1s / width;
      if (at >= intervals.size()) continue;
      Latencies& latencies = intervals[at][size_t(operation.outcome)];
      latencies.Add(Duration(operation.completed - operation.invoked));
      highest = std::max(highest, latencies.count());
    }
    const double step = RoundStep(double(highest) / double(width) / kRateLines);
    Chart rates{"Transactions per second", {}, {{"committed"}, {"aborted"}, {"unknown"}}, !history_.faults.empty()};
    for (int line = 0; (line - 1) * step * double(width) < double(highest); ++line) {
      rates.grid_labels.push_back(absl::StrFormat("%.0f", line * step));
    }
    Chart latency{"Latency of committed transactions",
                  {"0.1 ms", "1 ms", "10 ms", "100 ms", "1 s", "10 s"},
                  {{"median"}, {"95th percentile"}, {"99th percentile"}}};
    constexpr uint64_t kPercents[] = {50, 95, 99};
    for (const auto& interval : intervals) {
      for (size_t i = 0; i < interval.size(); ++i) {
        rates.series[i].values.push_back(double(interval[i].count()) / double(width) / step);
        const double milliseconds = std::clamp(interval[0].Percentile(kPercents[i]), 0.1, 10'000.0);
        latency.series[i].values.push_back(interval[0].count() == 0 ? NAN : std::log10(milliseconds) + 1);
      }
    }
    AddChart(rates);
    AddChart(latency);
  }

  void AddChart(const Chart& chart) {
    const double top = chart.names_faults ? 84 : 10;
    const auto y_of = [&](double lines) {
      return top + kPlotHeight * (1 - lines / double(chart.grid_labels.size() - 1));
    };
    Add("<h2>%s", chart.title);
    for (size_t i = 0; i < chart.series.size(); ++i) Add("<span class='s%d'>━ %s</span>", i, chart.series[i].name);
    Add("</h2>\n<svg viewBox='0 0 1100 %.0f' role='img' aria-label='%s'>\n", y_of(0) + 22, chart.title);
    for (size_t line = 0; line < chart.grid_labels.size(); ++line) {
      Add("<path class='grid' d='M%g %gh%g'/><text x='%g' y='%g' text-anchor='end'>%s</text>\n", kPlotLeft,
          y_of(double(line)), kPlotWidth, kPlotLeft - 6, y_of(double(line)) + 4, chart.grid_labels[line]);
    }
    const double step = RoundStep(seconds_ / 12);
    for (int i = 0; i * step <= seconds_; ++i) {
      Add("<text x='%g' y='%g' text-anchor='middle'>%.0f s</text>", XOf(i * step), y_of(0) + 17, i * step);
    }
    AddBands(chart, top);
    for (size_t i = chart.series.size(); i-- > 0;) {
      const std::vector<double>& values = chart.series[i].values;
      Add("<path class='series s%d' d='", i);
      for (size_t at = 0; at < values.size(); ++at) {
        if (std::isnan(values[at])) continue;
        Add("%c%.1f %.1fh0", at == 0 || std::isnan(values[at - 1]) ? 'M' : 'L',
            XOf(seconds_ * (double(at) + 0.5) / double(values.size())), y_of(values[at]));
      }
      Add("'/>\n");
    }
    Add("</svg>\n");
  }

  void AddBands(const Chart& chart, double top) {
    constexpr double kLabelSpacing = 14;
    double last_label = 0;
    for (const checker::FaultRecord& fault : history_.faults) {
      if (!fault.not_run.empty()) continue;
      const double x = XOf(double(fault.start) / 1e9);
      const double width = std::max(1.0, XOf(double(fault.end) / 1e9) - x);
      Add("<rect class='band' x='%g' y='%g' width='%g' height='%g'><title>%s</title></rect>\n", x, top, width,
          kPlotHeight, EscapeHtml(fault.name + ": " + fault.target));
      if (!chart.names_faults || x + width / 2 < last_label + kLabelSpacing) continue;
      last_label = x + width / 2;
      Add("<text transform='translate(%g %g) rotate(-60)'>%s</text>\n", last_label, top - 4, EscapeHtml(fault.name));
    }
  }

  // A box for each transaction, with a bar for the time that it ran. Arrows join the boxes of a cycle.
  void AddAnomaly(const checker::Anomaly& anomaly) {
    constexpr double kBarsWidth = 560;
    const bool is_cycle = !anomaly.witnesses[0].dependency.empty();
    const int pitch = is_cycle ? 80 : 56;
    int64_t first = INT64_MAX;
    int64_t last = 0;
    for (const checker::Witness& witness : anomaly.witnesses) {
      first = std::min(first, history_.operations[witness.operation].invoked);
      last = std::max(last, history_.operations[witness.operation].completed + 1);
    }
    const double scale = kBarsWidth / double(last - first);
    Add("<h3 class='failed'>%s</h3><p>%s</p>\n<svg class='anomaly' viewBox='0 0 1100 %d'>\n", anomaly.kind,
        EscapeHtml(anomaly.summary), pitch * std::ssize(anomaly.witnesses));
    int y = 2;
    for (const checker::Witness& witness : anomaly.witnesses) {
      const checker::Operation& operation = history_.operations[witness.operation];
      const std::string steps = absl::StrJoin(witness.steps, ", ");
      Add("<rect class='box' x='40' y='%d' width='1056' height='46' rx='5'/><text x='52' y='%d'>%s</text>\n", y, y + 17,
          Introduce(history_, witness.operation));
      Add("<text class='steps' x='52' y='%d'%s>%s</text>\n", y + 36,
          steps.size() > 142 ? " textLength='1030' lengthAdjust='spacingAndGlyphs'" : "", EscapeHtml(steps));
      Add("<rect class='span' x='%g' y='%d' width='%g' height='6'><title>when it ran</title></rect>\n",
          520 + scale * double(operation.invoked - first), y + 10,
          2 + scale * double(operation.completed - operation.invoked));
      if (is_cycle) {
        const bool closes = &witness == &anomaly.witnesses.back();
        Add("<path class='arrow' d='M80 %d%s'/><text class='reason' x='94' y='%d'>%s: %s</text>\n", y + 46,
            closes ? "v17H12V25H39m-7 -5l7 5l-7 5" : "v33m-5 -7l5 7l5 -7", y + 67, witness.dependency, witness.reason);
      }
      y += pitch;
    }
    Add("</svg>\n");
  }

  void AddWorkloads() {
    Add("<h2>Workloads</h2>\n<table><tr><th>Workload<th>Isolation<th class='number'>Committed"
        "<th class='number'>Aborted<th class='number'>Unknown<th>Verdict\n");
    for (size_t i = 0; i < history_.workloads.size(); ++i) {
      const checker::WorkloadRecord& workload = history_.workloads[i];
      const checker::WorkloadJudgement& result = judgement_.workloads[i];
      Add("<tr><td>%s<td>%s<td class='number'>%d<td class='number'>%d<td class='number'>%d<td class='%s'>%s\n",
          EscapeHtml(workload.name), LevelText(workload), result.committed, result.failed, result.unknown,
          NameOf(result.verdict), EscapeHtml(VerdictText(workload, result)));
    }
    Add("</table>\n");
  }

  void AddFaults() {
    if (history_.faults.empty()) return;
    Add("<h2>Faults</h2>\n<table><tr><th>Time<th>Fault<th>Target<th>Effect\n");
    for (const checker::FaultRecord& fault : history_.faults) {
      Add("<tr><td>");
      if (fault.not_run.empty()) Add("%.1f to %.1f s", double(fault.start) / 1e9, double(fault.end) / 1e9);
      Add("<td>%s<td>%s<td>%s\n", EscapeHtml(fault.name), EscapeHtml(fault.target), EscapeHtml(EffectText(fault)));
    }
    Add("</table>\n");
  }

  void AddErrors() {
    std::map<std::string, std::pair<uint64_t, std::string>> errors;
    for (const checker::Operation& operation : history_.operations) {
      if (operation.error.size() <= 5) continue;
      auto& [count, example] = errors[operation.error.substr(0, 5)];
      if (++count == 1) example = operation.error.substr(5);
    }
    if (errors.empty()) return;
    Add("<h2>Errors that clients saw</h2>\n<table><tr><th>SQLSTATE<th class='number'>Count<th>First message\n");
    for (const auto& [sqlstate, error] : errors) {
      Add("<tr><td>%s<td class='number'>%d<td>%s\n", EscapeHtml(sqlstate), error.first, EscapeHtml(error.second));
    }
    Add("</table>\n");
  }

  const checker::History& history_;
  const checker::Judgement& judgement_;
  double seconds_ = 1;  // the length of the time axis
  std::string page_ = kPageHead;
};

}  // namespace

std::string HtmlReport(const checker::History& history, const checker::Judgement& judgement) {
  return ReportPage(history, judgement).Render();
}

}  // namespace orrery::cli
