// StatementBinder::Sequences: statements about sequences, and serial and identity columns. As its binder, for one call.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "sql/binder/statement_binder.h"

namespace orrery::sql {

class StatementBinder::Sequences {
 public:
  explicit Sequences(StatementBinder& binder) : binder_(binder) {}

  StatusOr<BoundNode> Create(const ParsedCreateSequence& create) const;
  StatusOr<BoundNode> Alter(const ParsedAlterSequence& alter) const;
  static BoundNode Drop(const ParsedDropSequence& drop);
  // ALTER TABLE of a sequence.
  Status CheckAlteration(const ParsedAlterTable& alter, const Table& table) const;

  // int4 for serial; nullopt: another type.
  static std::optional<Type> SerialType(const ParsedTypeName& type);
  // What the column needs a sequence for: a serial type, or GENERATED … AS IDENTITY. Sets what follows from it.
  StatusOr<std::optional<ColumnSequence>> OfColumn(const ParsedColumnDefinition& parsed, std::string_view table,
                                                   ColumnDescriptor& column) const;
  // ALTER COLUMN … ADD GENERATED, SET GENERATED, RESTART, DROP IDENTITY.
  StatusOr<IdentityCommand> ChangeIdentity(const ParsedAlterTable::Command& command, const Table& table,
                                           const ColumnDescriptor& column) const;
  // The other changes that an identity column does not allow.
  Status CheckColumnChange(const ParsedAlterTable::Command& command, const Table& table,
                           const ColumnDescriptor& column) const;

  // Whether a value that INSERT has for the column is stored, or its default all the same.
  StatusOr<bool> TakesValue(ParsedInsert::Overriding overriding, const ColumnDescriptor& column) const;
  // An identity column's numbers: whoever may insert into the table gets them, without rights on the sequence.
  static ExprPtr WithoutAsking(const ExprPtr& next_value);
  // By UPDATE, to something else than DEFAULT.
  Status CheckAssigned(const ColumnDescriptor& column) const;

 private:
  StatusOr<SequenceOptions> OptionsOf(const std::vector<ParsedSequenceOption>& options) const;
  Status Option(const ParsedSequenceOption& option, SequenceOptions& out) const;
  StatusOr<SequenceOwner> OwnerOf(const ParsedSequenceOption& option) const;
  StatusOr<ColumnSequence> OfIdentity(const ParsedIdentity& identity) const;

  StatementBinder& binder_;
};

}  // namespace orrery::sql
