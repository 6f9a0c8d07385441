#include "audit/proofs.h"

#include <algorithm>
#include <map>
#include <set>

#include "orrery/audit/audit.h"
#include "orrery/kv/api/residence.h"
#include "orrery/services/cluster_records.h"

namespace orrery::audit {
namespace {

using runtime::Context;

constexpr std::string_view kProofRecords = "proofs/";
// Copies of the records that have a fault, so that polling for the condition reads nothing in a sound cluster.
constexpr std::string_view kFaultRecords = "proven_faults/";

std::string RecordOf(std::string_view prefix, uint64_t table) { return std::string(prefix) + std::to_string(table); }

Status WriteProofs(const Context& context, kv::Txn& txn, uint64_t table, const TableProofs& before,
                   const TableProofs& after) {
  RETURN_IF_ERROR(services::WriteClusterRecord(context, txn, RecordOf(kProofRecords, table), after));
  const bool has_fault = !after.Join(&Proof::fault).empty();
  if (!has_fault && before.Join(&Proof::fault).empty()) return OkStatus();
  return services::WriteClusterRecord(context, txn, RecordOf(kFaultRecords, table), has_fault ? after : TableProofs());
}

StatusOr<std::map<uint64_t, TableProofs>> ReadProofs(const Context& context, kv::Database& database) {
  ASSIGN_OR_RETURN(const auto records, services::ListClusterRecords<TableProofs>(context, database, kProofRecords));
  std::map<uint64_t, TableProofs> by_table;
  for (const TableProofs& record : records) by_table[record.table] = record;
  return by_table;
}

sql::Datum ProvenCell(int64_t wall_ns) { return sql::cell::Time(wall_ns == 0 ? 0 : sql::FromUnixUs(wall_ns / 1000)); }

sql::ViewRow RowOfProofs(const backup::TableTotals& table, const TableProofs& proofs) {
  const int64_t all =
      std::min({proofs.replicas.proven_wall_ns, proofs.indexes.proven_wall_ns, proofs.foreign_keys.proven_wall_ns});
  return {sql::cell::Text(table.database),
          sql::cell::Text(table.schema),
          sql::cell::Text(table.name),
          sql::cell::Int(table.id),
          ProvenCell(all),
          ProvenCell(proofs.replicas.proven_wall_ns),
          ProvenCell(proofs.indexes.proven_wall_ns),
          ProvenCell(proofs.foreign_keys.proven_wall_ns),
          ProvenCell(proofs.backup.proven_wall_ns),
          sql::cell::Text(proofs.Join(&Proof::fault)),
          sql::cell::Text(proofs.Join(&Proof::obstacle))};
}

}  // namespace

Proof WithoutResidentValues(std::string_view key, Proof proof) {
  if (!kv::ResidenceOfData(key)) return proof;
  for (std::string* const text : {&proof.fault, &proof.obstacle}) {
    const size_t details = std::min(text->find(": "), text->find('\\'));  // a printed key begins with an escape
    if (details != std::string::npos) *text = text->substr(0, details) + " (details of a strict table are withheld)";
  }
  return proof;
}

Proof ProofOfError(const Status& error) {
  Proof proof;
  (error.code() == Code::kDataLoss ? proof.fault : proof.obstacle) =
      error.message().empty() ? "failed" : error.message();
  return proof;
}

std::string TableProofs::Join(std::string Proof::*field) const {
  std::string all;
  for (const std::string& text : std::set{replicas.*field, indexes.*field, foreign_keys.*field, backup.*field})
    all += (all.empty() ? "" : "; ") + text;
  return all;
}

Status RecordProof(const Context& context, kv::Database& database, uint64_t table, Proof TableProofs::*check,
                   const Proof& result) {
  return database.RunTxn(context, "audit", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(const auto before,
                     services::LockClusterRecord<TableProofs>(context, txn, RecordOf(kProofRecords, table)));
    TableProofs after = before;
    after.table = table;
    Proof& proof = after.*check;
    proof.obstacle = result.obstacle;
    if (!result.fault.empty()) proof.fault = result.fault;
    else if (result.obstacle.empty() && result.proven_wall_ns >= proof.proven_wall_ns) proof = result;
    return WriteProofs(context, txn, table, before, after);
  });
}

StatusOr<std::vector<backup::StoredTable>> PruneProofs(const Context& context, kv::Database& database,
                                                       Duration clock_offset_max) {
  ASSIGN_OR_RETURN(auto proofs, ReadProofs(context, database));  // first, so that the list has all their tables
  ASSIGN_OR_RETURN(const Timestamp now, AwaitPresent(context, database, clock_offset_max));
  ASSIGN_OR_RETURN(std::vector<backup::StoredTable> faulty, backup::ListTables(context, database, now));
  std::erase_if(faulty, [&](const backup::StoredTable& table) {
    const auto entry = proofs.extract(table.totals.id);
    return entry.empty() || entry.mapped().Join(&Proof::fault).empty();
  });
  for (const auto& dropped : proofs) {
    RETURN_IF_ERROR(database.RunTxn(
        context, "audit", [&](kv::Txn& txn) { return WriteProofs(context, txn, dropped.first, dropped.second, {}); }));
  }
  return faulty;
}

StatusOr<Timestamp> AwaitPresent(const Context& context, kv::Database& database, Duration clock_offset_max) {
  const Duration now = std::chrono::floor<std::chrono::milliseconds>(Duration(database.Now().wall_ns)) + 1ms;
  RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, clock_offset_max + 50ms));
  return Timestamp{now.count(), 0};
}

StatusOr<std::string> DescribeFaults(const Context& context, kv::Database& database) {
  ASSIGN_OR_RETURN(const auto faulty, services::ListClusterRecords<TableProofs>(context, database, kFaultRecords));
  if (faulty.empty()) return std::string();
  return "an audit has found faults in " + std::to_string(faulty.size()) + (faulty.size() == 1 ? " table" : " tables") +
         ": see orrery.verification, and run dbctl verify after the repair";
}

sql::TablePtr MakeVerificationView(kv::Database& database, Duration clock_offset_max) {
  static constexpr sql::ViewShape kShape{
      15920, "verification",
      "database name, schema name, relation name, relid oid, proven timestamptz, replicas timestamptz, "
      "indexes timestamptz, foreign_keys timestamptz, backup timestamptz, fault text, obstacle text"};
  return sql::ProvideView(kShape, [&database, clock_offset_max](sql::ViewRead& read) -> Status {
    const Timestamp recently{database.Now().wall_ns - clock_offset_max.count(), 0};
    ASSIGN_OR_RETURN(const auto tables, backup::ListTables(read.context, database, recently));
    ASSIGN_OR_RETURN(auto proofs, ReadProofs(read.context, database));
    for (const backup::StoredTable& table : tables)
      read.rows.push_back(RowOfProofs(table.totals, proofs[table.totals.id]));
    return OkStatus();
  });
}

}  // namespace orrery::audit
