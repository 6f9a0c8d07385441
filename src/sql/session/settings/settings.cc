#include "sql/session/settings/settings.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <functional>
#include <iterator>
#include <utility>

#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/retained_memory.h"
#include "sql/session/settings/setting_values.h"

namespace orrery::sql {
namespace {

std::string_view Trim(std::string_view s) {
  while (!s.empty() && (s.front() == ' ' || s.front() == '\t')) s.remove_prefix(1);
  while (!s.empty() && (s.back() == ' ' || s.back() == '\t')) s.remove_suffix(1);
  return s;
}

// The settings of extensions. They have no default value, because that of pgvector's depends on the index.
const SettingDefinition* FindExtensionSetting(std::string_view lower) {
  static constexpr SettingDefinition kSettings[] = {
      {.name = "hnsw.ef_search", .kind = SettingDefinition::Kind::kInt, .min = 1},
      {.name = kWeakIsnSetting, .kind = SettingDefinition::Kind::kBool},
      {.name = "ivfflat.probes", .kind = SettingDefinition::Kind::kInt, .min = 1}};
  const auto* const found = std::ranges::find(kSettings, lower, &SettingDefinition::name);
  return found == std::end(kSettings) ? nullptr : found;
}

const SettingDefinition* FindDefinition(std::string_view lower) {
  static const auto* const kByName = [] {
    auto* const by_name = new std::map<std::string, const SettingDefinition*, std::less<>>();
    for (const SettingDefinition& d : SettingDefinitions()) by_name->emplace(ToLower(d.name), &d);
    return by_name;
  }();
  const auto found = kByName->find(lower);
  return found == kByName->end() ? nullptr : found->second;
}

Status Unrecognized(std::string_view name) {
  return {Code::kNotFound, "42704", "unrecognized configuration parameter \"" + std::string(name) + "\""};
}
Status CannotChange(const SettingDefinition& d) {
  return {Code::kInvalidArgument, "55P02", "parameter \"" + std::string(d.name) + "\" cannot be changed"};
}

// The elements of a comma-separated list; identifiers may be quoted.
std::vector<std::string> SplitList(std::string_view text) {
  std::vector<std::string> items(1);
  bool quoted = false;
  for (char c : text) {
    if (c == '"') {
      quoted = !quoted;
    } else if (c == ',' && !quoted) {
      items.emplace_back();
    } else if (quoted || (c != ' ' && c != '\t')) {
      items.back() += c;
    }
  }
  std::erase_if(items, [](const std::string& s) { return s.empty(); });
  return items;
}

// A list of identifiers: in lower case, unless they are quoted. nullopt for anything else.
std::optional<std::vector<std::string>> SplitNames(std::string_view text) {
  std::vector<std::string> names;
  const auto skip_blanks = [&] { text.remove_prefix(std::min(text.find_first_not_of(" \t\n\r\f\v"), text.size())); };
  skip_blanks();
  while (!text.empty()) {
    std::string& name = names.emplace_back();
    if (text.front() == '"') {
      size_t at = 1;
      for (; at < text.size() && (text[at] != '"' || text.substr(at).starts_with("\"\"")); ++at) {
        name += text[at];
        at += text[at] == '"' ? 1 : 0;
      }
      if (at >= text.size()) return std::nullopt;
      text.remove_prefix(at + 1);
    } else {
      const size_t end = std::min(text.find_first_of(", \t\n\r\f\v"), text.size());
      if (end == 0) return std::nullopt;
      name = ToLower(text.substr(0, end));
      text.remove_prefix(end);
    }
    skip_blanks();
    if (text.empty()) break;
    if (text.front() != ',') return std::nullopt;
    text.remove_prefix(1);
    skip_blanks();
    if (text.empty()) return std::nullopt;
  }
  return names;
}

// Output style and order of day, month and year, each named once at most: "Postgres, MDY".
StatusOr<std::string> CanonicalDateStyle(std::string_view value, std::string_view current) {
  const size_t comma = std::min(current.find(','), current.size());
  std::string style(current.substr(0, comma));
  std::string order(current.substr(std::min(comma + 2, current.size())));
  bool has_style = false;
  bool has_order = false;
  const auto set = [](std::string& target, bool& is_set, std::string_view wanted) {
    const bool fits = !is_set || target == wanted;
    target = wanted;
    is_set = true;
    return fits;
  };
  for (const std::string& item : SplitList(value)) {
    const std::string word = ToLower(item);
    bool fits = true;
    if (word == "iso") {
      fits = set(style, has_style, "ISO");
    } else if (word == "sql") {
      fits = set(style, has_style, "SQL");
    } else if (word.starts_with("postgres")) {
      fits = set(style, has_style, "Postgres");
    } else if (word == "german") {
      fits = set(style, has_style, "German");
      if (!has_order) order = "DMY";
    } else if (word == "ymd") {
      fits = set(order, has_order, "YMD");
    } else if (word == "dmy" || word.starts_with("euro")) {
      fits = set(order, has_order, "DMY");
    } else if (word == "mdy" || word == "us" || word.starts_with("noneuro")) {
      fits = set(order, has_order, "MDY");
    } else if (word == "default") {
      if (!has_style) style = "ISO";
      if (!has_order) order = "MDY";
    } else {
      return InvalidSettingValue("DateStyle", value).WithDetail("Unrecognized key word: \"" + item + "\".");
    }
    if (!fits) {
      return InvalidSettingValue("DateStyle", value).WithDetail("Conflicting \"datestyle\" specifications.");
    }
  }
  return style + ", " + order;
}

StatusOr<std::string> CanonicalEncoding(std::string_view value) {
  const std::optional<Encoding> encoding = FindEncoding(value);
  if (!encoding) return InvalidSettingValue("client_encoding", value);
  const std::string name(EncodingName(*encoding));
  if (*encoding == Encoding::kMuleInternal) {
    return Status(Code::kUnimplemented, "0A000", InvalidSettingValue("client_encoding", value).message())
        .WithDetail("Conversion between " + name + " and UTF8 is not supported.");
  }
  if (!IsConvertible(*encoding)) return UnsupportedError("client_encoding " + name);
  return name;
}

// Of the roles' ids. Names that anybody can say are in lower case here.
constexpr std::string_view kRoleKey = "ROLE";
constexpr std::string_view kSessionRoleKey = "SESSION_AUTHORIZATION";
constexpr std::string_view kRestrictedRoleKey = "RESTRICTED_ROLE";

// A number of hours east of Greenwich, as SET TIME ZONE takes it: the POSIX zone that PostgreSQL names it by.
std::optional<std::string> ZoneOfHours(std::string_view text) {
  const std::string owned(Trim(text));
  char* end = nullptr;
  const double hours = std::strtod(owned.c_str(), &end);
  if (owned.empty() || *end != '\0' || !std::isfinite(hours) || std::fabs(hours) > 24) return std::nullopt;
  const int64_t seconds = int64_t(hours * 3600);
  const auto print = [&](int64_t value) {
    const int64_t size = std::abs(value);
    const auto two = [](int64_t n) { return std::string(n < 10 ? "0" : "") + std::to_string(n); };
    std::string out = (value < 0 ? "-" : "+") + two(size / 3600);
    if (size % 3600 != 0) out += ":" + two(size % 3600 / 60);
    if (size % 60 != 0) out += ":" + two(size % 60);
    return out;
  };
  return "<" + print(seconds) + ">" + print(-seconds);
}

// INTERVAL '+02:30' is 2.5 hours east, whereas the POSIX zone +02:30 lies west. Other values are returned unchanged.
std::string HoursOfInterval(std::string_view value) {
  constexpr std::string_view kPrefix = "interval '";
  if (value.size() <= kPrefix.size() || !ToLower(value).starts_with(kPrefix) || !value.ends_with("'"))
    return std::string(value);
  const auto offset = ParseText({oid::kInterval}, value.substr(kPrefix.size(), value.size() - kPrefix.size() - 1), {});
  if (!offset.ok() || offset->as_interval().months != 0 || offset->as_interval().days != 0) return std::string(value);
  const int64_t seconds = offset->as_interval().micros / 1'000'000;
  return std::to_string((double(seconds) + (seconds < 0 ? -0.25 : 0.25)) / 3600);  // safe from rounding down
}

}  // namespace

std::string ToLower(std::string_view s) {
  std::string out(s);
  for (char& c : out) c = c >= 'A' && c <= 'Z' ? char(c + 32) : c;
  return out;
}

std::optional<bool> ParseBoolSetting(std::string_view text) {
  std::string v = ToLower(Trim(text));
  auto abbreviates = [&](std::string_view word, size_t least) { return v.size() >= least && word.starts_with(v); };
  if (abbreviates("true", 1) || abbreviates("yes", 1) || v == "on" || v == "1") return true;
  if (abbreviates("false", 1) || abbreviates("no", 1) || abbreviates("off", 2) || v == "0") return false;
  return std::nullopt;
}

std::optional<kv::IsolationLevel> ParseIsolation(std::string_view text) {
  std::string v = ToLower(Trim(text));
  if (v == "read committed" || v == "read uncommitted") return kv::IsolationLevel::kReadCommitted;
  if (v == "repeatable read") return kv::IsolationLevel::kRepeatableRead;
  if (v == "serializable") return kv::IsolationLevel::kSerializable;
  return std::nullopt;
}
std::string_view IsolationName(kv::IsolationLevel level) {
  switch (level) {
    case kv::IsolationLevel::kReadCommitted: return "read committed";
    case kv::IsolationLevel::kRepeatableRead: return "repeatable read";
    case kv::IsolationLevel::kSerializable: return "serializable";
  }
  return "";
}

std::string_view IsolationName(std::string_view words) {
  if (ToLower(Trim(words)) == "read uncommitted") return "read uncommitted";
  return IsolationName(ParseIsolation(words).value_or(kv::IsolationLevel::kReadCommitted));
}

Settings::Settings(const TimeZoneDatabase* time_zones) : time_zones_(time_zones) { Changed(); }

StatusOr<std::string> Settings::ValidateString(const SettingDefinition& d, std::string_view value) const {
  if (d.name == "DateStyle") return CanonicalDateStyle(value, Get("datestyle").value_or(""));
  if (d.name == "transaction_isolation") {
    auto level = ParseIsolation(value);
    if (!level) return InvalidSettingValue(d.name, value);
    return std::string(IsolationName(*level));
  }
  if (d.name == "TimeZone") {
    if (ToLower(value) == "utc" && time_zones_ == nullptr) return std::string("UTC");
    if (time_zones_ == nullptr) return InvalidSettingValue(d.name, value);
    auto zone = time_zones_->Find(ZoneOfHours(HoursOfInterval(value)).value_or(std::string(value)));
    if (!zone.ok()) return InvalidSettingValue(d.name, value);
    return (*zone)->name();
  }
  if (Timestamp token;
      d.name == kReadAfterSetting && !value.empty() && value != kOwnCommits && !ReadClock(value, token))
    return InvalidSettingValue(d.name, value).WithHint("Use the value of orrery.read_token, or \"session\".");
  if (d.name == "client_encoding") return CanonicalEncoding(value);
  if (d.name == "default_tablespace" && !value.empty() && value != "pg_default") {
    return InvalidSettingValue(d.name, value).WithDetail("Tablespace \"" + std::string(value) + "\" does not exist.");
  }
  if (d.name == "default_table_access_method" && value != "heap") {
    return InvalidSettingValue(d.name, value)
        .WithDetail("Table access method \"" + std::string(value) + "\" does not exist.");
  }
  if (d.name == "search_path" && !SplitNames(value))
    return InvalidSettingValue(d.name, value).WithDetail("List syntax is invalid.");
  if (d.name == "createrole_self_grant" && !ReadSelfGrant(value)) return InvalidSettingValue(d.name, value);
  if (d.name == "application_name") {
    std::string printable(value.substr(0, 63));
    for (char& c : printable) c = c < 32 || c > 126 ? '?' : c;
    return printable;
  }
  return std::string(value);
}

namespace {
// With these values PostgreSQL gives other answers, and this server does not: so they are refused.
Status CheckMeansSomething(const SettingDefinition& d, std::string_view value) {
  static constexpr std::pair<std::string_view, std::string_view> kRefused[] = {
      {"array_nulls", "off"},
      {"default_with_oids", "on"},
      {"transform_null_equals", "on"},
  };
  if (std::ranges::find(kRefused, std::pair(d.name, value)) == std::end(kRefused)) return OkStatus();
  return UnsupportedError(std::string(d.name) + " = " + std::string(value));
}

// The settings of pg_cron would otherwise be accepted as custom parameters, and have no effect.
Status CheckNotOfCron(const std::string& key) {
  static constexpr std::string_view kNames[] = {
      "database_name", "enable_superuser_jobs", "host",     "launch_active_jobs",    "log_min_messages", "log_run",
      "log_statement", "max_running_jobs",      "timezone", "use_background_workers"};
  if (!key.starts_with("cron.") || std::ranges::count(kNames, key.substr(key.find('.') + 1)) == 0) return OkStatus();
  return UnsupportedError("the parameter " + key);
}
}  // namespace

StatusOr<std::string> Settings::Validate(const SettingDefinition& d, std::string_view value) const {
  using Kind = SettingDefinition::Kind;
  switch (d.kind) {
    case Kind::kBool: {
      auto parsed = ParseBoolSetting(value);
      if (!parsed) {
        return Status(Code::kInvalidArgument, "22023",
                      "parameter \"" + std::string(d.name) + "\" requires a Boolean value");
      }
      const std::string canonical = *parsed ? "on" : "off";
      RETURN_IF_ERROR(CheckMeansSomething(d, canonical));
      return canonical;
    }
    case Kind::kInt:
    case Kind::kReal:
    case Kind::kDuration:
    case Kind::kBytes: return CanonicalNumber(d, value);
    case Kind::kString: return ValidateString(d, value);
    case Kind::kEnum: {
      ASSIGN_OR_RETURN(std::string canonical, CanonicalChoice(d, value));
      RETURN_IF_ERROR(CheckMeansSomething(d, canonical));
      return canonical;
    }
  }
  return InternalError("a setting without a kind");
}

Status Settings::Set(std::string_view name, std::string_view value, SettingScope scope) {
  std::string key = ToLower(name);
  const SettingDefinition* definition = FindDefinition(key);
  std::string canonical(value);
  if (definition == nullptr) {
    if (key.find('.') == std::string::npos) return Unrecognized(name);
    RETURN_IF_ERROR(CheckNotOfCron(key));
    if (const SettingDefinition* const known = FindExtensionSetting(key); known != nullptr && !value.empty()) {
      ASSIGN_OR_RETURN(canonical, Validate(*known, value));
    }
    RETURN_IF_ERROR(Declare(key));
  } else {
    if (definition->access == SettingDefinition::Access::kReadOnly) return CannotChange(*definition);
    ASSIGN_OR_RETURN(canonical, Validate(*definition, value));
  }
  RETURN_IF_ERROR(Charge(SettingLayer::BytesOf(key, canonical.size())));
  if (scope == SettingScope::kLocal) {
    if (!in_transaction_) return OkStatus();
    local_.Put(key, canonical);
  } else {
    session_.Put(key, canonical);
    local_.Put(key, std::nullopt);
  }
  Changed();
  return OkStatus();
}

Status Settings::Check(std::string_view name, std::string_view value) const {
  const SettingDefinition* const definition = FindDefinition(ToLower(name));
  return definition == nullptr ? Unrecognized(name) : Validate(*definition, value).status();
}

std::string Settings::Canonical(std::string_view name, std::string_view value) const {
  const SettingDefinition* const definition = FindDefinition(ToLower(name));
  if (definition == nullptr) return std::string(value);
  const auto canonical = Validate(*definition, value);
  return canonical.ok() ? *canonical : std::string(value);
}

Status Settings::CheckStored(std::string_view name, std::string_view value) const {
  const std::string key = ToLower(name);
  const SettingDefinition* const definition = FindDefinition(key);
  // It is stored as name=value, and would be read as another parameter.
  if (key.find('=') != std::string::npos)
    return {Code::kInvalidArgument, "42602", "invalid configuration parameter name \"" + std::string(name) + "\""};
  if (definition == nullptr) return key.find('.') == std::string::npos ? Unrecognized(name) : CheckNotOfCron(key);
  if (definition->access == SettingDefinition::Access::kReadOnly) return CannotChange(*definition);
  return Validate(*definition, value).status();
}

void Settings::SetIdentity(std::string_view setting, const Identity& identity, SettingScope scope) {
  if (scope == SettingScope::kLocal && !in_transaction_) return;
  SettingLayer& layer = scope == SettingScope::kLocal ? local_ : scope == SettingScope::kDefault ? defaults_ : session_;
  const auto set = [&](std::string_view name, std::string_view key, const Identity& value) {
    layer.Put(name, value.name);
    layer.Put(key, std::to_string(value.role) + (value.is_superuser ? "+" : ""));
    if (scope != SettingScope::kSession) return;
    for (const std::string_view gone : {name, key}) local_.Put(gone, std::nullopt);
  };
  if (setting == "role") {
    set("role", kRoleKey, identity);
  } else {
    set("session_authorization", kSessionRoleKey, identity);
    set("role", kRoleKey, {.role = 0, .name = "none"});
  }
  Changed();
}

void Settings::Restrict(const Identity& owner) {
  // The number distinguishes nested operations of one owner (Definer::restricted).
  local_.Put(kRestrictedRoleKey, std::to_string(owner.role) + " " + std::to_string(hot_.changes));
  Changed();
}

bool Settings::IsRestricted() const { return local_.values().contains(kRestrictedRoleKey); }

Status Settings::SetDefault(std::string_view name, std::string_view value) {
  std::string key = ToLower(name);
  const SettingDefinition* definition = FindDefinition(key);
  if (definition == nullptr && key.find('.') == std::string::npos) return Unrecognized(name);
  std::string canonical(value);
  if (definition != nullptr) {
    ASSIGN_OR_RETURN(canonical, Validate(*definition, value));
  }
  defaults_.Put(key, canonical);
  Changed();
  return OkStatus();
}

void Settings::SetDialect(Dialect dialect) {
  const bool is_later = dialect == Dialect::k17;
  hot_.format.dialect = dialect;
  defaults_.Put(kDialectSetting, std::string(DialectName(dialect)));
  defaults_.Put("server_version", is_later ? std::optional<std::string>("17.10 (OrreryDB)") : std::nullopt);
  defaults_.Put("server_version_num", is_later ? std::optional<std::string>("170010") : std::nullopt);
  Changed();
}

Status Settings::Reset(std::string_view name) {
  std::string key = ToLower(name);
  const SettingDefinition* definition = FindDefinition(key);
  if (definition == nullptr && key.find('.') == std::string::npos) return Unrecognized(name);
  if (definition == nullptr) RETURN_IF_ERROR(Declare(key));
  if (definition != nullptr && definition->access == SettingDefinition::Access::kReadOnly) {
    return CannotChange(*definition);
  }
  session_.Put(key, std::nullopt);
  local_.Put(key, std::nullopt);
  const bool ends_session_role = key == "session_authorization";
  for (SettingLayer* const layer : {&session_, &local_}) {
    if (ends_session_role) layer->Put(kSessionRoleKey, std::nullopt);
    if (key == "role") layer->Put(kRoleKey, std::nullopt);
  }
  if (ends_session_role) SetIdentity("role", {.role = 0, .name = "none"}, SettingScope::kSession);
  Changed();
  return OkStatus();
}

Status Settings::ResetLocally(std::string_view name) {
  const Values before = session_.values();
  RETURN_IF_ERROR(Reset(name));
  // An identity is stored under several keys, some of which only a layer defines.
  Values hiding{{ToLower(name), Get(name).value_or("")}};
  for (const auto& [key, value] : before) {
    const auto now = session_.values().find(key);
    if (now != session_.values().end() && now->second == value) continue;
    const std::string* const reset = Find(key);
    hiding[key] = reset != nullptr ? *reset : key == kRoleKey ? "0" : Get(key).value_or("");
  }
  for (const auto& [key, value] : session_.values())
    if (!before.contains(key)) hiding[key] = value;
  session_.Assign(before);
  for (const auto& [key, value] : hiding)
    if (in_transaction_) local_.Put(key, value);
  Changed();
  return OkStatus();
}

// Who acts stays.
void Settings::ResetAll() {
  const auto is_identity = [](const Values::value_type& entry) {
    return entry.first == "role" || entry.first == "session_authorization" || entry.first == kRoleKey ||
           entry.first == kSessionRoleKey || entry.first == kRestrictedRoleKey;
  };
  for (SettingLayer* const layer : {&session_, &local_}) {
    for (const auto& entry : Values(layer->values()))
      if (!is_identity(entry)) layer->Put(entry.first, std::nullopt);
  }
  Changed();
}

const std::string* Settings::Find(std::string_view key) const {
  for (const Values* layer : {&local_.values(), &session_.values(), &defaults_.values()}) {
    if (auto it = layer->find(key); it != layer->end()) return &it->second;
  }
  return nullptr;
}

std::optional<std::string> Settings::Get(std::string_view name) const {
  std::string key = ToLower(name);
  if (key == "is_superuser") return shows_superuser_ ? "on" : "off";
  if (const std::string* const value = Find(key)) return *value;
  const SettingDefinition* definition = FindDefinition(key);
  if (definition == nullptr) return std::nullopt;
  return std::string(definition->default_value);
}

std::string Settings::DisplayName(std::string_view name) {
  const SettingDefinition* definition = FindDefinition(ToLower(name));
  return std::string(definition ? definition->name : name);
}

std::vector<Settings::Row> Settings::All() const {
  std::vector<Row> rows;
  for (const SettingDefinition& d : SettingDefinitions()) {
    if (d.only_in && d.only_in != hot_.format.dialect) continue;
    const std::string key = ToLower(d.name);
    const auto start = defaults_.values().find(key);
    const std::string reset(start == defaults_.values().end() ? d.default_value : std::string_view(start->second));
    const std::string_view source = local_.values().contains(key) || session_.values().contains(key) ? "session"
                                    : start != defaults_.values().end()                              ? "client"
                                                                                                     : "default";
    rows.push_back({&d, Get(d.name).value_or(""), reset, source});
  }
  return rows;
}

void Settings::BeginTransaction() {
  in_transaction_ = true;
  session_at_begin_ = session_.values();
}
void Settings::EndTransaction(bool committed) {
  if (!in_transaction_) return;
  in_transaction_ = false;
  const bool is_undone = !committed && session_.values() != session_at_begin_;
  if (!is_undone && local_.values().empty()) return ReleaseMemory();
  local_.Assign({});
  if (is_undone) session_.Assign(session_at_begin_);
  Changed();
}
std::shared_ptr<const Settings::Savepoint> Settings::CreateSavepoint() const {
  return std::make_shared<Savepoint>(*this);
}
void Settings::RollbackTo(const Savepoint& savepoint) {
  const bool has_changed = savepoint.session.Restore(session_);
  if (savepoint.local.Restore(local_) || has_changed) Changed();
}

std::vector<std::pair<std::string, std::string>> Settings::TakeReported() {
  std::vector<std::pair<std::string, std::string>> changed;
  if (!report_pending_) return changed;
  report_pending_ = false;
  for (const SettingDefinition& d : SettingDefinitions()) {
    if (!d.reported || (d.only_in && d.only_in != hot_.format.dialect)) continue;
    std::string value = Get(d.name).value_or("");
    auto [it, inserted] = reported_.try_emplace(std::string(d.name), value);
    if (!inserted && it->second == value) continue;
    it->second = value;
    changed.emplace_back(d.name, value);
  }
  return changed;
}

void Settings::RefreshIdentity() {
  const auto read = [&](std::string_view key, uint32_t& role) {
    const std::string* const value = Find(key);
    const auto id = value != nullptr ? uint32_t(std::strtoul(value->c_str(), nullptr, 10)) : 0;
    if (id == 0) return;
    role = id;
    if (key != kRestrictedRoleKey) shows_superuser_ = value->ends_with('+');
  };
  read(kSessionRoleKey, hot_.session_role);
  hot_.acting_role = hot_.session_role;
  read(kRoleKey, hot_.acting_role);
  read(kRestrictedRoleKey, hot_.acting_role);
  const std::string* const restricted = Find(kRestrictedRoleKey);
  if (!has_definer() || (restricted != nullptr && *restricted != definer_.restricted)) return;
  hot_.acting_role = definer_.owner.role;
}

// As in PostgreSQL, a custom parameter exists from its first use on, and is reset to the empty string.
Status Settings::Declare(const std::string& key) {
  if (defaults_.values().contains(key)) return OkStatus();
  RETURN_IF_ERROR(Charge(SettingLayer::BytesOf(key, 0)));
  defaults_.Put(key, "");
  return OkStatus();
}

Status Settings::Charge(uint64_t bytes) {
  if (memory_ == nullptr) return OkStatus();
  RETURN_IF_ERROR(memory_->Add(bytes));
  charged_bytes_ += bytes;
  return OkStatus();
}

void Settings::ReleaseMemory() {
  uint64_t bytes = defaults_.bytes() + session_.bytes() + local_.bytes();
  if (in_transaction_) bytes += session_.replaced_bytes() + local_.replaced_bytes();  // savepoints end with it
  if (bytes < charged_bytes_) memory_->Release(std::exchange(charged_bytes_, bytes) - bytes);
}

void Settings::Changed() {
  ReleaseMemory();
  report_pending_ = true;
  RefreshIdentity();
  auto duration = [this](std::string_view name) {
    return Duration(int64_t(MillisecondsOf(Get(name).value_or("0")) * 1e6));
  };
  hot_.statement_timeout = duration("statement_timeout");
  hot_.transaction_timeout = duration("transaction_timeout");
  hot_.lock_timeout = duration("lock_timeout");
  hot_.staleness = {.max = duration("orrery.max_staleness"), .exact = duration("orrery.exact_staleness")};
  if (const std::string* const token = Find(kReadAfterSetting); token && !ReadClock(*token, hot_.staleness.after))
    hot_.staleness.after_own_commits = *token == kOwnCommits;
  hot_.idle_in_transaction_timeout = duration("idle_in_transaction_session_timeout");
  hot_.idle_session_timeout = duration("idle_session_timeout");
  const auto number = [this](std::string_view name) { return std::atoi(Get(name).value_or("0").c_str()); };
  hot_.keepalive = {.idle = std::chrono::seconds(number("tcp_keepalives_idle")),
                    .interval = std::chrono::seconds(number("tcp_keepalives_interval")),
                    .count = number("tcp_keepalives_count"),
                    .unacknowledged = std::chrono::milliseconds(number("tcp_user_timeout"))};
  hot_.default_isolation =
      ParseIsolation(Get("default_transaction_isolation").value_or("")).value_or(kv::IsolationLevel::kReadCommitted);
  hot_.default_deferrable = Get("default_transaction_deferrable") == "on";
  hot_.default_isolation_name = IsolationName(Get("default_transaction_isolation").value_or(""));
  hot_.default_read_only = Get("default_transaction_read_only") == "on";
  std::string level = Get("client_min_messages").value_or("notice");
  hot_.client_min_messages = level == "error"             ? Severity::kError
                             : level == "warning"         ? Severity::kWarning
                             : level.starts_with("debug") ? Severity::kDebug
                             : level == "log"             ? Severity::kLog
                                                          : Severity::kNotice;
  const std::string plans = Get("plan_cache_mode").value_or("auto");
  hot_.shared_plans = plans == "force_generic_plan"  ? SharedPlans::kAlways
                      : plans == "force_custom_plan" ? SharedPlans::kNever
                                                     : SharedPlans::kWhereTheyAreAsGood;
  hot_.client_encoding = FindEncoding(Get("client_encoding").value_or("")).value_or(Encoding::kUtf8);
  const auto quote = Get("backslash_quote");
  hot_.strings = {
      .is_standard = Get("standard_conforming_strings") != "off",
      .allows_escaped_quote = quote == "safe_encoding" ? !EmbedsAscii(hot_.client_encoding) : quote == "on"};
  hot_.is_replica = Get("session_replication_role") == "replica";
  RefreshSearchPath();
  RefreshFormat();
  RefreshLogging();
  hot_.quotes_all_identifiers = Get("quote_all_identifiers") == "on";
  ++hot_.changes;
  hot_.plan_key = hot_.format.time_zone->name() + '\0' +
                  Get("datestyle").value_or("") + '\0' + Get("intervalstyle").value_or("") + '\0' +
                  Get("bytea_output").value_or("") + '\0' +
                  Get("extra_float_digits").value_or("") + (hot_.quotes_all_identifiers ? "q" : "");
  if (Get(kWeakIsnSetting) == "on") hot_.plan_key += 'w';
  RefreshPlanner();
}

void Settings::RefreshLogging() {
  const auto is = [this](std::string_view key, std::string_view value) {
    const std::string* const found = Find(key);
    return found != nullptr && *found == value;
  };
  const auto threshold = [this](std::string_view key) -> std::optional<Duration> {
    const std::optional<std::string> value = Get(key);
    if (!value || value->starts_with('-')) return std::nullopt;
    return Duration(int64_t(MillisecondsOf(*value) * 1e6));
  };
  Logging& logging = hot_.logging;
  logging.statements = is("log_statement", "all")   ? LoggedStatements::kAll
                       : is("log_statement", "mod") ? LoggedStatements::kMod
                       : is("log_statement", "ddl") ? LoggedStatements::kDdl
                                                    : LoggedStatements::kNone;
  logging.durations = is("log_duration", "on");
  logging.min_duration = threshold("log_min_duration_statement");
  logging.slow_duration = threshold("orrery.slow_statement_threshold");
  logging.traces = is("orrery.trace", "on");
  logging.min_sample_duration = threshold("log_min_duration_sample");
  logging.is_on = logging.statements != LoggedStatements::kNone || logging.durations || logging.min_duration ||
                  logging.min_sample_duration;
  hot_.tracks_activity = !is("track_activities", "off");
  hot_.takes_certain_snapshots = !is("orrery.certain_snapshots", "off");
  hot_.has_regions = is("orrery.survive", "zone") || is("orrery.survive", "region");
  hot_.replays_transactions = is("orrery.replay_transactions", "on");
}

void Settings::RefreshFormat() {
  FormatContext& format = hot_.format;
  format.time_zones = time_zones_;
  std::string zone = Get("timezone").value_or("UTC");
  if (format.time_zone->name() != zone) {
    format.time_zone = TimeZone::Utc();
    if (time_zones_ != nullptr) {
      auto found = time_zones_->Find(zone);
      if (found.ok()) format.time_zone = *found;
    }
  }
  std::string style = Get("datestyle").value_or("");
  format.date_order = style.ends_with("DMY")   ? DateOrder::kDmy
                      : style.ends_with("YMD") ? DateOrder::kYmd
                                               : DateOrder::kMdy;
  format.date_style = style.starts_with("SQL")        ? DateStyle::kSql
                      : style.starts_with("Postgres") ? DateStyle::kPostgres
                      : style.starts_with("German")   ? DateStyle::kGerman
                                                      : DateStyle::kIso;
  const std::string interval_style = Get("intervalstyle").value_or("");
  format.interval_style = interval_style == "postgres_verbose" ? IntervalStyle::kPostgresVerbose
                          : interval_style == "sql_standard"   ? IntervalStyle::kSqlStandard
                          : interval_style == "iso_8601"       ? IntervalStyle::kIso8601
                                                               : IntervalStyle::kPostgres;
  format.extra_float_digits = std::atoi(Get("extra_float_digits").value_or("1").c_str());
  format.bytea_output = Get("bytea_output") == "escape" ? ByteaOutput::kEscape : ByteaOutput::kHex;
}

void Settings::RefreshSearchPath() {
  hot_.search_path.clear();
  const std::string role = Get("role").value_or("none");
  const std::string user = has_definer()    ? definer_.owner.name
                           : role != "none" ? role
                                            : Get("session_authorization").value_or("postgres");
  for (std::string& schema : SplitNames(Get("search_path").value_or("")).value_or(std::vector<std::string>())) {
    hot_.search_path.push_back(schema == "$user" ? user : std::move(schema));
  }
  ++hot_.changes;
}

Settings::Definer Settings::ExchangeDefiner(Definer definer) {
  const std::string* const restricted = Find(kRestrictedRoleKey);
  if (!definer.restricted) definer.restricted = restricted != nullptr ? *restricted : "";
  std::swap(definer, definer_);
  RefreshIdentity();
  RefreshSearchPath();
  return definer;
}

StatusOr<std::optional<std::string>> Settings::EnterClause(const std::string& key, std::string_view value) {
  std::optional<std::string> before;
  if (const auto at = local_.values().find(key); at != local_.values().end()) before = at->second;
  if (key == "search_path") {  // by far the most common one; it was validated when the routine was created
    local_.Put(key, std::string(value));
    RefreshSearchPath();
  } else {
    RETURN_IF_ERROR(Set(key, value, SettingScope::kLocal));
  }
  return before;
}

void Settings::LeaveClause(const std::string& key, const std::optional<std::string>& before) {
  if (local_.values().contains(key)) local_.Put(key, before);
  if (key == "search_path") RefreshSearchPath();
  else Changed();
}

}  // namespace orrery::sql
