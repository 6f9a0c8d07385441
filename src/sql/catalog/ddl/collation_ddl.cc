#include "sql/catalog/ddl/collation_ddl.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/access/role_resolver.h"
#include "sql/catalog/ddl/database_locale.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/dependencies/dependency_search.h"
#include "sql/catalog/dependencies/drop_objects.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/schema_locks.h"

namespace orrery::sql {

namespace {

Status BadCollation(std::string_view message) { return {Code::kInvalidArgument, "42P17", message}; }

Status NoSuchCollation(const std::string& name) {
  return {Code::kNotFound, "42704", "collation \"" + name + "\" for encoding \"UTF8\" does not exist"};
}

std::string FullName(const ParsedTableName& name) { return (name.schema.empty() ? "" : name.schema + ".") + name.name; }

bool IsOfC(std::string_view locale) { return locale == "C" || locale == "POSIX"; }

// Returns ICU's locale, which is empty for the other providers, and sets the other fields of `made`.
StatusOr<std::string> LocaleOf(const std::vector<ParsedOption>& options, CollationDescriptor& made) {
  bool& nondeterministic = made.nondeterministic;
  std::string provider = "libc", locale;
  for (const ParsedOption& option : options) {
    if (option.name == "provider") {
      provider = option.value;
    } else if (option.name == "locale" || option.name == "lc_collate" || option.name == "lc_ctype") {
      locale = option.value;
    } else if (option.name == "deterministic") {
      const std::string value = absl::AsciiStrToLower(option.value);
      nondeterministic = value == "false" || value == "off" || value == "0";
      if (!nondeterministic && !value.empty() && value != "true" && value != "on" && value != "1")
        return Status(Code::kInvalidArgument, "42601", "deterministic requires a Boolean value");
    } else if (option.name == "rules") {
      return UnsupportedError("a collation with ICU rules");
    } else if (option.name != "version") {
      return Status(Code::kInvalidArgument, "42601", "collation attribute \"" + option.name + "\" not recognized");
    }
  }
  if (provider != "icu" && provider != "libc" && provider != "builtin")
    return BadCollation("unrecognized collation provider: " + provider);
  if (locale.empty()) return BadCollation("parameter \"locale\" must be specified");
  if (provider != "icu" && nondeterministic)
    return Status(Code::kUnimplemented, "0A000", "nondeterministic collations not supported with this provider");
  if (provider == "builtin") {
    ASSIGN_OR_RETURN(made.builtin_locale, BuiltinLocale(locale));
    return std::string();
  }
  if (provider == "libc" && IsOfC(locale)) return std::string();
  if (provider == "libc" && (locale == kLibcUtf8Locale || locale == "C.UTF-8")) {
    made.builtin_locale = kLibcUtf8Locale;
    return std::string();
  }
  if (provider == "libc") return UnsupportedError("a collation of libc's locale " + locale);
  RETURN_IF_ERROR(CheckIcuLocale(locale));
  return locale;
}

}  // namespace

// Along the search path; the end of the list if there is none.
CollationDdl::Collations::const_iterator CollationDdl::FindMade(const Access& access,
                                                                const ParsedTableName& name) const {
  const Collations& all = access.descriptor().collations;
  const std::vector<std::string> path = name.schema.empty() ? ddl_.schemas.SearchPath() : std::vector{name.schema};
  for (const std::string& schema : path) {
    const SchemaDescriptor* const in = access.FindSchema(ddl_.scope.database(), schema);
    const auto found = std::find_if(all.begin(), all.end(), [&](const CollationDescriptor& c) {
      return in != nullptr && c.schema == in->schema && c.name == name.name;
    });
    if (found != all.end()) return found;
  }
  return all.end();
}

Status CollationDdl::Run(const CreateCollation& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
  ASSIGN_OR_RETURN(const std::string schema, SchemaLocks(ddl_).SchemaForCreation(command.name.schema));
  CollationDescriptor made{
      .id = {}, .schema = ddl_.schemas.FindSchema(schema), .name = command.name.name, .owner = ddl_.scope.role()};
  if (command.from.empty()) {
    ASSIGN_OR_RETURN(made.locale, LocaleOf(command.options, made));
    if (made.nondeterministic && !ddl_.scope.catalog().has_partitions())
      return AwaitsUpgrade("a nondeterministic collation");
  } else {
    const ParsedTableName from{.schema = command.from.size() > 1 ? command.from[0] : "", .name = command.from.back()};
    const auto other = FindMade(*access, from);
    const Collation* known = FindSystemCollation(from.name);
    if (known == nullptr && other == access->descriptor().collations.end()) known = FindLaterCollation(from.name);
    if (known == nullptr && other == access->descriptor().collations.end()) return NoSuchCollation(FullName(from));
    if (known != nullptr && known->oid == kDefaultCollation)
      return BadCollation("collation \"default\" cannot be copied");
    made.locale = known != nullptr ? known->locale : other->locale;
    made.nondeterministic = known == nullptr && other->nondeterministic;
    made.builtin_locale = known != nullptr ? known->builtin_locale : other->builtin_locale;
  }
  if (!made.builtin_locale.empty() && !ddl_.scope.catalog().has_version_26())
    return AwaitsUpgrade("the collation provider builtin");
  const auto is_taken = [&](const CollationDescriptor& c) { return c.schema == made.schema && c.name == made.name; };
  const auto& all = access->descriptor().collations;
  if (std::any_of(all.begin(), all.end(), is_taken)) {
    const std::string message = "collation \"" + made.name + "\" already exists";
    if (!command.if_not_exists) return {Code::kAlreadyExists, "42710", message};
    ddl_.NoteSkipped("42710", message);
    ddl_.result.skipped = true;
    ddl_.result.NoteReused(std::ranges::find_if(all, is_taken)->id, made.name);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(made.id, ddl_.scope.NewId(ddl_.context));
  const Oid oid = Oid(made.id.value());
  RegisterCollation({oid, made.name, made.locale, made.nondeterministic, made.builtin_locale});
  made.version = CollationVersion(oid);
  return AccessWriter(ddl_).ChangeAccess([&](AccessDescriptor& after) { after.collations.push_back(std::move(made)); });
}

Status CollationDdl::Run(const AlterCollation& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
  const auto found = FindMade(*access, command.name);
  const bool is_made = found != access->descriptor().collations.end();
  if (!is_made && FindSystemCollation(command.name.name) == nullptr) return NoSuchCollation(FullName(command.name));
  if (!IsOwner(*access, ddl_.scope.role(), is_made ? found->owner : kRoleOid))
    return NotOwner("collation", command.name.name);
  const bool is_new_version = command.new_name.empty() && command.new_schema.empty() && !command.owner;
  if (!is_made && !is_new_version) return UnsupportedError("ALTER COLLATION of the server's own");
  const std::string version = is_made ? CollationVersion(Oid(found->id.value())) : "";
  if (is_new_version && (!is_made || version == found->version)) {
    ddl_.NoteSkipped("00000", "version has not changed");
    return OkStatus();
  }
  CollationDescriptor changed = *found;
  changed.version = is_new_version ? version : found->version;
  if (command.owner) {
    const RoleResolver roles(*access, ddl_.scope.role());
    ASSIGN_OR_RETURN(changed.owner, roles.Find(*command.owner));
    RETURN_IF_ERROR(roles.CheckMember(changed.owner));
  }
  if (!command.new_schema.empty()) {
    ASSIGN_OR_RETURN(const std::string schema, SchemaLocks(ddl_).SchemaForCreation(command.new_schema));
    changed.schema = ddl_.schemas.FindSchema(schema);
  }
  if (!command.new_name.empty()) {
    DependencySearch search(ddl_, nullptr);
    const ObjectAddress collation(ObjectClass::kCollation, found->id);
    RETURN_IF_ERROR(search.Lock({collation}));
    if (!search.DependentsOf(collation).empty() && !ddl_.scope.catalog().has_object_ids())
      return UnsupportedError("ALTER COLLATION … RENAME of one that is used, before cluster version 13");
    changed.name = command.new_name;
  }
  for (const CollationDescriptor& other : access->descriptor().collations) {
    if (other.id == changed.id || other.schema != changed.schema || other.name != changed.name) continue;
    const std::string schema = "schema \"" + ddl_.schemas.SchemaNameOf(changed.schema) + "\"";
    return {Code::kAlreadyExists, "42710", "collation \"" + changed.name + "\" already exists in " + schema};
  }
  return AccessWriter(ddl_).ChangeAccess([&](AccessDescriptor& after) {
    for (CollationDescriptor& collation : after.collations)
      if (collation.id == changed.id) collation = changed;
  });
}

Status CollationDdl::Run(const DropCollations& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
  DropRequest request{.cascade = command.cascade};
  for (const ParsedTableName& name : command.names) {
    const auto found = FindMade(*access, name);
    if (found == access->descriptor().collations.end()) {
      const Status missing = NoSuchCollation(FullName(name));
      if (FindSystemCollation(name.name) != nullptr)
        return {Code::kFailedPrecondition, "2BP01",
                "cannot drop collation " + name.name + " because it is required by the database system"};
      if (!command.if_exists) return missing;
      ddl_.NoteSkipped("00000", "collation \"" + FullName(name) + "\" does not exist");
      continue;
    }
    if (!IsOwner(*access, ddl_.scope.role(), found->owner)) return NotOwner("collation", name.name);
    request.objects.emplace_back(ObjectClass::kCollation, found->id);
  }
  return DropObjects(ddl_, request);
}

}  // namespace orrery::sql
