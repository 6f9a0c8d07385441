// Session::Extensions: CREATE, ALTER and DROP EXTENSION. What an extension has is a part of the server; the catalog
// keeps that it was asked for, and where (types/extensions.h).
#pragma once

#include <string>
#include <vector>

#include "sql/session/session.h"

namespace orrery::sql {

class Session::Extensions {
 public:
  explicit Extensions(Session& session) : session_(session) {}
  Status Run(const SessionStatement& statement, ResultSink& sink);

 private:
  Status Create(const CreateExtension& node, ResultSink& sink);
  Status Alter(const AlterExtension& node, ResultSink& sink);
  Status Drop(const DropExtensions& node, ResultSink& sink);
  // Null: the database has none of that name.
  StatusOr<const ExtensionDescriptor*> Find(std::string_view name);
  // 42704, 42501 unless the acting role is its owner.
  StatusOr<ExtensionDescriptor> FindOwn(std::string_view name);
  StatusOr<DescriptorId> SchemaOf(const std::string& name);
  // What calls the extension's functions: "default value for column id of table t".
  StatusOr<std::vector<std::string>> UsersOf(const ExtensionDescriptor& extension);
  Status Change(ResultSink& sink, const CatalogTxn::ChangeExtensions& change);

  Session& session_;
};

}  // namespace orrery::sql
