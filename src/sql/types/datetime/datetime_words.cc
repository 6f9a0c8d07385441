#include "sql/types/datetime/datetime_words.h"

namespace orrery::sql {

namespace {

struct Named {
  std::string_view name;
  TimeUnit unit;
};
constexpr Named kNames[] = {
    {"us", TimeUnit::kMicrosecond},
    {"usec", TimeUnit::kMicrosecond},
    {"usecs", TimeUnit::kMicrosecond},
    {"microsecond", TimeUnit::kMicrosecond},
    {"useconds", TimeUnit::kMicrosecond},
    {"microseconds", TimeUnit::kMicrosecond},
    {"ms", TimeUnit::kMillisecond},
    {"msec", TimeUnit::kMillisecond},
    {"msecs", TimeUnit::kMillisecond},
    {"mseconds", TimeUnit::kMillisecond},
    {"millisecond", TimeUnit::kMillisecond},
    {"milliseconds", TimeUnit::kMillisecond},
    {"s", TimeUnit::kSecond},
    {"sec", TimeUnit::kSecond},
    {"secs", TimeUnit::kSecond},
    {"second", TimeUnit::kSecond},
    {"seconds", TimeUnit::kSecond},
    {"m", TimeUnit::kMinute},
    {"min", TimeUnit::kMinute},
    {"mins", TimeUnit::kMinute},
    {"minute", TimeUnit::kMinute},
    {"minutes", TimeUnit::kMinute},
    {"h", TimeUnit::kHour},
    {"hr", TimeUnit::kHour},
    {"hrs", TimeUnit::kHour},
    {"hour", TimeUnit::kHour},
    {"hours", TimeUnit::kHour},
    {"d", TimeUnit::kDay},
    {"day", TimeUnit::kDay},
    {"days", TimeUnit::kDay},
    {"w", TimeUnit::kWeek},
    {"week", TimeUnit::kWeek},
    {"weeks", TimeUnit::kWeek},
    {"mon", TimeUnit::kMonth},
    {"mons", TimeUnit::kMonth},
    {"month", TimeUnit::kMonth},
    {"months", TimeUnit::kMonth},
    {"qtr", TimeUnit::kQuarter},
    {"quarter", TimeUnit::kQuarter},
    {"y", TimeUnit::kYear},
    {"yr", TimeUnit::kYear},
    {"yrs", TimeUnit::kYear},
    {"year", TimeUnit::kYear},
    {"years", TimeUnit::kYear},
    {"dec", TimeUnit::kDecade},
    {"decs", TimeUnit::kDecade},
    {"decade", TimeUnit::kDecade},
    {"decades", TimeUnit::kDecade},
    {"c", TimeUnit::kCentury},
    {"cent", TimeUnit::kCentury},
    {"century", TimeUnit::kCentury},
    {"centuries", TimeUnit::kCentury},
    {"mil", TimeUnit::kMillennium},
    {"mils", TimeUnit::kMillennium},
    {"millennium", TimeUnit::kMillennium},
    {"millennia", TimeUnit::kMillennium},
    {"epoch", TimeUnit::kEpoch},
    {"dow", TimeUnit::kDow},
    {"isodow", TimeUnit::kIsoDow},
    {"doy", TimeUnit::kDoy},
    {"isoyear", TimeUnit::kIsoYear},
    {"julian", TimeUnit::kJulian},
    {"timezone", TimeUnit::kTimezone},
    {"timezone_h", TimeUnit::kTimezoneHour},
    {"timezone_hour", TimeUnit::kTimezoneHour},
    {"timezone_m", TimeUnit::kTimezoneMinute},
    {"timezone_minute", TimeUnit::kTimezoneMinute},
};

}  // namespace

TimeUnit UnitByName(std::string_view word) {
  constexpr size_t kWordBytes = 10;  // so many letters of a word count
  for (const Named& n : kNames) {
    if (n.name.substr(0, kWordBytes) == word.substr(0, kWordBytes)) return n.unit;
  }
  return TimeUnit::kNone;
}

}  // namespace orrery::sql
