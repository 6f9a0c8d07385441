// ExtensionCommands runs CREATE and ALTER EXTENSION for one session. Extensions are built into the server; the
// catalog records only where they are installed (types/extensions.h). Not thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/catalog.h"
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
};

}  // namespace orrery::sql
