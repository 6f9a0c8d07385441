// ExtensionCommands runs CREATE and ALTER EXTENSION for one session. An extension is built into the server
// (types/extensions.h) or has scripts (extension_scripts.h). Not thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/extension_files.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionCatalog;
class SessionInfoSource;
class SessionNames;
class SessionRoles;
struct SessionState;
class TransactionController;

class ExtensionCommands {
 public:
  ExtensionCommands(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionNames& names,
                    SessionCatalog& catalog, SessionInfoSource& info, TransactionController& controller)
      : state_(state),
        transaction_(transaction),
        roles_(roles),
        names_(names),
        catalog_(catalog),
        info_(info),
        controller_(controller) {}
  Status Run(const SessionStatement& statement, ResultSink& sink);

 private:
  Status Create(const CreateExtension& node, ResultSink& sink);
  Status Alter(const AlterExtension& node, ResultSink& sink);
  Status CreateRequired(const std::vector<std::string>& names, const CreateExtension& node, ResultSink& sink);
  Status CreateFromScripts(const CreateExtension& node, ResultSink& sink);
  Status UpdateFromScripts(const ExtensionDescriptor& extension, const AlterExtension& node, ResultSink& sink);
  Status MoveMembers(const ExtensionDescriptor& extension, const std::string& schema);
  Status AlterMember(const AlterExtensionMember& node, ResultSink& sink);
  StatusOr<ExtensionMember> FindOwnObject(const AlterExtensionMember& node);
  // 0A000 if the cluster has no files of that name.
  StatusOr<ExtensionPackage> FindPackage(const std::string& name);
  // Null: the database has none of that name.
  StatusOr<const ExtensionDescriptor*> Find(std::string_view name);
  // 42704, 42501 unless the acting role is its owner.
  StatusOr<ExtensionDescriptor> FindOwn(std::string_view name);
  StatusOr<DescriptorId> SchemaOf(const std::string& name);
  Status Change(ResultSink& sink, const CatalogTxn::ChangeExtensions& change);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionNames& names_;
  SessionCatalog& catalog_;
  SessionInfoSource& info_;
  TransactionController& controller_;
  std::vector<std::string> creating_;  // the extensions that wait for those they require
};

}  // namespace orrery::sql
