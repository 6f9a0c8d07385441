#include "orrery/sql/exec/table_jobs.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/loader.h"
#include "orrery/kv/client/range_checks.h"
#include "orrery/sql/catalog/regional_tables.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/loaded_blocks.h"
#include "sql/exec/bulk_pages.h"
#include "sql/exec/dml/table_writer.h"
#include "sql/exec/index_filler.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kBlockBytes = uint64_t{4} << 20;  // of keys that are written together

// The work of one job: pages of rows come from the transaction, sorted blocks go where the caller wants them.
class JobRun {
 public:
  JobRun(const runtime::Context& context, const TableJob& job, const PhysicalPlanPtr& plan, ExecEnv& env,
         JobWrites writes, const JobObserver& observer, const RegionRouter* regions)
      : context_(context), job_(job), plan_(plan), env_(env), writes_(writes), observer_(observer), regions_(regions) {}

  Status Run() {
    const TableDescriptor& to = job_.to->descriptor;
    std::vector<uint32_t> indexes;  // all of another storage
    const bool rewrites = job_.from->descriptor.storage != to.storage;
    for (uint32_t i = 1; i < job_.to->indexes.size(); ++i) {
      const DescriptorId id = job_.to->indexes[i].descriptor.id;
      const bool is_new = std::find(job_.indexes.begin(), job_.indexes.end(), id) != job_.indexes.end();
      if (rewrites || is_new) indexes.push_back(i);
    }
    if (rewrites) RETURN_IF_ERROR(WriteRows());
    return indexes.empty() ? OkStatus() : FillIndexes(indexes);
  }

 private:
  Status ReadPages(const Table& table, const std::function<Status(const KvBlock&)>& use);
  Status WriteRows();
  Status FillIndexes(const std::vector<uint32_t>& indexes);
  Status Write(KvBlock block);
  Status Finish();
  void Tell(const JobProgress& progress) const {
    if (observer_) observer_(progress);
  }
  // SQL's error for one of a write, or of a row that the changed table does not take.
  Status Convert(const Status& status) const;

  const runtime::Context& context_;
  const TableJob& job_;
  const PhysicalPlanPtr& plan_;
  ExecEnv& env_;
  const JobWrites writes_;
  const JobObserver& observer_;
  const RegionRouter* const regions_;
  DescriptorId index_;  // the first that is made
  std::optional<kv::Loader> loader_;
};

Status JobRun::Convert(const Status& status) const { return ErrorOfExistingRow(status, *job_.to, env_.eval.format); }

Status JobRun::ReadPages(const Table& table, const std::function<Status(const KvBlock&)>& use) {
  std::optional<kv::Span> rest = kv::Span{table.key_prefix(), ordered::PrefixEnd(table.key_prefix())};
  uint64_t rows = 0;
  while (rest) {
    kv::Batch read;
    read.Scan(*rest);
    read.max_keys = kv::kCopiedPageRows;
    read.max_bytes = kBulkPageBytes;
    RETURN_IF_ERROR(SendKv(context_, env_, read, &table));
    const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
    RETURN_IF_ERROR(use(page.rows));
    rows += page.rows.count();
    Tell({.index = index_, .rows_done = rows});
    rest = page.resume;
  }
  return OkStatus();
}

// The plan's INSERT makes new rows of old ones, a page at a time.
Status JobRun::WriteRows() {
  class NoRows final : public RowSink {
   public:
    Status Row(std::span<const Datum>) override { return OkStatus(); }
    Status CopyOut(std::string_view) override { return OkStatus(); }
  } nothing;
  const ExecutablePlanPtr executable = CompilePlan(plan_);
  const RowReader reader = RowReader::Full(*job_.from);
  kv::LoadedRows rows;
  const auto write = [&]() -> Status {
    auto block = rows.Take();
    RETURN_IF_ERROR(Convert(block.status()));
    for (KvBlock& piece : CutByIndex(*job_.to, std::move(*block))) RETURN_IF_ERROR(Write(std::move(piece)));
    return OkStatus();
  };
  RETURN_IF_ERROR(ReadPages(*job_.from, [&](const KvBlock& page) -> Status {
    auto cursor = page.Begin();
    env_.external = [&](std::span<Datum> row) -> StatusOr<bool> {
      while (cursor.Next()) {
        RETURN_IF_ERROR(reader.Read(cursor.key(), cursor.value(), row));
        if (regions_ == nullptr) return true;
        ASSIGN_OR_RETURN(const DescriptorId partition, regions_->Route(row));
        if (partition == job_.to->id()) return true;
      }
      return false;
    };
    env_.loaded_rows = &rows;
    env_.loaded_keys = LoadedKeys::kOfRows;
    Execution execution(executable, env_);
    const Status status = execution.Run(context_, 0, nothing);
    env_.external = nullptr;
    env_.loaded_rows = nullptr;
    if (!status.ok()) return Convert(status);
    return rows.bytes() >= kBlockBytes ? write() : OkStatus();
  }));
  if (!rows.empty()) RETURN_IF_ERROR(write());
  return Finish();
}

Status JobRun::FillIndexes(const std::vector<uint32_t>& indexes) {
  const Table& table = *job_.to;
  const TableWriter writer(table, plan_->root->As<PhysicalInsert>().rules);
  index_ = table.indexes[indexes[0]].descriptor.id;
  IndexFiller filler(context_, writer, indexes, env_);
  uint64_t rows_done = 0;  // of `index_`
  const auto write = [&](uint32_t index, KvBlock entries, uint64_t total) -> Status {
    const DescriptorId id = table.indexes[index].descriptor.id;
    rows_done = (id == std::exchange(index_, id) ? rows_done : 0) + entries.count();
    RETURN_IF_ERROR(Write(std::move(entries)));
    Tell({.index = id, .writes = true, .rows_total = total, .rows_done = rows_done});
    return OkStatus();
  };
  const auto reads = writes_ == JobWrites::kAllBeside ? IndexFiller::Reads::kBeside : IndexFiller::Reads::kInTxn;
  RETURN_IF_ERROR(
      filler.Run(reads, {.read = [&](uint64_t rows) { Tell({.index = index_, .rows_done = rows}); }, .write = write}));
  return Finish();
}

Status JobRun::Write(KvBlock block) {
  RETURN_IF_ERROR(context_.Check());
  if (writes_ == JobWrites::kInTxn) {
    kv::Batch batch;
    batch.InsertMany(std::move(block));
    return Convert(env_.txn->Run(context_, batch));
  }
  if (!loader_) {
    loader_.emplace(context_, kv::Loader::kWriters, [&db = env_.database](const runtime::Context& c, KvBlock rows) {
      return kv::LoadAlone(c, db, "table job", std::move(rows));
    });
  }
  return Convert(loader_->Write(context_, std::move(block)));
}

// What was written beside the transaction is seen by its next statement.
Status JobRun::Finish() {
  if (!loader_) return OkStatus();
  const Status status = loader_->Finish(context_);
  loader_.reset();
  RETURN_IF_ERROR(Convert(status));
  env_.txn->BeginStatement();
  return OkStatus();
}

}  // namespace

Status RunTableJob(const runtime::Context& context, const TableJob& job, const PhysicalPlanPtr& plan, ExecEnv& env,
                   JobWrites writes, const JobObserver& observer, const RegionRouter* regions) {
  if (plan->root->kind != PhysicalKind::kInsert) return InternalError("a table job's plan is an INSERT");
  return JobRun(context, job, plan, env, writes, observer, regions).Run();
}

Status ErrorOfExistingRow(const Status& status, const Table& to, const FormatContext& format) {
  if (const auto* failed = kv::GetError<kv::ConditionFailedError>(status)) {
    return DuplicateInIndex(to, failed->key, failed->actual.value_or(""), format);
  }
  const bool is_null = status.sqlstate() == "23502";
  const bool is_of_check = status.sqlstate() == "23514" && !status.fields().constraint.empty();
  if (!is_null && !is_of_check) return ToSqlError(status, &to);
  ErrorFields fields = status.fields();
  fields.detail.clear();
  const std::string message =
      is_null
          ? "column \"" + fields.column + "\" of relation \"" + to.name() + "\" contains null values"
          : "check constraint \"" + fields.constraint + "\" of relation \"" + to.name() + "\" is violated by some row";
  return Status(status.code(), status.sqlstate(), message).WithFields(std::move(fields));
}

}  // namespace orrery::sql
