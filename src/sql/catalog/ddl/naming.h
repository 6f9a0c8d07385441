// Naming: statements about databases, schemas and comments, as one transaction runs them. Not thread-safe.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/parser/parsed_names.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/writers/access_changes.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

Status NoSuchDatabase(std::string_view name);

class CatalogTxnImpl::Naming {
 public:
  Naming(CatalogTxnImpl& txn, const runtime::Context& context, const NameStatement& statement, DdlResult& result)
      : txn_(txn), context_(context), statement_(statement), result_(result) {}

  // ddl_schema.cc
  Status Run(const CreateSchema& command);
  Status Run(const DropSchemas& command);
  Status Run(const RenameSchema& command);
  Status Run(const MoveToSchema& command);
  // ddl_database.cc
  Status Run(const CreateDatabase& command);
  Status Run(const AlterDatabase& command);
  Status Run(const RenameDatabase& command);
  Status Run(const DropDatabase& command);
  // ddl_comment.cc
  Status Run(const CommentOn& command);
  // ddl_collation.cc
  Status Run(const CreateCollation& command);
  Status Run(const AlterCollation& command);
  Status Run(const DropCollations& command);

 private:
  void Notice(std::string_view sqlstate, const std::string& message) {
    result_.notices.push_back(Skipping(sqlstate, message));
  }
  // 42501 unless the acting role may make schemas in the present database.
  Status CheckMayCreate(const Access& access) const;
  // Locks records of schemas, (database, name) → id, until the end: whoever makes something there holds a shared lock.
  // 3F000 where one is gone.
  Status LockSchemas(const std::vector<const SchemaDescriptor*>& schemas);
  // All relations, what was committed a moment ago included.
  StatusOr<std::vector<TablePtr>> LatestTables();
  // What is in the schemas, and what elsewhere needs it, in PostgreSQL's order and words.
  Status AddUsersElsewhere(const std::vector<const SchemaDescriptor*>& schemas, std::vector<TablePtr> tables,
                           std::vector<Dependent>& out);
  StatusOr<std::vector<Dependent>> DependentsOf(const Access& access,
                                                const std::vector<const SchemaDescriptor*>& schemas,
                                                const std::vector<TablePtr>& tables);
  Status DropContents(const std::vector<TablePtr>& contents);
  Status DropTypes(const Access& access, const std::vector<const SchemaDescriptor*>& schemas);
  Status Move(const TablePtr& relation, DescriptorId schema, std::string_view schema_name);

  StatusOr<const DatabaseDescriptor*> FindOwnDatabase(const Access& access, const std::string& name) const;
  StatusOr<const DatabaseDescriptor*> FindDatabaseToDrop(const Access& access, const std::string& name) const;
  // 55006 while others are in it. `what`: "database", "source database".
  Status CheckUnused(const DatabaseDescriptor& database, std::string_view what, NameStatement::Others others);
  Status ReadOptions(const Access& access, const std::vector<ParsedOption>& options, DatabaseDescriptor& database,
                     std::string* template_name);
  // The new schemas by the template's.
  StatusOr<std::map<DescriptorId, DescriptorId>> CopySchemas(const Access& access, const DatabaseDescriptor& from,
                                                             DescriptorId to, AccessDescriptor& after);
  Status RemoveAll(const std::vector<TablePtr>& relations);

  using Collations = std::vector<CollationDescriptor>;
  Collations::const_iterator FindMade(const Access& access, const ParsedTableName& name) const;
  StatusOr<std::vector<Dependent>> UsersOf(const CollationDescriptor& collation);

  Status Comment(const CommentOn& command, const CommentId& id);
  Status CommentOnRelation(const CommentOn& command);
  Status CommentOnPart(const CommentOn& command);  // of a table
  Status CommentOnConstraint(const CommentOn& command, const TablePtr& table);
  Status CommentOnType(const CommentOn& command);
  Status CommentOnExtension(const CommentOn& command);

  CatalogTxnImpl& txn_;
  const runtime::Context& context_;
  const NameStatement& statement_;
  DdlResult& result_;
};

}  // namespace orrery::sql
