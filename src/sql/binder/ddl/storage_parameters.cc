#include "sql/binder/ddl/storage_parameters.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <limits>

#include "orrery/sql/catalog/placement_options.h"
#include "orrery/sql/types/system_columns.h"

namespace orrery::sql {
namespace {

enum class Kind : uint8_t { kInt, kReal, kBool, kAuto, kName, kPlacement };
enum class Of : uint8_t { kTable, kBoth };  // the TOAST table has it too

struct Parameter {
  std::string_view name;
  Kind kind;
  Of of;
  double min = 0;
  double max = 0;
};

constexpr double kIntMax = 2147483647;
constexpr Parameter kParameters[] = {
    {"audit", Kind::kBool, Of::kTable},  // of our own: whoever reads or writes the table is recorded
    {"fillfactor", Kind::kInt, Of::kTable, 10, 100},
    {"history_seconds", Kind::kInt, Of::kTable, 0, kIntMax},  // of our own: how far back it can be read
    {"parallel_workers", Kind::kInt, Of::kTable, 0, 1024},
    {"redis_expiry", Kind::kName, Of::kTable},  // of our own: the column that says when a row ends for Redis clients
    {"redis_writes", Kind::kBool, Of::kTable},  // of our own: whether they may write
    {"replicas", Kind::kPlacement, Of::kTable},
    {"regions", Kind::kPlacement, Of::kTable},
    {"lease_region", Kind::kPlacement, Of::kTable},
    {"residency", Kind::kPlacement, Of::kTable},
    {"non_voters", Kind::kPlacement, Of::kTable},
    {"global", Kind::kPlacement, Of::kTable},
    {"toast_tuple_target", Kind::kInt, Of::kTable, 128, 8160},
    {"user_catalog_table", Kind::kBool, Of::kTable},
    {"vacuum_index_cleanup", Kind::kAuto, Of::kBoth},
    {"vacuum_truncate", Kind::kBool, Of::kBoth},
    {"autovacuum_enabled", Kind::kBool, Of::kBoth},
    {"autovacuum_analyze_scale_factor", Kind::kReal, Of::kTable, 0, 100},
    {"autovacuum_analyze_threshold", Kind::kInt, Of::kTable, 0, kIntMax},
    {"autovacuum_freeze_max_age", Kind::kInt, Of::kBoth, 100000, 2e9},
    {"autovacuum_freeze_min_age", Kind::kInt, Of::kBoth, 0, 1e9},
    {"autovacuum_freeze_table_age", Kind::kInt, Of::kBoth, 0, 2e9},
    {"autovacuum_multixact_freeze_max_age", Kind::kInt, Of::kBoth, 10000, 2e9},
    {"autovacuum_multixact_freeze_min_age", Kind::kInt, Of::kBoth, 0, 1e9},
    {"autovacuum_multixact_freeze_table_age", Kind::kInt, Of::kBoth, 0, 2e9},
    {"autovacuum_vacuum_cost_delay", Kind::kReal, Of::kBoth, 0, 100},
    {"autovacuum_vacuum_cost_limit", Kind::kInt, Of::kBoth, 1, 10000},
    {"autovacuum_vacuum_insert_scale_factor", Kind::kReal, Of::kBoth, 0, 100},
    {"autovacuum_vacuum_insert_threshold", Kind::kInt, Of::kBoth, -1, kIntMax},
    {"autovacuum_vacuum_scale_factor", Kind::kReal, Of::kBoth, 0, 100},
    {"autovacuum_vacuum_threshold", Kind::kInt, Of::kBoth, 0, kIntMax},
    {"log_autovacuum_min_duration", Kind::kInt, Of::kBoth, -1, kIntMax},
};

constexpr Parameter kIndexParameters[] = {
    {"buckets", Kind::kInt, Of::kTable, 2, 256},  // of our own: hash sharding
    {"fillfactor", Kind::kInt, Of::kTable, 10, 100},
    {"deduplicate_items", Kind::kBool, Of::kTable},
};
constexpr Parameter kColumnParameters[] = {
    {"n_distinct", Kind::kReal, Of::kTable, -1, std::numeric_limits<double>::max()},
    {"n_distinct_inherited", Kind::kReal, Of::kTable, -1, std::numeric_limits<double>::max()},
};
constexpr Parameter kGistParameters[] = {
    kIndexParameters[0], kIndexParameters[1], kIndexParameters[2], {"buffering", Kind::kAuto, Of::kTable}};
constexpr Parameter kBrinParameters[] = {
    {"pages_per_range", Kind::kInt, Of::kTable, 1, 131072},
    {"autosummarize", Kind::kBool, Of::kTable},
};
constexpr Parameter kHnswParameters[] = {
    {"m", Kind::kInt, Of::kTable, 2, 100},
    {"ef_construction", Kind::kInt, Of::kTable, 4, 1000},
};
constexpr Parameter kIvfflatParameters[] = {{"lists", Kind::kInt, Of::kTable, 1, 32768}};
constexpr Parameter kInvertedParameters[] = {
    {"fastupdate", Kind::kBool, Of::kTable},
    {"gin_pending_list_limit", Kind::kInt, Of::kTable, 64, kIntMax},
};

Status Invalid(const std::string& message) { return {Code::kInvalidArgument, "22023", message}; }

bool IsBoolean(std::string_view text) {
  std::string lower;
  for (const char c : text) lower += c >= 'A' && c <= 'Z' ? char(c + 32) : c;
  if (lower == "on" || lower == "1" || lower == "0") return true;
  if (lower.empty()) return false;
  for (const std::string_view word : {"true", "false", "yes", "no"})
    if (word.starts_with(lower)) return true;
  return lower.size() > 1 && std::string_view("off").starts_with(lower);
}

Status CheckNumber(const Parameter& parameter, const std::string& name, const std::string& value) {
  const bool real = parameter.kind == Kind::kReal;
  char* end = nullptr;
  double number = std::strtod(value.c_str(), &end);
  if (!real) number = std::nearbyint(number);
  if (value.empty() || *end != '\0' || !std::isfinite(number) || (!real && std::fabs(number) > kIntMax + 1))
    return Invalid("invalid value for " + std::string(real ? "floating point" : "integer") + " option \"" + name +
                   "\": " + value);
  if (number >= parameter.min && number <= parameter.max) return OkStatus();
  const auto print = [&](double n) {
    char text[400];
    std::snprintf(text, sizeof text, real ? "%f" : "%.0f", n);
    return std::string(text);
  };
  return Invalid("value " + value + " out of bounds for option \"" + name + "\"")
      .WithDetail("Valid values are between \"" + print(parameter.min) + "\" and \"" + print(parameter.max) + "\".");
}

Status CheckValue(const Parameter& parameter, const std::string& name, const std::string& value) {
  switch (parameter.kind) {
    case Kind::kInt:
    case Kind::kReal: return CheckNumber(parameter, name, value);
    case Kind::kBool:
      if (IsBoolean(value)) return OkStatus();
      return Invalid("invalid value for boolean option \"" + name + "\": " + value);
    case Kind::kName:
      if (!value.empty() && value != "true") return OkStatus();
      return Invalid("option \"" + name + "\" wants the name of a column");
    case Kind::kPlacement: return CheckPlacementValue(name, value);
    case Kind::kAuto: break;
  }
  if (value == "auto" || IsBoolean(value)) return OkStatus();
  return Invalid("invalid value for enum option \"" + name + "\": " + value)
      .WithDetail("Valid values are \"on\", \"off\", and \"auto\".");
}

std::string_view NameOf(std::string_view assignment) { return assignment.substr(0, assignment.find('=')); }

}  // namespace

StatusOr<std::vector<std::string>> ReadStorageParameters(std::span<const ParsedOption> options) {
  std::vector<std::string> out;
  std::vector<std::string_view> seen;
  for (const ParsedOption& option : options) {
    const std::string value = option.has_value ? option.value : "true";
    const size_t dot = option.name.find('.');
    const bool toast = dot != std::string::npos;
    if (toast && option.name.substr(0, dot) != "toast")
      return Invalid("unrecognized parameter namespace \"" + option.name.substr(0, dot) + "\"");
    const std::string name = toast ? option.name.substr(dot + 1) : option.name;
    if (name == "oids" && !toast) {
      if (!IsBoolean(value)) return Status(Code::kInvalidArgument, "42601", "oids requires a Boolean value");
      if (value != "false" && value != "off" && value != "0")
        return Status(Code::kInvalidArgument, "0A000", "tables declared WITH OIDS are not supported");
      continue;
    }
    const auto found = std::find_if(std::begin(kParameters), std::end(kParameters), [&](const Parameter& p) {
      return p.name == name && (!toast || p.of == Of::kBoth);
    });
    if (found == std::end(kParameters)) return Invalid("unrecognized parameter \"" + name + "\"");
    if (std::find(seen.begin(), seen.end(), option.name) != seen.end())
      return Invalid("parameter \"" + name + "\" specified more than once");
    seen.push_back(option.name);
    RETURN_IF_ERROR(CheckValue(*found, name, value));
    if (!toast) out.push_back(name + "=" + value);
  }
  return out;
}

static StatusOr<std::vector<std::string>> ReadKnown(std::span<const Parameter> known,
                                                    std::span<const ParsedOption> options) {
  std::vector<std::string> out;
  for (const ParsedOption& option : options) {
    if (const size_t dot = option.name.find('.'); dot != std::string::npos)
      return Invalid("unrecognized parameter namespace \"" + option.name.substr(0, dot) + "\"");
    const auto found =
        std::find_if(known.begin(), known.end(), [&](const Parameter& p) { return p.name == option.name; });
    if (found == known.end()) return Invalid("unrecognized parameter \"" + option.name + "\"");
    const std::string assignment = option.name + "=" + (option.has_value ? option.value : "true");
    for (const std::string& other : out)
      if (NameOf(other) == option.name) return Invalid("parameter \"" + option.name + "\" specified more than once");
    RETURN_IF_ERROR(CheckValue(*found, option.name, option.has_value ? option.value : "true"));
    out.push_back(assignment);
  }
  return out;
}

static StatusOr<std::vector<std::string>> ReadBloomParameters(std::span<const ParsedOption> options) {
  constexpr size_t kColumnsMax = 32;
  std::vector<std::string> names;
  for (size_t i = 1; i <= kColumnsMax; ++i) names.push_back("col" + std::to_string(i));
  std::vector<Parameter> known = {{"length", Kind::kInt, Of::kTable, 1, 4096}};
  for (const std::string& name : names) known.push_back({name, Kind::kInt, Of::kTable, 1, 4095});
  return ReadKnown(known, options);
}

StatusOr<std::vector<std::string>> ReadIndexParameters(std::span<const ParsedOption> options, std::string_view method) {
  if (method == "hnsw") return ReadKnown(kHnswParameters, options);
  if (method == "ivfflat") return ReadKnown(kIvfflatParameters, options);
  if (method == "bloom") return ReadBloomParameters(options);
  if (method == "gist") return ReadKnown(kGistParameters, options);
  if (method == "brin") return ReadKnown(kBrinParameters, options);
  return method == "gin" ? ReadKnown(kInvertedParameters, options) : ReadKnown(kIndexParameters, options);
}

StatusOr<std::vector<std::string>> ReadColumnParameters(std::span<const ParsedOption> options) {
  return ReadKnown(kColumnParameters, options);
}

StatusOr<std::vector<std::string>> SetStorageParameters(std::span<const std::string> present,
                                                        std::span<const ParsedOption> changes) {
  ASSIGN_OR_RETURN(const std::vector<std::string> changed, ReadStorageParameters(changes));
  std::vector<std::string> out(present.begin(), present.end());
  for (const std::string& parameter : changed)
    std::erase_if(out, [&](const std::string& old) { return NameOf(old) == NameOf(parameter); });
  out.insert(out.end(), changed.begin(), changed.end());
  return out;
}

StatusOr<std::vector<std::string>> ResetStorageParameters(std::span<const std::string> present,
                                                          std::span<const ParsedOption> names) {
  std::vector<std::string> out(present.begin(), present.end());
  for (const ParsedOption& option : names) {
    if (option.has_value)
      return Status(Code::kInvalidArgument, "42601", "RESET must not include values for parameters");
    const std::string name = option.name == "regional_by" ? "regional" : option.name;  // it is stored as that
    std::erase_if(out, [&](const std::string& old) { return NameOf(old) == name; });
  }
  return out;
}

bool IsSystemColumn(std::string_view name) { return FindSystemColumn(name) != nullptr; }

}  // namespace orrery::sql
