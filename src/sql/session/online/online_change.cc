#include "sql/session/online/online_change.h"

#include <algorithm>

#include "orrery/base/wire.h"
#include "orrery/kv/api/residence.h"
#include "orrery/sql/catalog/change_basis.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/table_collations.h"
#include "orrery/sql/exec/vector_training.h"
#include "sql/session/online/centroids.h"
#include "sql/session/online/change_job.h"
#include "sql/session/online/change_plan.h"
#include "sql/session/routines/ddl_triggers.h"
#include "sql/session/teams/storage_quota.h"

namespace orrery::sql {
namespace {

class OnlineStatement {
 public:
  OnlineStatement(const OnlineParts& parts, const CompiledStatement& statement)
      : parts_(parts), context_(parts.state.context), statement_(statement), node_(statement.parsed->node) {}

  StatusOr<bool> Run(ResultSink& sink) {
    do {
      Status begun;
      do {  // in a new transaction, because a retried statement would keep the descriptor from the other job
        begun = parts_.InTransaction([&](OnlineDdl& ddl, kv::Txn& txn) { return TryNext(ddl, txn); });
      } while (std::exchange(is_overtaken_, false));
      RETURN_IF_ERROR(begun);
      if (!is_online_) return false;
      for (const DdlNotice& notice : done_.empty() ? trial_.result.notices : std::vector<DdlNotice>()) {
        parts_.state.Warn(sink, notice.severity == "WARNING" ? Severity::kWarning : Severity::kNotice, notice.sqlstate,
                          notice.message, notice.detail);
      }
      if (record_.id == 0) break;
      RETURN_IF_ERROR(RunJob());
      done_.push_back(payload_.table);
    } while (std::holds_alternative<ParsedReindex>(node_) && trial_.changes.size() > 1);
    return true;
  }

 private:
  // T50, with a basis of its own, so that an outdated run ends its transaction instead of keeping its locks.
  Status TryNext(OnlineDdl& ddl, kv::Txn& txn) {
    const ChangeBasis basis(parts_.catalog.Get(), parts_.roles.known(), txn.read_timestamp());
    Status status = BeginNext(ddl, txn);
    if (!basis.is_outdated()) return status;
    is_overtaken_ = true;
    return ChangeBasis::Error();
  }

  // Writes the job of the next table together with the first state of its descriptor.
  Status BeginNext(OnlineDdl& ddl, kv::Txn& txn) {
    record_ = {};
    ASSIGN_OR_RETURN(is_online_, Plan(ddl));
    const auto next = std::ranges::find_if(trial_.changes, [&](const CatalogTxn::RelationChange& change) {
      return change.before && !change.before->descriptor.temporary &&
             std::ranges::count(done_, change.before->id()) == 0 &&
             (!altered_ || change.before->id() == altered_->id());
    });
    if (!is_online_ || next == trial_.changes.end()) return OkStatus();
    const auto edit = [&](const Table& before, TableDescriptor& after) -> Status {
      is_overtaken_ = before.descriptor.version != next->before->descriptor.version;
      if (is_overtaken_) return {Code::kFailedPrecondition, "55006", "the table was changed concurrently"};
      payload_ = {
          .database = parts_.names.database(), .table = before.id(), .checkpoint_rows = parts_.CheckpointRows()};
      if (next->after->descriptor.is_partitioned() && plan_.change) payload_.home = parts_.state.shared.services.region;
      PendingChange change = plan_.change.value_or(PendingChange{.state = IndexState::kDeleteOnly});
      RETURN_IF_ERROR(plan_.change ? PrepareTarget(ddl, *next, change)
                                   : PrepareIndexes(ddl, *next->after, after, change));
      const auto first = change.state == IndexState::kDeleteOnly ? ChangeCheckpoint::Step::kStartWrites
                                                                 : ChangeCheckpoint::Step::kStopWrites;
      record_ = {.kind = std::string(kSchemaChangeJobs),
                 .description = std::string(statement_.parsed->text()),
                 .payload = wire::Encode(payload_),
                 .checkpoint = wire::Encode(ChangeCheckpoint{.step = first})};
      RETURN_IF_ERROR(jobs().Reserve(context_, record_));
      change.job = record_.id;
      after.change = std::move(change);
      return OkStatus();
    };
    RETURN_IF_ERROR(
        DdlTriggers(parts_.state, parts_.transaction, parts_.roles, parts_.catalog).RunStatement(statement_, [&] {
          return ddl.Change(context_, next->before->id(), TableLockMode::kShareUpdateExclusive, edit).status();
        }));
    return jobs().Create(context_, txn, record_);  // last, because its lease begins
  }

  StatusOr<bool> Plan(OnlineDdl& ddl) {
    if (const auto* const alter = std::get_if<ParsedAlterTable>(&node_)) {
      ASSIGN_OR_RETURN(altered_, ddl.PeekOwned(context_, {alter->table.schema, alter->table.name}));
      ASSIGN_OR_RETURN(const bool is_small, altered_ ? IsSmallTable(parts_, *altered_) : true);
      if (is_small || std::ranges::any_of(altered_->descriptor.indexes, &IndexDescriptor::is_exclusion) ||
          !altered_->descriptor.parents.empty() || !altered_->descriptor.children.empty())
        return false;
    }
    if (const auto* const drop = std::get_if<ParsedDropIndex>(&node_);
        drop && (drop->cascade || drop->indexes.size() > 1)) {
      return Status(Code::kUnimplemented, "0A000",
                    std::string("DROP INDEX CONCURRENTLY does not support ") +
                        (drop->cascade ? "CASCADE" : "dropping multiple objects"));
    }
    ASSIGN_OR_RETURN(trial_, TryChange(parts_, *statement_.parsed));
    for (const TableJob& job : trial_.result.jobs)
      RETURN_IF_ERROR(CheckMayStoreMore(parts_.state, OwnerOf(job.to->descriptor)));
    if (altered_) {
      ASSIGN_OR_RETURN(plan_, PlanAlter(parts_, node_, altered_, trial_));
      return plan_.change.has_value();
    }
    if (std::holds_alternative<ParsedDropIndex>(node_) && !trial_.changes.empty() &&
        trial_.changes[0].before->descriptor.is_partitioned()) {
      return Status(
          Code::kUnimplemented, "0A000",
          "cannot drop partitioned index \"" + std::get<ParsedDropIndex>(node_).indexes[0].name + "\" concurrently");
    }
    if (trial_.changes.size() == 1 && trial_.changes[0].before->descriptor.temporary) return false;
    if (std::holds_alternative<ParsedCreateIndex>(node_) && trial_.result.jobs.empty())
      trial_.changes.clear();  // IF NOT EXISTS
    // Writers cannot maintain indexes that are sorted by outdated collations.
    return std::ranges::all_of(trial_.changes,
                               [](const auto& change) { return CheckKeyCollations(change.before->descriptor).ok(); });
  }

  // The trial's IDs cannot be used: its rollback clears their keys in the background.
  Status PrepareTarget(OnlineDdl& ddl, const CatalogTxn::RelationChange& tried, PendingChange& change) const {
    TableDescriptor target = tried.after->descriptor;
    if (target.storage == tried.before->descriptor.storage) return OkStatus();
    ASSIGN_OR_RETURN(const DescriptorId storage, ddl.NewId(context_));
    target.storage = kv::InResidence(kv::ResidenceOf(target.storage), storage);
    for (ChildTable& partition : target.children) {  // of a regional table: they will adopt these storage IDs
      const auto made = std::ranges::find_if(
          trial_.changes, [&](const auto& other) { return other.after && other.after->id() == partition.id; });
      if (made == trial_.changes.end()) return InternalError("the trial has not created a partition of its table");
      ASSIGN_OR_RETURN(const DescriptorId id, ddl.NewId(context_));
      partition.id = kv::InResidence(kv::ResidenceOf(made->after->descriptor.storage), id);
    }
    change.target = wire::Encode(target);
    return CopyCentroids(context_, parts_.state.shared.services.database, *parts_.transaction.txn,
                         {*tried.before, *MakeTable(std::move(target), tried.after->schema_name)});
  }

  Status PrepareIndexes(OnlineDdl& ddl, const Table& tried, TableDescriptor& table, PendingChange& change) {
    std::vector<IndexDescriptor> added;
    if (std::holds_alternative<ParsedCreateIndex>(node_)) added.push_back(tried.descriptor.indexes.back());
    const auto* const reindex = std::get_if<ParsedReindex>(&node_);
    for (IndexDescriptor& index : table.indexes) {
      if (tried.FindIndex(index.id) == nullptr) index.state = change.state = IndexState::kWriteOnly;
      if (reindex == nullptr || (reindex->kind == ParsedReindex::Kind::kIndex && index.name != reindex->relation.name))
        continue;
      payload_.replaced.push_back(index.id);
      added.push_back(index);
    }
    for (IndexDescriptor& index : added) {
      ASSIGN_OR_RETURN(const DescriptorId id, ddl.NewId(context_));
      index.number = id.value();
      RETURN_IF_ERROR(ChooseCentroids(parts_, *MakeTable(table, tried.schema_name), table.storage, index));
      index.id = id;
      if (reindex != nullptr) index.name = "ccnew_" + ToString(index.id);
      index.state = IndexState::kDeleteOnly;
      index.constraint = IndexConstraint::kNone;
      index.marks = {};
      table.indexes.push_back(std::move(index));
    }
    return OkStatus();
  }

  Status RunJob() {
    constexpr Duration kUndoPatience = 1s;  // then the client gets its error, and the rest is undone in the background
    jobs::Job job(context_, jobs(), record_);
    ChangeJob change(parts_, job);
    const Status status = change.Run(kUndoPatience);
    if (!change.is_finished() && !job.is_lost() && !parts_.state.slot->stopping()) jobs().Launch(job.record());
    return status;
  }

  jobs::Registry& jobs() const { return *parts_.state.shared.services.jobs; }

  const OnlineParts& parts_;
  const runtime::Context context_;
  const CompiledStatement& statement_;
  const ParsedNode& node_;
  bool is_online_ = false;
  bool is_overtaken_ = false;  // the table has changed since the trial
  TablePtr altered_;
  ChangeTrial trial_;
  AlterPlan plan_;
  ChangePayload payload_;
  jobs::Record record_;
  std::vector<DescriptorId> done_;
};

}  // namespace

StatusOr<bool> RunOnline(const OnlineParts& parts, const CompiledStatement& statement, ResultSink& sink) {
  if (parts.state.shared.services.jobs == nullptr || !MayRunOnline(statement.parsed->node) ||
      parts.catalog.Get().online() == nullptr)
    return false;
  return OnlineStatement(parts, statement).Run(sink);
}

}  // namespace orrery::sql
