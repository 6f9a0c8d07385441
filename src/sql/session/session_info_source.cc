#include "sql/session/session_info_source.h"

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/hash.h"
#include "orrery/base/status_or.h"
#include "orrery/base/work_limits.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/catalog_functions.h"
#include "orrery/sql/catalog/database_types.h"
#include "orrery/sql/catalog/object_names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/catalog/search_configurations.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/types/catalog_info.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/quoted_identifiers.h"
#include "orrery/sql/types/user_types.h"
#include "sql/session/deadlock_watch.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_names.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/shared_sessions.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/as_of.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/stale_reads.h"

namespace orrery::sql {

namespace {

CatalogInfo::Connection ConnectionOf(const SharedSessions& shared, const ActivityRow& session) {
  constexpr int64_t kNsPerUs = 1000;
  CatalogInfo::Connection out;
  out.server_started = FromUnixUs(shared.started.wall_ns / kNsPerUs);
  if (session.client_address.empty()) return out;
  out.client = {session.client_address, session.client_port};
  const std::string& address = shared.services.sql_address;
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos) return out;
  out.server = {address.substr(0, colon), std::atoi(address.c_str() + colon + 1)};
  return out;
}

// A node knows a row type only once a statement has used it. All are loaded, so that one read serves a whole query.
Status LoadRowTypes(const runtime::Context& context, CatalogReader& catalog) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, catalog.ListTables(context));
  for (const TablePtr& table : tables) {
    if (!table->is_sequence() && FindType(RowTypeOf(table->id())) == nullptr) KnowRowType(*table);
  }
  return OkStatus();
}

StatusOr<bool> IsTypeOfSession(const runtime::Context& context, CatalogReader& catalog, CatalogInfo& info,
                               const UserType& type) {
  ASSIGN_OR_RETURN(const AccessPtr access, catalog.FindAccess(context));
  Status failure;
  const bool is_here = IsTypeOfDatabase(*access, type, [&](Oid relation) {
    const auto name = info.RelationName(relation);
    failure = name.status();
    return name.ok() && name->has_value();
  });
  RETURN_IF_ERROR(failure);
  return is_here;
}

}  // namespace

std::string_view SessionInfoSource::current_user() const { return roles_.NameOf(roles_.acting()); }

std::string_view SessionInfoSource::session_user() const { return roles_.NameOf(roles_.session_role()); }

std::string_view SessionInfoSource::system_user() const { return state_.system_user; }
bool SessionInfoSource::has_version_26() const { return state_.IsActive(kv::Feature::kOrderedCounters); }

std::string_view SessionInfoSource::current_database() const { return state_.database; }

std::string_view SessionInfoSource::current_schema() const {
  const NoUnwinding in_session;
  if (const Status status = names_.Refresh(); !status.ok()) state_.output_failure = ToSqlError(status);
  return names_.current_schema();
}

int32_t SessionInfoSource::backend_pid() const { return state_.slot->pid(); }

std::optional<std::string> SessionInfoSource::Setting(std::string_view name) const {
  auto value = ShowValue(name);
  if (!value.ok()) return std::nullopt;
  return *value;
}

Status SessionInfoSource::CheckTypesAreOfDatabase(std::span<const Oid> types) const {
  if (transaction_.state() == SessionTransaction::State::kFailed) return OkStatus();  // the statement is refused
  for (const Oid type : types) {
    // RegName loads a row type that this node has not used yet.
    if (type < kFirstUserOid || (FindType(type) != nullptr && FindUserType(type) == nullptr)) continue;
    RETURN_IF_ERROR(names_.Refresh());
    catalog_.Get();
    if (RegName(oid::kRegtype, type)) continue;
    return {Code::kNotFound, "42704", "type with OID " + std::to_string(type) + " does not exist"};
  }
  return OkStatus();
}

std::optional<std::string> SessionInfoSource::RegName(Oid reg_type, Oid value) const {
  const NoUnwinding in_session;
  if (reg_type == oid::kRegtype && value >= kFirstUserOid && FindType(value) == nullptr && transaction_.catalog) {
    if (const Status status = LoadRowTypes(state_.context, *transaction_.catalog); !status.ok())
      state_.output_failure = ToSqlError(status);
  }
  if (const UserType* const type = reg_type == oid::kRegtype && transaction_.catalog ? FindUserType(value) : nullptr) {
    const StatusOr<bool> is_here = IsTypeOfSession(state_.context, *transaction_.catalog, *catalog_info(), *type);
    if (!is_here.ok()) state_.output_failure = ToSqlError(is_here.status());
    if (!is_here.ok() || !*is_here) return std::nullopt;
  }
  std::optional<std::string> name;
  if (IsSearchObjectType(reg_type)) {
    const std::vector<std::string> path = SearchPath();
    name = SearchNames(*roles_.known(), names_.database(), path).NameOf(reg_type, value);
  } else if (reg_type != oid::kRegclass) {
    const ObjectNames names = Names();
    name = names.NameOf(reg_type, value);
    if (!names.failure().ok()) state_.output_failure = ToSqlError(names.failure());
  } else if (CatalogInfo* const catalog = catalog_info()) {
    if (auto found = catalog->RelationName(value); found.ok()) name = std::move(*found);
    else state_.output_failure = ToSqlError(found.status());
  }
  if (name && state_.settings.hot().quotes_all_identifiers) return WithAllIdentifiersQuoted(*name);
  if (!name || state_.eval.format.dialect == Dialect::k15) return name;
  return WithLaterKeywordsQuoted(*name, reg_type == oid::kRegclass ? GeneratedText::kStatement : GeneratedText::kTypes);
}

StatusOr<Oid> SessionInfoSource::RegLookup(Oid reg_type, std::string_view name) const {
  const NoUnwinding in_session;
  if (!IsSearchObjectType(reg_type)) {
    const ObjectNames names = Names();
    StatusOr<Oid> found = names.Find(reg_type, name);
    RETURN_IF_ERROR(names.failure());
    return found;
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> parts, SplitQualifiedName(name));
  const std::vector<std::string> path = SearchPath();
  return SearchNames(*roles_.known(), names_.database(), path).Find(reg_type, parts, roles_.acting());
}

std::shared_ptr<const std::vector<SearchMapping>> SessionInfoSource::SearchMappings(Oid configuration) const {
  const NoUnwinding in_session;
  const RoutinePtr found = FindRoutine(*roles_.known(), configuration);
  if (!found || found->kind != RoutineKind::kSearchConfiguration) return nullptr;
  return {found, &found->mappings};
}

CatalogInfo* SessionInfoSource::catalog_info() const {
  ForbidUnwinding();
  std::unique_ptr<CatalogInfo>& info = state_.frames.top().catalog_info();
  if (info || !transaction_.catalog) return info.get();
  SizeSources sizes{.database = &state_.shared.services.database, .ranges = state_.shared.services.range_sizes};
  sizes.tables = [this](const runtime::Context& context, DescriptorId database) -> StatusOr<std::vector<TablePtr>> {
    if (database == transaction_.catalog->database()) return transaction_.catalog->ListTables(context);
    ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
    const DatabaseDescriptor* const found = access->FindDatabase(database);
    if (found != nullptr && (DatabasePrivileges(*access, roles_.acting(), database).held & privilege::kConnect) == 0 &&
        !access->Inherits(roles_.acting(), kReadAllStatistics))
      return PermissionDenied("database", found->name);
    const std::unique_ptr<CatalogTxn> other = state_.shared.services.catalog.BeginTxn();
    other->SetDatabase(database);
    auto tables = other->ListTables(context);
    other->OnRolledBack(CatalogTxn::End::kRolledBack);
    return tables;
  };
  info = NewCatalogInfo(state_.context, *transaction_.catalog, catalog_.Functions(), std::move(sizes),
                        {.connection = [this] { return ConnectionOf(state_.shared, state_.slot->activity().Row()); },
                         .blockers = [this](int32_t pid) -> std::vector<int32_t> {
                           const auto& list_locks = state_.shared.services.list_locks;
                           if (!list_locks) return {};
                           return FindBlockers(list_locks(state_.context), pid);
                         },
                         .export_snapshot = [this] { return ExportSnapshot(state_, transaction_); },
                         .query = [this] { return state_.query_text; },
                         .statistics = state_.shared.services.statistics});
  return info.get();
}

std::vector<std::string> SessionInfoSource::SearchPath() const {
  const NoUnwinding in_session;
  if (!transaction_.catalog) return SessionInfo::SearchPath();
  std::vector<std::string> path = transaction_.catalog->SearchPath();
  std::erase_if(path, [&](const std::string& schema) { return !transaction_.catalog->FindSchema(schema); });
  return path;
}

std::shared_ptr<const UserType> SessionInfoSource::TypeAsChanged(Oid type) const {
  const NoUnwinding in_session;
  const auto access = transaction_.catalog
                          ? transaction_.catalog->FindAccess(state_.context)
                          : state_.shared.services.catalog.FindAccessIn(state_.context, state_.slot->database());
  if (!access.ok()) return nullptr;
  if (changed_type_ && changed_type_of_ == *access && changed_type_->info.oid == type) return changed_type_;
  const TypeDescriptor* const found = (*access)->FindType(DescriptorId(type));
  if (found == nullptr) return nullptr;
  const SchemaDescriptor* const schema = (*access)->FindSchema(found->schema);
  changed_type_ = MakeUserType(*found, schema == nullptr ? std::string_view() : schema->name);
  changed_type_of_ = *access;
  return changed_type_;
}

StatusOr<std::string> SessionInfoSource::ShowValue(std::string_view name) const {
  std::string lower = ToLower(name);
  bool open = transaction_.state() != SessionTransaction::State::kNone;
  if (lower == "transaction_isolation") {
    if (open) return std::string(transaction_.isolation_name);
    return state_.settings.Get("default_transaction_isolation").value_or("read committed");
  }
  if (lower == "transaction_read_only") {
    return std::string(transaction_.IsReadOnly() ? "on" : "off");
  }
  if (lower == "transaction_deferrable") {
    return std::string((open ? transaction_.deferrable : state_.settings.hot().default_deferrable) ? "on" : "off");
  }
  if (lower == "orrery.distant_requests") return std::to_string(state_.slot->activity().waits().distant_requests());
  auto value = ShowStaleReadState(state_, lower);
  if (!value) value = state_.settings.Get(lower);
  if (!value) {
    return Status(Code::kNotFound, "42704", "unrecognized configuration parameter \"" + std::string(name) + "\"");
  }
  return *value;
}

ObjectNames SessionInfoSource::Names() const {
  return {state_.context, transaction_.catalog.get(), catalog_.Functions(), state_.database, roles_.acting()};
}

RowHandles* SessionInfoSource::row_handles() const {
  ForbidUnwinding();
  state_.row_handles.Seed(Hash64(std::to_string(backend_pid())));
  return &state_.row_handles;
}

bool SessionInfoSource::is_standby() const { return state_.shared.services.catalog.is_standby(); }

}  // namespace orrery::sql
