#include "server/event_log.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <nlohmann/json.hpp>

#include "orrery/base/hash.h"
#include "orrery/base/json_dump.h"

namespace orrery::server {
namespace {

using Json = nlohmann::ordered_json;
using observability::LogLevel;

constexpr Duration kWriteInterval = 200ms;
constexpr size_t kTextBytesMax = 1000;                     // of a cause
constexpr size_t kEvidenceBytesMax = 2000;                 // beyond it no more tags
constexpr uint64_t kFileBytesSpare = uint64_t{256} << 10;  // grown by it, the file is written anew
constexpr size_t kChecksumDigits = 16;

// Damaged text costs characters, not the event.
std::string Dump(const Json& json) { return DumpJson(json); }

// What SQL and JSON take for text, and not endless.
std::string Clean(std::string_view text) {
  const bool cut = text.size() > kTextBytesMax;
  std::string clean(text.substr(0, kTextBytesMax));
  std::erase(clean, '\0');
  clean = Json::parse(Dump(Json(clean))).get<std::string>();
  return cut ? clean + "…" : clean;
}

std::string_view NameOf(LogLevel level) {
  return level == LogLevel::kError ? "error" : level == LogLevel::kWarning ? "warning" : "info";
}

std::string Digits(uint64_t checksum) {
  std::string digits(kChecksumDigits, '0');
  for (size_t i = kChecksumDigits; i-- > 0; checksum >>= 4) digits[i] = "0123456789abcdef"[checksum & 15];
  return digits;
}

bool IsCause(const observability::LogTag& tag) { return tag.key == "cause" || tag.key == "error"; }

}  // namespace

std::string EventLine(const EventRecord& event) {
  const std::string json = Dump(Json{{"time_ns", event.wall_ns},
                                     {"severity", event.severity},
                                     {"event", event.event},
                                     {"cause", event.cause},
                                     {"evidence", Json::parse(event.evidence, nullptr, false)}});
  return Digits(Hash64(json)) + " " + json + "\n";
}

std::vector<EventRecord> EventsOfLines(std::string_view text) {
  std::vector<EventRecord> events;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.size() <= kChecksumDigits) continue;
    const std::string_view json_text = line.substr(kChecksumDigits + 1);
    if (line.substr(0, kChecksumDigits) != Digits(Hash64(json_text))) continue;
    const Json json = Json::parse(json_text, nullptr, /*allow_exceptions=*/false);
    if (!json.is_object()) continue;
    const auto field = [&](const char* name) {
      const auto it = json.find(name);
      return it != json.end() && it->is_string() ? it->get<std::string>() : std::string();
    };
    EventRecord& event = events.emplace_back();
    const auto time = json.find("time_ns");
    if (time != json.end() && time->is_number_integer()) event.wall_ns = time->get<int64_t>();
    event.severity = field("severity");
    event.event = field("event");
    event.cause = field("cause");
    const auto evidence = json.find("evidence");
    event.evidence = evidence == json.end() ? "{}" : Dump(*evidence);
  }
  return events;
}

EventLog::EventLog(runtime::Runtime& runtime, observability::Logger& log, observability::Registry& metrics,
                   std::string folder)
    : runtime_(runtime), log_(log), path_(std::move(folder) + "/events") {
  log_.KeepEventsIn(this);
  metrics.AddCallbackFamily("orrery_events_total", "Warnings, errors and events of the node since its start.",
                            observability::FamilyKind::kCounter, [this] { return Counts(); });
}

EventLog::~EventLog() { log_.KeepEventsIn(nullptr); }

void EventLog::Start(runtime::TaskGroup& group) {
  if (const auto text = runtime_.file_system().ReadFile(path_); text.ok()) {
    const std::vector<EventRecord> earlier = EventsOfLines(*text);
    for (const EventRecord& event : earlier) {
      if (event.event == kReadyEvent) cut_short_since_ = event.wall_ns;
      if (event.event == kDrainingEvent || event.event == kGivesUpEvent) cut_short_since_.reset();
    }
    const runtime::MutexLock lock(mutex_);
    events_.insert(events_.begin(), earlier.begin(), earlier.end());
    while (events_.size() > kKeptMax) events_.pop_front();
  }
  group.Spawn({.name = "event log"}, [this](const runtime::Context& context) { return KeepWriting(context); });
}

void EventLog::Keep(LogLevel level, int64_t wall_ns, std::string_view event,
                    const std::vector<observability::LogTag>& tags) {
  EventRecord record{.wall_ns = wall_ns, .severity = std::string(NameOf(level)), .event = Clean(event)};
  const auto cause = std::find_if(tags.begin(), tags.end(), IsCause);
  Json evidence = Json::object();
  size_t bytes = 0;
  for (auto tag = tags.begin(); tag != tags.end() && bytes < kEvidenceBytesMax; ++tag) {
    if (tag == cause) continue;
    const std::string value = Clean(tag->value);
    bytes += tag->key.size() + value.size();
    evidence[tag->key] = tag->is_literal ? Json::parse(value, nullptr, false) : Json(value);
  }
  if (cause != tags.end()) record.cause = Clean(cause->value);
  record.evidence = Dump(evidence);

  const runtime::MutexLock lock(mutex_);
  Kind kind(record.event, record.severity);
  if (counts_.size() >= kCountedMax && !counts_.contains(kind)) kind.first = "other";
  ++counts_[std::move(kind)];
  events_.push_back(std::move(record));
  if (events_.size() > kKeptMax) {
    // Rebalancing can move thousands of ranges, which must not displace all other events.
    const auto is_move = [](const EventRecord& kept) { return kept.event.starts_with("range "); };
    const bool has_many = size_t(std::ranges::count_if(events_, is_move)) > kKeptMax / 2;
    events_.erase(has_many ? std::ranges::find_if(events_, is_move) : events_.begin());
  }
  unwritten_ = std::min(unwritten_ + 1, events_.size());
  wake_.NotifyOne();
}

std::vector<EventRecord> EventLog::List(int64_t since_wall_ns) const {
  std::vector<EventRecord> events;
  {
    const runtime::MutexLock lock(mutex_);
    std::copy_if(events_.begin(), events_.end(), std::back_inserter(events),
                 [&](const EventRecord& event) { return event.wall_ns >= since_wall_ns; });
  }
  // A wall clock may have been set back.
  std::stable_sort(events.begin(), events.end(), [](const auto& a, const auto& b) { return a.wall_ns < b.wall_ns; });
  return events;
}

std::vector<observability::Sample> EventLog::Counts() const {
  std::vector<observability::Sample> samples;
  const runtime::MutexLock lock(mutex_);
  for (const auto& [kind, count] : counts_)
    samples.push_back({{{"event", kind.first}, {"severity", kind.second}}, double(count)});
  return samples;
}

// A storm of events costs a few syncs a second.
Status EventLog::KeepWriting(const runtime::Context& context) {
  for (Status waited; waited.ok();) {
    {
      const runtime::MutexLock lock(mutex_);
      waited = runtime::WaitUntil(context, mutex_, wake_,
                                  [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return unwritten_ > 0; });
    }
    Write();
    if (waited.ok()) waited = runtime_.scheduler().SleepFor(context, kWriteInterval);
  }
  Write();  // what was said while the node stopped
  return OkStatus();
}

void EventLog::Write() {
  const bool appends = file_bytes_ > 0 && file_bytes_ < file_bytes_max_;
  std::string lines;
  {
    const runtime::MutexLock lock(mutex_);
    const size_t count = appends ? unwritten_ : events_.size();
    for (auto event = events_.end() - ptrdiff_t(count); event != events_.end(); ++event) lines += EventLine(*event);
    unwritten_ = 0;
  }
  if (lines.empty()) return;
  runtime::FileSystem& files = runtime_.file_system();
  const Status written = appends ? files.WriteAtSync(path_, file_bytes_, lines) : files.WriteFileAtomic(path_, lines);
  if (!written.ok()) {
    // On a full disk they wait in memory for the next one. No warning: it would be an event to write.
    if (!std::exchange(failed_, true)) log_.Info("the events are not written", {{"error", written}});
    file_bytes_ = 0;
    return;
  }
  failed_ = false;
  file_bytes_ = appends ? file_bytes_ + lines.size() : lines.size();
  if (!appends) file_bytes_max_ = 2 * file_bytes_ + kFileBytesSpare;
}

}  // namespace orrery::server
