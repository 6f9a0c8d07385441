// SequenceDdl runs CREATE, ALTER and DROP SEQUENCE, and maintains the sequences of serial and identity columns. An
// instance serves one command, in one task.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/ddl/sequence_ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/sequences/sequences.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

class SequenceDdl {
 public:
  explicit SequenceDdl(const DdlContext& ddl) : ddl_(ddl) {}

  // Creates the sequence and the column's default. `table` must have its id; the caller publishes it.
  Status MakeColumnSequence(const std::string& schema, const ColumnSequence& column, TableDescriptor& table);
  Status Run(const CreateSequenceCommand& command);
  Status ChangeOptions(const TablePtr& sequence, const SequenceOptions& options, SequenceChange change);
  Status Run(const AlterSequenceCommand& command);
  Status RestartOwned(const Table& table);
  // The sequences that the columns own.
  StatusOr<std::vector<TablePtr>> Owned(std::span<const ColumnDescriptor> columns);
  StatusOr<TablePtr> IdentityOf(const ColumnDescriptor& column);
  Status Apply(Alteration& a, const IdentityCommand& action);
  Status Run(const DropSequencesCommand& command);

 private:
  enum class Ownership : uint8_t { kBegins, kEnds };

  StatusOr<TablePtr> MakeSequence(const std::string& schema, const std::string& name, const SequenceOptions& options,
                                  SequenceDescriptor sequence, RoleId owner);
  Status ChangeOwned(DescriptorId table_id, uint32_t column, DescriptorId sequence, Ownership ownership);
  Status GiveSequence(DescriptorId id, const SequenceOwner& owner);
  Status ResetSequence(const TablePtr& before, const SequenceDescriptor& sequence, const SequenceState& state);

  const DdlContext ddl_;
  const DescriptorWriter writer_{ddl_};
};

}  // namespace orrery::sql
