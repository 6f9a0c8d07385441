// ExtensionScripts runs the scripts of an extension, and records the objects that they create as its members
// (docs/design/extensions.md). It serves one attempt of one command, in that command's transaction.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/extension_files.h"

namespace orrery::sql {

class CatalogTxn;
class CurrentTransaction;
class SessionCatalog;
class SessionRoles;
struct DdlResult;
struct SessionState;

// What the statements of a running script change directly, through SessionState.
struct ExtensionScriptState {
  uint32_t extension = 0;
  std::set<ExtensionMember>& members;
  std::vector<ExtensionConfiguration>& configuration;
  const std::string& name;
  const std::vector<ExtensionMember>& earlier_objects;  // apart from relations
  size_t earlier_changes = 0;                           // CatalogTxn::change_count() before the script
  std::set<ExtensionMember> released = {};  // by ALTER EXTENSION … DROP, even if the script has created them
};

class ExtensionScripts {
 public:
  // The arguments must outlive it.
  ExtensionScripts(SessionState& state, SessionRoles& roles, SessionCatalog& catalog, const ExtensionPackage& package)
      : state_(state), roles_(roles), catalog_(catalog), package_(package) {}

  // 42501 unless the current role may run them.
  Status CheckPrivileges(std::string_view verb);
  // Brings the extension, which exists, from its version to `version`. A new one has the empty version.
  Status Run(uint32_t extension, const std::string& version);

 private:
  StatusOr<ExtensionDescriptor> Detach(uint32_t extension);
  StatusOr<std::string> Expanded(const std::string& script, const ExtensionDescriptor& extension);
  Status RunScript(const std::string& script, const ExtensionDescriptor& extension);
  StatusOr<std::vector<ExtensionMember>> ObjectsInCatalog();

  SessionState& state_;
  SessionRoles& roles_;
  SessionCatalog& catalog_;
  const ExtensionPackage& package_;
  std::vector<ExtensionDescriptor> required_;
};

// pg_extension_config_dump() and orrery.put_extension_file(), as server_additions.h passes their arguments.
StatusOr<std::string> NoteConfigurationTable(SessionState& state, std::string_view arguments);
StatusOr<std::string> PutExtensionFile(SessionState& state, CurrentTransaction& transaction,
                                       std::string_view arguments);

// Fails with 55000 if a statement of a script has reused an object that is not its extension's. Another role could have
// prepared that object, and would control what the extension runs with a superuser's privileges.
Status CheckReusedByScript(const ExtensionScriptState& script, CatalogTxn& catalog, const DdlResult& result,
                           const runtime::Context& context);

}  // namespace orrery::sql
