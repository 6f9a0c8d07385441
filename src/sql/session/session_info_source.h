// SessionInfoSource implements SessionInfo, through which expressions and output formats read a session's identity,
// settings and catalog. It belongs to one session; the objects passed to the constructor must outlive it. Not
// thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/object_names.h"
#include "orrery/sql/types/catalog_info.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/user_types.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionCatalog;
class SessionNames;
class SessionRoles;
struct SessionState;

class SessionInfoSource final : public SessionInfo {
 public:
  SessionInfoSource(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionNames& names,
                    SessionCatalog& catalog)
      : state_(state), transaction_(transaction), roles_(roles), names_(names), catalog_(catalog) {}

  std::string_view current_user() const override;
  std::string_view session_user() const override;
  std::string_view system_user() const override;
  bool has_version_26() const override;
  std::string_view current_database() const override;
  std::string_view current_schema() const override;
  int32_t backend_pid() const override;
  std::optional<std::string> Setting(std::string_view name) const override;
  std::optional<std::string> RegName(Oid reg_type, Oid value) const override;
  std::shared_ptr<const std::vector<SearchMapping>> SearchMappings(Oid configuration) const override;
  StatusOr<Oid> RegLookup(Oid reg_type, std::string_view name) const override;
  CatalogInfo* catalog_info() const override;
  bool is_standby() const override;
  RowHandles* row_handles() const override;
  std::vector<std::string> SearchPath() const override;
  std::shared_ptr<const UserType> TypeAsChanged(Oid type) const override;
  // A setting's value as SHOW prints it; 42704 if there is no such setting.
  StatusOr<std::string> ShowValue(std::string_view name) const;
  // For OIDs that a client has sent. 42704 for a type of another database, which would show its labels or fields.
  Status CheckTypesAreOfDatabase(std::span<const Oid> types) const;

 private:
  ObjectNames Names() const;

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionNames& names_;
  SessionCatalog& catalog_;
  // The last result of TypeAsChanged, and the Access from which it was built.
  mutable std::shared_ptr<const UserType> changed_type_;
  mutable AccessPtr changed_type_of_;
};

}  // namespace orrery::sql
