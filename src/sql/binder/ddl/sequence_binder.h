// SequenceBinder binds statements about sequences, and the definitions of serial and identity columns.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"

namespace orrery::sql {

class SequenceBinder {
 public:
  SequenceBinder(BindContext& context, CatalogResolver& catalog) : context_(context), catalog_(catalog) {}

  StatusOr<BoundNode> Create(const ParsedCreateSequence& create) const;
  StatusOr<BoundNode> Alter(const ParsedAlterSequence& alter) const;
  static BoundNode Drop(const ParsedDropSequence& drop);
  // ALTER TABLE of a sequence.
  Status CheckAlteration(const ParsedAlterTable& alter, const Table& table) const;

  // Returns int4 for serial, and so on; nullopt for other types.
  static std::optional<Type> SerialType(const ParsedTypeName& type);
  // Returns the sequence that a serial or identity column needs, and updates `column` accordingly.
  StatusOr<std::optional<ColumnSequence>> OfColumn(const ParsedColumnDefinition& parsed, std::string_view table,
                                                   ColumnDescriptor& column) const;
  // ALTER COLUMN … ADD GENERATED, SET GENERATED, RESTART, DROP IDENTITY.
  StatusOr<IdentityCommand> ChangeIdentity(const ParsedAlterTable::Command& command, const Table& table,
                                           const ColumnDescriptor& column) const;
  // Rejects the other changes that an identity column does not allow.
  Status CheckColumnChange(const ParsedAlterTable::Command& command, const Table& table,
                           const ColumnDescriptor& column) const;

 private:
  StatusOr<SequenceOptions> OptionsOf(const std::vector<ParsedSequenceOption>& options) const;
  Status Option(const ParsedSequenceOption& option, SequenceOptions& out) const;
  StatusOr<SequenceOwner> OwnerOf(const ParsedSequenceOption& option) const;
  StatusOr<ColumnSequence> OfIdentity(const ParsedIdentity& identity) const;

  BindContext& context_;
  CatalogResolver& catalog_;
};

}  // namespace orrery::sql
