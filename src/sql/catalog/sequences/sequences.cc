// Sequences as a transaction sees them: the row that SELECT shows, nextval, setval.
#include "sql/catalog/sequences/sequences.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/types/relation_names.h"
#include "sql/catalog/catalog_txn.h"
#include "sql/catalog/locks/gates.h"
#include "sql/catalog/records.h"

namespace orrery::sql {

namespace {

// A number must not be given out after the node's lease has ended by another node's clock.
constexpr Duration kLeaseMargin = 1s;

class SequenceContents final : public VirtualTable {
 public:
  explicit SequenceContents(const TableDescriptor& descriptor) : descriptor_(descriptor) {}
  StatusOr<std::vector<std::vector<Datum>>> Rows(const runtime::Context& context,
                                                 VirtualContext& source) const override {
    Table sequence;
    sequence.descriptor = descriptor_;
    ASSIGN_OR_RETURN(const SequenceState state, source.catalog.ReadSequence(context, sequence));
    std::vector<std::vector<Datum>> rows(1);
    rows[0] = {Datum::Int(state.last_value), Datum::Int(state.log_cnt), Datum::Bool(state.is_called)};
    return rows;
  }

 private:
  const TableDescriptor descriptor_;
};

Status NoSuchRelation(DescriptorId id) {
  return {Code::kNotFound, "XX000", "could not open relation with OID " + ToString(id)};
}
Status NotASequence(const Table& table) {
  return {Code::kInvalidArgument, "42809", "\"" + table.name() + "\" is not a sequence"};
}

}  // namespace

std::vector<ColumnDescriptor> SequenceColumns() {
  const auto column = [](uint32_t id, std::string name, Oid type) {
    ColumnDescriptor out;
    out.id = id;
    out.name = std::move(name);
    out.type = type;
    out.not_null = true;
    return out;
  };
  return {column(1, "last_value", oid::kInt8), column(2, "log_cnt", oid::kInt8), column(3, "is_called", oid::kBool)};
}

std::shared_ptr<const VirtualTable> SequenceRow(const TableDescriptor& sequence) {
  return std::make_shared<SequenceContents>(sequence);
}

// By OID, so that the sequence may be renamed.
std::string NextValueSql(DescriptorId sequence) { return "nextval('" + ToString(sequence) + "'::regclass)"; }

std::vector<DescriptorId> RelationsIn(std::string_view sql) {
  std::vector<DescriptorId> out;
  WithRelationNames(sql, [&](Oid relation) -> std::optional<std::string> {
    out.emplace_back(relation);
    return std::nullopt;
  });
  return out;
}

StatusOr<SequenceState> CatalogReader::ReadSequence(const runtime::Context&, const Table&) {
  return UnsupportedError("sequences without a store");
}

StatusOr<SequenceState> CatalogTxnImpl::ReadSequence(const runtime::Context& context, const Table& sequence) {
  return scope_.catalog().sequences().Read(context, sequence);
}

// The version that is the transaction's own, be it only by a lock; else null. kNotFound if it has dropped the relation.
StatusOr<TablePtr> CatalogTxnImpl::OwnVersion(const runtime::Context& context, DescriptorId id) {
  if (const std::optional<TablePtr> own = changes_.FindOwn(id)) {
    if (!*own) return NoSuchRelation(id);
    return *own;
  }
  return lookup_.TakeLoaded(context, id);
}

StatusOr<SequenceRun> CatalogTxnImpl::NextValues(const runtime::Context& context, DescriptorId id, uint64_t count) {
  ASSIGN_OR_RETURN(const TablePtr own, OwnVersion(context, id));
  if (own && !own->is_sequence()) return NotASequence(*own);
  if (own) {
    ASSIGN_OR_RETURN(const SequenceRun run, scope_.catalog().sequences().Next(context, *own, own, count));
    // The transaction's lock takes the place of the lease below, unless no other transaction knows the counter.
    if (!changes_.IsNewStorage(*own, 0)) RETURN_IF_ERROR(scope_.txn()->ConfirmLocks(context).status());
    return run;
  }
  LeaseManager& leases = scope_.catalog().leases();
  while (true) {
    const Timestamp expiration_before = leases.expiration();
    TableUser user(leases.users(), pins_.user().owner());
    TableLeasePtr lease;
    RETURN_IF_ERROR(scope_.WaitForLocks(context, [&](const runtime::Context& limited) -> Status {
      ASSIGN_OR_RETURN(lease, leases.AcquireById(limited, user, id, kLeaseMargin));
      return OkStatus();
    }));
    if (!lease || !schemas_.IsOfDatabase(lease->table->descriptor)) return NoSuchRelation(id);
    if (!lease->table->is_sequence()) return NotASequence(*lease->table);
    using enum SequenceCounters::Reserving;
    const TableDescriptor& descriptor = lease->table->descriptor;
    const auto reserving = descriptor.sequence.cache > 1 && !descriptor.temporary ? kAhead : kOnDemand;
    ASSIGN_OR_RETURN(const SequenceRun run,
                     scope_.catalog().sequences().Next(context, *lease->table, lease, count, reserving));
    // If the lease has lapsed meanwhile, ALTER SEQUENCE may have moved the counter, whose copy repeats these values.
    const Timestamp needed{scope_.catalog().db().Now().wall_ns + kLeaseMargin.count() / 2, 0};
    if (needed < expiration_before || (needed < leases.expiration() && !lease->ended)) return run;
  }
}

void CatalogTxnImpl::ReturnValues(const runtime::Context& context, const SequenceRun& unused) {
  scope_.catalog().sequences().Return(context, unused);
}

Status CatalogTxnImpl::SetSequence(const runtime::Context& context, DescriptorId id, const SequenceState& state) {
  const auto check = [&](const Table& table) -> Status {
    if (!table.is_sequence()) return NotASequence(table);
    const SequenceDescriptor& s = table.descriptor.sequence;
    if (state.last_value >= s.min && state.last_value <= s.max) return OkStatus();
    return {Code::kOutOfRange, "22003",
            "setval: value " + std::to_string(state.last_value) + " is out of bounds for sequence \"" + table.name() +
                "\" (" + std::to_string(s.min) + ".." + std::to_string(s.max) + ")"};
  };
  ASSIGN_OR_RETURN(const TablePtr own, OwnVersion(context, id));
  if (own) {
    RETURN_IF_ERROR(check(*own));
    return scope_.catalog().sequences().Set(context, *own, state);
  }
  // A separate transaction locks the descriptor, which keeps new users out until the others have left. It writes no new
  // version, with which the caller's own snapshot would conflict.
  bool is_set = false;
  return scope_.WaitForLocks(context, [&](const runtime::Context& limited) -> Status {
    const TableUser& user = pins_.user();
    return RunTxnOfSession(limited, scope_.catalog().db(), "set sequence", user.pid(), [&](kv::Txn& txn) -> Status {
      kv::Batch read;
      read.Get(DescriptorKey(id), kv::LockStrength::kExclusive, kv::LockDurability::kReplicated);
      RETURN_IF_ERROR(user.RunLock(limited, txn, id, TableLockMode::kRowExclusive, read));
      const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value;
      if (!bytes) return NoSuchRelation(id);
      ASSIGN_OR_RETURN(TableDescriptor descriptor, DecodeDescriptor(*bytes));
      if (!schemas_.IsOfDatabase(descriptor)) return NoSuchRelation(id);
      const TablePtr table = MakeTable(std::move(descriptor), "");
      RETURN_IF_ERROR(check(*table));
      RETURN_IF_ERROR(scope_.catalog().leases().Drain(limited, user, {.table = id}).status());
      // A retry after a lost lock only ends the old blocks. Others may already have drawn values after the new one.
      if (!is_set) RETURN_IF_ERROR(scope_.catalog().sequences().Set(limited, *table, state));
      if (!std::exchange(is_set, true) && ORRERY_BUGGIFY(limited.runtime(), "sequence: setval loses its lock"))
        return kv::ToStatus(kv::KvError{.detail = kv::TxnRetryError{.reason = kv::RetryReason::kAbortedByPusher}});
      return txn.ConfirmLocks(limited).status();  // otherwise a node may have resumed its old block
    });
  });
}

}  // namespace orrery::sql
