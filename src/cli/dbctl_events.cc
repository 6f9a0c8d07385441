// dbctl events: what happened to the nodes, as orrery.events shows it.
#include <CLI/CLI.hpp>
#include <charconv>
#include <cstdio>
#include <ctime>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "cli/dbctl.h"
#include "cli/operation/terminal_text.h"
#include "orrery/base/json_dump.h"
#include "orrery/server/event_messages.h"

namespace orrery::cli {
namespace {

constexpr int64_t kSecondNs = 1'000'000'000;

std::string TimeText(int64_t wall_ns) {
  const std::time_t seconds = wall_ns / kSecondNs;
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  char date[32];
  std::strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%S", &utc);
  char text[48];
  std::snprintf(text, sizeof text, "%s.%03dZ", date, int(wall_ns % kSecondNs / 1'000'000));
  return text;
}

// "90s", "15m", "2h", "3d": that long ago. Otherwise a date, or date and time, in UTC.
std::optional<int64_t> ParseSince(const std::string& text) {
  int64_t count = 0;
  const char* const last = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), last, count);
  if (error == std::errc() && end + 1 == last && count >= 0 && count < 1'000'000) {
    const int64_t unit = *end == 's' ? 1 : *end == 'm' ? 60 : *end == 'h' ? 3600 : *end == 'd' ? 86'400 : 0;
    if (unit > 0) return (std::time(nullptr) - count * unit) * kSecondNs;
  }
  for (const char* const format :
       {"%Y-%m-%dT%H:%M:%S", "%Y-%m-%d %H:%M:%S", "%Y-%m-%dT%H:%M", "%Y-%m-%d %H:%M", "%Y-%m-%d"}) {
    std::tm utc{};
    const char* const rest = strptime(text.c_str(), format, &utc);
    if (rest != nullptr && (*rest == '\0' || std::string_view(rest) == "Z")) return timegm(&utc) * kSecondNs;
  }
  return std::nullopt;
}

void PrintJson(const server::EventListResponse& answer) {
  using Json = nlohmann::ordered_json;
  Json events = Json::array();
  for (const server::EventRecord& event : answer.events) {
    events.push_back({{"time", TimeText(event.wall_ns)},
                      {"node", event.node.value()},
                      {"severity", event.severity},
                      {"event", event.event},
                      {"cause", event.cause.empty() ? Json() : Json(event.cause)},
                      {"evidence", Json::parse(event.evidence, nullptr, false)}});
  }
  std::printf("%s\n", DumpJson(Json{{"events", events}, {"missing", answer.missing}}, 2).c_str());
}

int Events(const Settings& settings, const std::string& since) {
  server::EventListRequest request;
  if (!since.empty()) request.since_wall_ns = *ParseSince(since);
  server::EventListResponse answer;
  if (const Status asked = Ask(settings, runtime::Method::kEventList, request, answer); !asked.ok()) return Fail(asked);
  for (const std::string& missing : answer.missing)
    std::fprintf(stderr, "dbctl: the events of a node are missing: %s\n", missing.c_str());
  if (settings.format == "json") {
    PrintJson(answer);
    return 0;
  }
  std::printf("%-24s %-5s %-8s %s\n", "time", "node", "severity", "event");
  for (const server::EventRecord& event : answer.events) {
    std::printf("%-24s %-5s %-8s %s%s%s%s%s\n", TimeText(event.wall_ns).c_str(), ToString(event.node).c_str(),
                event.severity.c_str(), event.event.c_str(), event.cause.empty() ? "" : ": ",
                ForTerminal(event.cause).c_str(), event.evidence == "{}" ? "" : "  ",
                event.evidence == "{}" ? "" : ForTerminal(event.evidence).c_str());
  }
  return 0;
}

}  // namespace

void AddEventsCommand(CLI::App& app) {
  auto since = std::make_shared<std::string>();
  auto* events = AddCommand(app, "events", "Show the warnings, errors and events of all nodes",
                            [since](const Settings& settings) { return Events(settings, *since); });
  events->add_option("--since", *since, "90s, 15m, 2h or 3d ago, or a time in UTC: 2026-01-31, 2026-01-31T18:30")
      ->check([](const std::string& text) {
        return ParseSince(text) ? std::string()
                                : "\"" + text + "\" is not a valid time: use 15m, 2h, 3d or 2026-01-31T18:30 (UTC)";
      });
}

}  // namespace orrery::cli
