#include "sql/session/settings/setting_values.h"

#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <span>

#include "orrery/sql/catalog/superuser_settings.h"

namespace orrery::sql {
namespace {

std::string_view Trim(std::string_view s) {
  while (!s.empty() && (s.front() == ' ' || s.front() == '\t')) s.remove_prefix(1);
  while (!s.empty() && (s.back() == ' ' || s.back() == '\t')) s.remove_suffix(1);
  return s;
}

// Sizes in microseconds and in bytes, the smallest first.
struct Unit {
  std::string_view name;
  double size;
};
constexpr Unit kTimeUnits[] = {{"us", 1}, {"ms", 1e3}, {"s", 1e6}, {"min", 6e7}, {"h", 3.6e9}, {"d", 8.64e10}};
constexpr Unit kByteUnits[] = {
    {"B", 1}, {"kB", 1024}, {"MB", 1024.0 * 1024}, {"GB", 1024.0 * 1024 * 1024}, {"TB", 1024.0 * 1024 * 1024 * 1024}};

struct Scale {
  std::span<const Unit> units;  // empty: a plain number
  double base = 1;              // size of the parameter's own unit
};

Scale ScaleOf(std::string_view unit) {
  if (unit.empty()) return {};
  if (unit == "8kB") return {kByteUnits, 8192};
  for (const std::span<const Unit> units : {std::span<const Unit>(kTimeUnits), std::span<const Unit>(kByteUnits)}) {
    for (const Unit& u : units) {
      if (u.name == unit) return {units, u.size};
    }
  }
  return {};
}

std::string Print(double number, bool real) {
  char text[40];
  std::snprintf(text, sizeof text, real ? "%g" : "%.0f", number);
  return text;
}

// In the parameter's own unit; nullopt if it is no number with one of its units.
std::optional<double> Parse(std::string_view value, const Scale& scale) {
  const std::string owned(Trim(value));
  char* end = nullptr;
  const double number = std::strtod(owned.c_str(), &end);
  if (end == owned.c_str() || !std::isfinite(number)) return std::nullopt;
  const std::string_view unit = Trim(std::string_view(end));
  if (unit.empty()) return number;
  for (const Unit& u : scale.units) {
    if (u.name == unit) return number * u.size / scale.base;
  }
  return std::nullopt;
}

Status NotANumber(const SettingDefinition& d, std::string_view value, const Scale& scale) {
  Status invalid = InvalidSettingValue(d.name, value);
  const std::string_view text = Trim(value);
  const bool has_unit = !text.empty() && text.front() >= '0' && text.front() <= '9';
  if (!has_unit || scale.units.empty()) return invalid;
  std::string names;
  for (const Unit& u : scale.units) {
    if (!names.empty()) names += &u == &scale.units.back() ? ", and " : ", ";
    names += "\"" + std::string(u.name) + "\"";
  }
  return invalid.WithHint("Valid units for this parameter are " + names + ".");
}

}  // namespace

Status InvalidSettingValue(std::string_view name, std::string_view value) {
  return {Code::kInvalidArgument, "22023",
          "invalid value for parameter \"" + std::string(name) + "\": \"" + std::string(value) + "\""};
}

std::string_view UnitOf(const SettingDefinition& d) {
  if (d.kind == SettingDefinition::Kind::kDuration) return "ms";
  if (d.kind == SettingDefinition::Kind::kBytes) return "kB";
  return d.unit;
}

StatusOr<std::string> CanonicalNumber(const SettingDefinition& d, std::string_view value) {
  const bool real = d.kind == SettingDefinition::Kind::kReal;
  const Scale scale = ScaleOf(UnitOf(d));
  const std::optional<double> parsed = Parse(value, scale);
  if (!parsed) return NotANumber(d, value, scale);
  const double number = real ? *parsed : std::nearbyint(*parsed);
  if (!real && std::fabs(number) > 2147483648.0) {
    return InvalidSettingValue(d.name, value).WithHint("Value exceeds integer range.");
  }
  if (number < d.min || number > d.max) {
    const std::string unit = UnitOf(d).empty() ? "" : " " + std::string(UnitOf(d));
    return Status(Code::kInvalidArgument, "22023",
                  Print(number, real) + unit + " is outside the valid range for parameter \"" + std::string(d.name) +
                      "\" (" + Print(d.min, real) + " .. " + Print(d.max, real) + ")");
  }
  // 0 asks for the system's value.
  if (number == 0 && d.name.starts_with("tcp_keepalives_")) return std::string(d.default_value);
  // In the largest unit that divides it.
  for (size_t i = scale.units.size(); number > 0 && i-- > 0;) {
    const double in_unit = number * scale.base / scale.units[i].size;
    if (in_unit >= 1 && in_unit == std::floor(in_unit)) return Print(in_unit, false) + std::string(scale.units[i].name);
  }
  return Print(number, real);
}

std::string NumberInUnit(const SettingDefinition& d, std::string_view value) {
  return Print(Parse(value, ScaleOf(UnitOf(d))).value_or(0), d.kind == SettingDefinition::Kind::kReal);
}

double MillisecondsOf(std::string_view value) { return Parse(value, ScaleOf("ms")).value_or(0); }

std::vector<std::string> ChoicesOf(const SettingDefinition& d) {
  std::vector<std::string> words;
  for (std::string_view rest = d.choices; !rest.empty();) {
    const size_t bar = rest.find('|');
    words.emplace_back(rest.substr(0, bar));
    rest = bar == std::string_view::npos ? std::string_view() : rest.substr(bar + 1);
  }
  return words;
}

StatusOr<std::string> CanonicalChoice(const SettingDefinition& d, std::string_view value) {
  std::string lower = ToLower(Trim(value));
  if (lower == "debug") lower = "debug2";
  const bool yes = lower == "true" || lower == "yes" || lower == "1";
  const bool no = lower == "false" || lower == "no" || lower == "0";
  std::string available;
  for (const std::string& word : ChoicesOf(d)) {
    if (lower == word || (yes && word == "on") || (no && word == "off")) return word;
    available += (available.empty() ? "" : ", ") + word;
  }
  return InvalidSettingValue(d.name, value).WithHint("Available values: " + available + ".");
}

namespace {

std::string_view TypeOf(SettingDefinition::Kind kind) {
  switch (kind) {
    case SettingDefinition::Kind::kBool: return "bool";
    case SettingDefinition::Kind::kEnum: return "enum";
    case SettingDefinition::Kind::kReal: return "real";
    case SettingDefinition::Kind::kString: return "string";
    case SettingDefinition::Kind::kInt:
    case SettingDefinition::Kind::kDuration:
    case SettingDefinition::Kind::kBytes: break;
  }
  return "integer";
}

}  // namespace

std::vector<SettingRow> SettingRows(const Settings& settings) {
  std::vector<SettingRow> rows;
  for (const Settings::Row& from : settings.All()) {
    const SettingDefinition& d = *from.definition;
    const std::string_view type = TypeOf(d.kind);
    const bool number = type == "integer" || type == "real";
    const auto value = [&](std::string_view canonical) {
      return number ? NumberInUnit(d, canonical) : std::string(canonical);
    };
    const auto limit = [&](double n) { return number ? Print(n, type == "real") : std::string(); };
    rows.push_back({.name = d.name,
                    .value = value(from.value),
                    .unit = UnitOf(d),
                    .description = d.description,
                    .context = d.access == SettingDefinition::Access::kReadOnly ? "internal"
                               : IsSuperuserSetting(d.name)                     ? "superuser"
                                                                                : "user",
                    .type = type,
                    .source = from.source,
                    .min = limit(d.min),
                    .max = limit(d.max),
                    .choices = d.kind == SettingDefinition::Kind::kEnum ? ChoicesOf(d) : std::vector<std::string>(),
                    .boot_value = value(d.default_value),
                    .reset_value = value(from.reset_value)});
  }
  return rows;
}

}  // namespace orrery::sql
