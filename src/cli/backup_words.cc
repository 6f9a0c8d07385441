#include "cli/backup_words.h"

#include <array>
#include <cctype>
#include <charconv>
#include <cstdio>
#include <ctime>
#include <fstream>
#include <iterator>
#include <vector>

#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/time_zone.h"
#include "server/time_zone_files.h"

namespace orrery::cli {

namespace {

constexpr int64_t kSecondNs = 1'000'000'000;
constexpr int64_t kMicrosecondNs = 1000;

StatusOr<std::string> ReadZone(std::string_view name) {
  std::ifstream file(server::TimeZoneFile(name), std::ios::binary);
  if (!file) return NotFoundError("no such time zone");
  return std::string(std::istreambuf_iterator<char>(file), {});
}

}  // namespace

std::string MomentText(int64_t wall_ns) {
  if (wall_ns == 0) return "";
  const std::time_t seconds = wall_ns / kSecondNs;
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  std::array<char, 32> date{};
  std::strftime(date.data(), date.size(), "%Y-%m-%dT%H:%M:%S", &utc);
  std::array<char, 48> text{};
  std::snprintf(text.data(), text.size(), "%s.%06dZ", date.data(), int(wall_ns % kSecondNs / kMicrosecondNs));
  return text.data();
}

std::string SizeText(uint64_t bytes) {
  constexpr std::array<const char*, 5> kUnits = {"KiB", "MiB", "GiB", "TiB", "PiB"};
  if (bytes < 1024) return std::to_string(bytes) + " bytes";
  double size = double(bytes) / 1024;
  size_t unit = 0;
  for (; size >= 1024 && unit + 1 < kUnits.size(); ++unit) size /= 1024;
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.1f %s", size, kUnits.at(unit));
  return text.data();
}

StatusOr<Timestamp> ReadMoment(const std::string& text, int64_t now_wall_ns) {
  int64_t count = 0;
  const char* const last = text.data() + text.size();
  if (text.starts_with('-') && text.size() >= 3) {
    const auto [end, error] = std::from_chars(text.data() + 1, last, count);
    const char unit = end + 1 == last ? *end : '\0';
    const int64_t seconds = unit == 's' ? 1 : unit == 'm' ? 60 : unit == 'h' ? 3600 : unit == 'd' ? 86'400 : 0;
    if (error == std::errc() && seconds > 0 && count >= 0 && count < 1'000'000)
      return Timestamp{now_wall_ns - count * seconds * kSecondNs, 0};
  }
  const sql::TimeZoneDatabase zones(&ReadZone);
  sql::FormatContext context;
  context.transaction_time = sql::FromUnixUs(now_wall_ns / kMicrosecondNs);
  context.time_zones = &zones;
  const auto read = sql::ParseText({sql::oid::kTimestamptz, -1}, text, context);
  const int64_t epoch_us = sql::FromUnixUs(0);
  constexpr int64_t kDayUs = int64_t{86'400} * 1'000'000;  // the cluster's clock may be ahead
  if (!read.ok() || read->as_int() <= epoch_us || read->as_int() > context.transaction_time + kDayUs)
    return InvalidArgumentError("\"" + text + "\" is not a valid restore time")
        .WithHint(
            "Use a timestamp such as '2026-01-31 18:30:00.123456+01' (the default time zone is UTC), or "
            "a relative time such as -10m, -2h or -3d.");
  return Timestamp{(read->as_int() - epoch_us) * kMicrosecondNs, 0};
}

StatusOr<TableName> ReadTableName(const std::string& text) {
  std::vector<std::string> parts(1);
  bool is_quoted = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"' && is_quoted && i + 1 < text.size() && text[i + 1] == '"') {
      parts.back() += text[++i];
    } else if (c == '"') {
      is_quoted = !is_quoted;
    } else if (c == '.' && !is_quoted) {
      parts.emplace_back();
    } else {
      parts.back() += is_quoted ? c : char(std::tolower(uint8_t(c)));
    }
  }
  bool has_empty = is_quoted || parts.size() > 3;
  for (const std::string& part : parts) has_empty = has_empty || part.empty();
  if (has_empty)
    return InvalidArgumentError("\"" + text + "\" is not a valid table name")
        .WithHint("Use orders, shop.orders or postgres.shop.orders. Double-quote names with upper-case letters.");
  TableName name;
  name.table = parts.back();
  if (parts.size() > 1) name.schema = parts[parts.size() - 2];
  if (parts.size() > 2) name.database = parts[0];
  return name;
}

}  // namespace orrery::cli
