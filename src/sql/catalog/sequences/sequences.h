// A sequence as a relation, and what CREATE and ALTER SEQUENCE make of its options. Pure functions.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/catalog/ddl/sequence_ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/types/sequence_source.h"

namespace orrery::sql {

// last_value, log_cnt, is_called: as every sequence has them, none is stored.
std::vector<ColumnDescriptor> SequenceColumns();
// Its one row, asked of the catalog.
std::shared_ptr<const VirtualTable> SequenceRow(const TableDescriptor& sequence);

// The default of a column that asks the sequence; and which relations a stored expression names.
std::string NextValueSql(DescriptorId sequence);
std::vector<DescriptorId> RelationsIn(std::string_view sql);

enum class SequenceChange : uint8_t {
  kCreate,
  kAlter,          // by its own name
  kAlterIdentity,  // by its column's
};
// PostgreSQL's init_params: what is left out keeps its value or, with kCreate, gets the default. 22023.
Status ApplySequenceOptions(const SequenceOptions& options, SequenceChange change, SequenceDescriptor& sequence,
                            SequenceState& state);

}  // namespace orrery::sql
