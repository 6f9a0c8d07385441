// pg_sequence, pg_sequences and information_schema.sequences.
#include "sql/catalog/object_oids.h"
#include "sql/catalog/system_views/shown_privileges.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

void PgSequence(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.sequences) {
    const SequenceDescriptor& s = table->descriptor.sequence;
    rows.push_back({Datum::Int(TableOid(*table)), Datum::Int(s.type), Datum::Int(s.start), Datum::Int(s.increment),
                    Datum::Int(s.max), Datum::Int(s.min), Datum::Int(s.cache), Datum::Bool(s.cycle)});
  }
}

void PgSequences(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.sequences) {
    const SequenceDescriptor& s = table->descriptor.sequence;
    const Privileges held = TablePrivileges(*view.access, view.role, *table).held;
    const bool may_see = (held & (privilege::kSelect | privilege::kUsage)) != 0;
    const std::optional<int64_t> last = may_see ? view.last_value(*table) : std::nullopt;
    rows.push_back({Text(table->schema_name), Text(table->name()),
                    Text(view.access->NameOf(OwnerOf(table->descriptor))), Datum::Int(s.type), Datum::Int(s.start),
                    Datum::Int(s.min), Datum::Int(s.max), Datum::Int(s.increment), Datum::Bool(s.cycle),
                    Datum::Int(s.cache), last ? Datum::Int(*last) : Datum()});
  }
}

// Those of identity columns belong to their tables alone.
void InformationSequences(const CatalogView& view, std::vector<Row>& rows) {
  const auto number = [](int64_t value) { return Text(std::to_string(value)); };
  for (const TablePtr& table : view.sequences) {
    const SequenceDescriptor& s = table->descriptor.sequence;
    if (s.identity) continue;
    const int64_t bits = s.type == oid::kInt2 ? 16 : s.type == oid::kInt4 ? 32 : 64;
    rows.push_back({Text(view.database_name), Text(table->schema_name), Text(table->name()), Text(TypeName(s.type)),
                    Datum::Int(bits), Datum::Int(2), Datum::Int(0), number(s.start), number(s.min), number(s.max),
                    number(s.increment), Text(s.cycle ? "YES" : "NO")});
  }
}

constexpr FindingColumn kBySequence[] = {{"seqrelid"}};
constexpr FindingColumn kByName[] = {{"sequencename", FindingColumn::By::kName}};
constexpr FindingColumn kByStandardName[] = {{"sequence_name", FindingColumn::By::kName}};

constexpr RowMaker kSequenceMakers[] = {
    {"pg_catalog.pg_sequence", kTables, &PgSequence, kBySequence},
    {"pg_catalog.pg_sequences", kTables, &PgSequences, kByName},
    {"information_schema.sequences", kTables, &InformationSequences, kByStandardName},
};

}  // namespace

std::span<const RowMaker> SequenceRowMakers() { return kSequenceMakers; }

}  // namespace orrery::sql
