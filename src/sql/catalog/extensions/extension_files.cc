#include "orrery/sql/catalog/extension_files.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/text_io.h"
#include "sql/catalog/extensions/bundled_extensions.h"
#include "sql/catalog/extensions/extension_keys.h"

namespace orrery::sql {
namespace {

constexpr size_t kControlBytesMax = 64 << 10, kScriptBytesMax = 3 << 20, kScriptsMax = 1000, kFileNameBytesMax = 200;

struct PackageRecord {
  std::string name;
  std::string control;  // empty while only scripts have been stored
  std::vector<std::string> scripts;
  template <class V>
  void Visit(V& v) {
    v(1, name);
    v(2, control);
    v(3, scripts);
  }
};

Status BadControlFile(const std::string& name, const std::string& problem) {
  return {Code::kInvalidArgument, "42601", problem + " in file \"" + name + ".control\""};
}

// Reads a word or a quoted string, after which only a comment may follow.
std::optional<std::string> ControlValue(const std::string& text) {
  const bool is_quoted = text.starts_with('\'');
  std::string value;
  size_t at = is_quoted ? 1 : 0;
  for (; at < text.size(); ++at) {
    if (!is_quoted && (text[at] == '#' || absl::ascii_isspace(uint8_t(text[at])))) break;
    if (is_quoted && text[at] == '\'' && text.compare(at, 2, "''") != 0) break;
    if (is_quoted && (text[at] == '\'' || text[at] == '\\')) ++at;
    value += text[at];
  }
  if (is_quoted ? at >= text.size() : value.empty()) return std::nullopt;
  const size_t rest = text.find_first_not_of(" \t", at + (is_quoted ? 1 : 0));
  return rest == std::string::npos || text[rest] == '#' ? std::optional(value) : std::nullopt;
}

Status SetControlParameter(const std::string& name, const std::string& value, ExtensionPackage& out) {
  bool* const flag = name == "superuser"     ? &out.needs_superuser
                     : name == "trusted"     ? &out.is_trusted
                     : name == "relocatable" ? &out.is_relocatable
                                             : nullptr;
  if (flag != nullptr) {
    const StatusOr<Datum> truth = ParseText({oid::kBool}, value, {});
    if (!truth.ok()) return {Code::kInvalidArgument, "22023", "parameter \"" + name + "\" requires a Boolean value"};
    *flag = truth->as_bool();
  } else if (name == "requires") {
    out.required = absl::StrSplit(absl::StrReplaceAll(value, {{"\"", ""}}), absl::ByAnyChar(", \t"), absl::SkipEmpty());
  } else if (name == "default_version" || name == "comment" || name == "schema") {
    (name == "comment" ? out.comment : name == "schema" ? out.schema : out.default_version) = value;
  } else if (name != "directory" && name != "module_pathname" && name != "encoding" && name != "no_relocate") {
    // Those four do not matter: files have no directory and are UTF-8, C is refused, and what is required cannot move.
    return BadControlFile(out.name, "unrecognized parameter \"" + name + "\"");
  }
  return OkStatus();
}

StatusOr<ExtensionPackage> PackageOf(const PackageRecord& record) {
  ExtensionPackage out{.name = record.name, .scripts = record.scripts};
  for (const absl::string_view whole : absl::StrSplit(record.control, '\n')) {
    const std::string line(absl::StripAsciiWhitespace(whole));
    if (line.empty() || line[0] == '#') continue;
    const size_t end = line.find_first_of(" \t="), start = line.find_first_not_of(" \t=", end);
    const std::optional<std::string> value =
        start != std::string::npos ? ControlValue(line.substr(start)) : std::nullopt;
    if (!value) return BadControlFile(record.name, "syntax error near \"" + line + "\"");
    RETURN_IF_ERROR(SetControlParameter(line.substr(0, end), *value, out));
  }
  if (out.is_relocatable && !out.schema.empty())
    return BadControlFile(record.name, "a relocatable extension has the parameter \"schema\"");
  return out;
}

const BundledExtension* FindBundled(std::string_view name) {
  const auto found = std::ranges::find(BundledExtensions(), name, &BundledExtension::name);
  return found == BundledExtensions().end() ? nullptr : &*found;
}

StatusOr<ExtensionPackage> PackageOf(const BundledExtension& bundled) {
  const PackageRecord record{std::string(bundled.name), std::string(bundled.control), {}};
  ASSIGN_OR_RETURN(ExtensionPackage out, PackageOf(record));
  out.scripts = {out.default_version};
  return out;
}

struct ExtensionFileName {
  std::string extension;
  std::string script;  // empty: the control file
};

StatusOr<ExtensionFileName> ReadFileName(std::string_view file) {
  const bool is_control = file.ends_with(".control");
  const std::vector<std::string> parts = absl::StrSplit(std::string(file.substr(0, file.rfind('.'))), "--");
  const auto is_valid = [](const std::string& part) {
    return !part.empty() && !part.starts_with('-') && !part.ends_with('-') && part.find('/') == std::string::npos;
  };
  if (is_control && parts.size() == 2) return UnsupportedError("a secondary control file of an extension");
  const bool has_form = is_control ? parts.size() == 1 : file.ends_with(".sql") && parts.size() / 2 == 1;
  if (!has_form || file.size() > kFileNameBytesMax || !std::ranges::all_of(parts, is_valid)) {
    return Status(Code::kInvalidArgument, "22023", "invalid name of an extension's file: \"" + std::string(file) + "\"")
        .WithHint("Use NAME.control, NAME--VERSION.sql or NAME--OLD--NEW.sql.");
  }
  if (FindBuiltinExtension(parts[0]) != nullptr || FindBundled(parts[0]) != nullptr)
    return Status(Code::kAlreadyExists, "42710", "extension \"" + parts[0] + "\" comes with the server");
  return ExtensionFileName{parts[0], is_control ? "" : parts.size() == 2 ? parts[1] : parts[1] + "--" + parts[2]};
}

Status WritePackage(PackageRecord record, const ExtensionFileName& file, std::optional<std::string_view> text,
                    kv::Batch& write) {
  record.name = file.extension;
  if (file.script.empty()) {
    record.control = text ? std::string(*text) + "\n" : "";
    RETURN_IF_ERROR(PackageOf(record).status());
    for (; !text && !record.scripts.empty(); record.scripts.pop_back())
      write.Delete(ScriptKey(record.name, record.scripts.back()));
  } else {
    std::erase(record.scripts, file.script);
    if (text) record.scripts.push_back(file.script);
    if (text) write.Put(ScriptKey(record.name, file.script), std::string(*text));
    else write.Delete(ScriptKey(record.name, file.script));
  }
  if (record.scripts.size() > kScriptsMax)
    return {Code::kResourceExhausted, "54000", "an extension can have at most 1000 scripts"};
  if (record.control.empty() && record.scripts.empty()) write.Delete(PackageKey(record.name));
  else write.Put(PackageKey(record.name), wire::Encode(record));
  return OkStatus();
}

// "1.0--1.1" leads from 1.0 to 1.1, and "1.0" from nothing to 1.0.
std::pair<std::string, std::string> EndsOfScript(const std::string& script) {
  const size_t dashes = script.find("--");
  if (dashes == std::string::npos) return {"", script};
  return {script.substr(0, dashes), script.substr(dashes + 2)};
}

}  // namespace

std::optional<std::vector<std::string>> ExtensionPackage::Path(const std::string& from, const std::string& to) const {
  std::vector<std::string> sorted = scripts;
  std::ranges::sort(sorted);
  std::map<std::string, std::vector<std::string>> paths{{from, {}}};
  std::vector<std::string> reached{from};
  for (size_t next = 0; next < reached.size() && !paths.contains(to); ++next) {
    for (const std::string& script : sorted) {
      const auto [before, after] = EndsOfScript(script);
      if (before != reached[next] || paths.contains(after)) continue;
      (paths[after] = paths[before]).push_back(script);
      reached.push_back(after);
    }
  }
  return paths.contains(to) ? std::optional(paths[to]) : std::nullopt;
}

std::vector<std::string> ExtensionPackage::Versions() const {
  std::set<std::string> versions{""};
  for (size_t before = 0; before != versions.size();) {
    before = versions.size();
    for (const std::string& script : scripts)
      if (const auto [from, to] = EndsOfScript(script); versions.contains(from)) versions.insert(to);
  }
  return {std::next(versions.begin()), versions.end()};
}

StatusOr<std::vector<ExtensionPackage>> ExtensionFiles::List() const {
  std::vector<ExtensionPackage> out;
  for (const BundledExtension& bundled : BundledExtensions()) {
    ASSIGN_OR_RETURN(out.emplace_back(), PackageOf(bundled));
  }
  kv::Batch read;
  read.Scan({PackageKey(""), ordered::PrefixEnd(PackageKey(""))});
  RETURN_IF_ERROR(database_.Read(context_, read));
  for (auto row = std::get<kv::ScanResponse>(read.responses[0]).rows.Begin(); row.Next();) {
    PackageRecord record;
    RETURN_IF_ERROR(wire::Decode(row.value(), record));
    if (record.control.empty()) continue;
    ASSIGN_OR_RETURN(out.emplace_back(), PackageOf(record));
  }
  return out;
}

StatusOr<std::optional<ExtensionPackage>> ExtensionFiles::Find(std::string_view name) const {
  ASSIGN_OR_RETURN(std::vector<ExtensionPackage> all, List());
  const auto found = std::ranges::find(all, name, &ExtensionPackage::name);
  return found == all.end() ? std::nullopt : std::optional(std::move(*found));
}

StatusOr<std::string> ExtensionFiles::ReadScript(const ExtensionPackage& package, const std::string& script) const {
  if (const BundledExtension* const bundled = FindBundled(package.name)) return std::string(bundled->script);
  kv::Batch read;
  read.Get(ScriptKey(package.name, script));
  RETURN_IF_ERROR(database_.Read(context_, read));
  if (const auto& text = std::get<kv::GetResponse>(read.responses[0]).value) return std::string(*text);
  return Status(Code::kNotFound, "58P01", "file \"" + package.name + "--" + script + ".sql\" has been removed");
}

Status ExtensionFiles::Put(std::string_view file, std::optional<std::string_view> text) const {
  ASSIGN_OR_RETURN(const ExtensionFileName name, ReadFileName(file));
  if (text && text->size() > (name.script.empty() ? kControlBytesMax : kScriptBytesMax))
    return {Code::kResourceExhausted, "54000", "a control file can have 64 kB, and a script 3 MB"};
  return database_.RunTxn(context_, "extension file", [&](kv::Txn& txn) -> Status {
    kv::Batch read, write;
    read.Get(PackageKey(name.extension), kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context_, read));
    const auto& stored = std::get<kv::GetResponse>(read.responses[0]).value;
    if (!stored && !text) return {Code::kNotFound, "58P01", "file \"" + std::string(file) + "\" does not exist"};
    PackageRecord record;
    RETURN_IF_ERROR(wire::Decode(stored.value_or(""), record));
    RETURN_IF_ERROR(WritePackage(std::move(record), name, text, write));
    return txn.Run(context_, write);
  });
}

}  // namespace orrery::sql
