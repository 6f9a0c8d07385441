// A cluster with the real catalog, over a database in memory whose exports are checked and may be disturbed.
#pragma once

#include <atomic>

#include "backup_fixture.h"
#include "orrery/backup/archive.h"
#include "orrery/kv/api/export.h"

namespace orrery::backup {

// As the database below it, but that exports are checked, and may be disturbed.
class WatchedDatabase final : public kv::Database {
 public:
  using Context = runtime::Context;
  explicit WatchedDatabase(std::unique_ptr<kv::Database> database) : database_(std::move(database)) {}

  std::unique_ptr<kv::Txn> Begin(const kv::TxnOptions& options) override { return database_->Begin(options); }
  Status Read(const Context& context, kv::Batch& batch, Timestamp* read_ts) override {
    return database_->Read(context, batch, read_ts);
  }
  Status RunTxn(const Context& context, std::string_view name, const std::function<Status(kv::Txn&)>& body) override {
    if (is_lost) return UnavailableError("nobody hears a node that is lost");
    return database_->RunTxn(context, name, body);
  }
  StatusOr<uint64_t> AllocateIds(const Context& context, std::string_view counter, uint64_t count) override {
    return database_->AllocateIds(context, counter, count);
  }
  Status Split(const Context& context, std::string_view key) override { return database_->Split(context, key); }
  Status ClearSpan(const Context& context, const kv::Span& span) override {
    return database_->ClearSpan(context, span);
  }
  Timestamp Now() override { return database_->Now(); }
  StatusOr<kv::ExportedPart> Export(const Context& context, const kv::Span& span,
                                    const kv::ExportOptions& options) override {
    EXPECT_LT(options.to.wall_ns, database_->Now().wall_ns - Duration(500ms).count()) << "later than clocks differ";
    if (!options.from.IsZero() && options.from < collected)
      return Status(Code::kFailedPrecondition, "deletions are missing");
    if (before_export) RETURN_IF_ERROR(before_export(span));
    ++exports;
    kv::ExportOptions small = options;
    small.bytes_max = 200;  // so that there are many pages
    ASSIGN_OR_RETURN(kv::ExportedPart part, database_->Export(context, span, small));
    if (part.versions.count() > exported_versions_max)
      return Status(Code::kResourceExhausted, "54000", "too many versions");
    return part;
  }
  StatusOr<std::vector<kv::RangeDescriptor>> ListRanges(const Context& context, const kv::Span& span) override {
    return database_->ListRanges(context, span);
  }

  Timestamp collected;   // the GC threshold
  bool is_lost = false;  // the node that uses it
  std::function<Status(const kv::Span&)> before_export;
  std::atomic<uint64_t> exports = 0;  // asked for
  uint64_t exported_versions_max = ~uint64_t{0};

  // As nodes say it of their ranges.
  std::vector<kv::Span> FindUnchanged(const Context& context, Timestamp from, Timestamp to) {
    std::vector<kv::Span> out;
    const auto ranges = database_->ListRanges(context, {std::string(kv::kMinKey), std::string(kv::kMaxKey)});
    for (const kv::RangeDescriptor& range : ranges.value()) {
      const kv::Span span{range.start, range.end};
      const auto part = database_->Export(context, span, {.from = from, .to = to});
      if (part.ok() && part->versions.empty()) out.push_back(span);
    }
    return out;
  }

 private:
  std::unique_ptr<kv::Database> database_;
};

class ClusterFixture : public BackupFixture {
 protected:
  void RunWithCatalog(const std::function<Status(const Context&)>& body) {
    Run([&](const Context& context) -> Status {
      database_ = std::make_unique<WatchedDatabase>(
          kv::MakeFakeDatabase([&context] { return context.runtime().clock().WallNowNs(); }));
      sink_ = observability::NewCallbackSink([&](auto, std::string_view line) { log_.append(line).append("\n"); });
      logger_ = std::make_unique<observability::Logger>(
          context.runtime().clock(), *sink_, observability::LogFormat::kText, observability::LogLevel::kInfo);
      catalog_ = sql::NewCatalog(context, *database_, {.node = NodeId(1)});
      RETURN_IF_ERROR(catalog_->Start(context));
      const Status status = body(context);
      catalog_->Stop();
      catalog_.reset();
      return status;
    });
  }
  ServiceDeps Deps(const Context& context) {
    ServiceDeps deps{context.runtime(), *database_, *catalog_, *logger_, "cluster", NodeId(1)};
    deps.planted = planted_;
    if (names_unchanged_) {
      deps.survey = [this](const Context& c, const kv::ResolveChangesRequest& request) {
        return std::vector{kv::ResolvedChanges{database_->FindUnchanged(c, request.from, request.to), {}}};
      };
    }
    return deps;
  }
  StatusOr<Manifest> Create(const Context& context, const CreateOptions& options) {
    return CreateBackup(context, Deps(context), options, nullptr);
  }

  template <class Command>
  Status RunDdl(const Context& context, const Command& command) {
    const auto changes = catalog_->BeginTxn();
    const auto txn = database_->Begin({});
    changes->SetTxn(txn.get());
    sql::DdlResult result;
    RETURN_IF_ERROR(changes->RunDdl(context, command, result));
    txn->LimitCommit(changes->CommitDeadline());
    RETURN_IF_ERROR(txn->Commit(context));
    changes->OnCommitted(context);
    return OkStatus();
  }
  Status MakeTable(const Context& context, const std::string& name) {
    sql::CreateTableCommand command;
    command.descriptor.name = name;
    command.descriptor.columns = {
        {.id = 1, .name = "a", .type = sql::oid::kInt4},
        {.id = 2, .name = "rowid", .type = sql::oid::kInt8, .not_null = true, .hidden = true}};
    command.descriptor.next_column_id = 3;
    command.descriptor.primary_key = {{.column_id = 2}};
    return RunDdl(context, command);
  }
  StatusOr<std::string> PrefixOf(const Context& context, std::string_view name) {
    const auto reader = catalog_->BeginTxn();
    ASSIGN_OR_RETURN(const sql::TableUse use, reader->FindTable(context, "", name));
    reader->OnRolledBack();
    if (!use.table) return NotFoundError(name);
    return use.table->key_prefix();
  }
  // An empty value: the row goes.
  Status Write(const Context& context, const std::string& table, const Rows& rows) {
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, table));
    const auto txn = database_->Begin({});
    kv::Batch batch;
    for (const auto& [key, value] : rows) {
      value.empty() ? batch.Delete(prefix + key) : batch.Put(prefix + key, value);
    }
    return txn->RunAndCommit(context, batch);
  }
  static void Sleep(const Context& context, Duration time) {
    (void)context.runtime().scheduler().SleepFor(context, time).ok();
  }
  // The next manifest under the prefix gets no answer, and is not stored. `held` receives it.
  void HoldManifest(const std::string& prefix, Rows& held) {
    objects_.LoseAnswer(prefix, [this, prefix, &held] {
      std::vector<std::string> names = objects_.Names();
      std::erase_if(names, [&](const std::string& name) { return !name.starts_with(prefix); });
      held[names.back()] = objects_.Read(names.back());
      objects_.Remove(names.back());
    });
  }
  // Until everything committed by now is archived.
  Status CatchUp(const Context& context) {
    const Timestamp now = database_->Now();
    for (int i = 0; i < 600; ++i) {
      ASSIGN_OR_RETURN(const ArchiveStatus status, ReadArchiveStatus(context, *database_));
      if (status.watermark >= now) return OkStatus();
      Sleep(context, 1s);
    }
    return DeadlineExceededError("the archive does not catch up");
  }
  StatusOr<Rows> RowsAt(const Context& context, const std::string& prefix, Timestamp at) {
    ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, {}));
    ASSIGN_OR_RETURN(const std::vector<Manifest> chain, repository->FindChain(context, at));
    return ReadAll(context, *repository, chain, at, {prefix, ordered::PrefixEnd(prefix)});
  }
  static std::map<std::string, uint64_t> CountsOf(const Manifest& manifest) {
    std::map<std::string, uint64_t> out;
    for (const TableTotals& table : manifest.tables)
      out[table.database + "." + table.schema + "." + table.name] = table.rows;
    return out;
  }
  // The totals are those of the rows that the chain gives.
  Status CheckTotals(const Context& context, const Manifest& manifest) {
    ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, {}));
    ASSIGN_OR_RETURN(const std::vector<Manifest> chain, repository->FindChain(context, manifest.to));
    EXPECT_EQ(chain.back().id, manifest.id);
    for (const TableTotals& table : manifest.tables) {
      ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, table.name));
      ASSIGN_OR_RETURN(const Rows rows,
                       ReadAll(context, *repository, chain, manifest.to, {prefix, ordered::PrefixEnd(prefix)}));
      uint64_t checksum = 0;
      for (const auto& [key, value] : rows) {
        std::string_view in_table = key;
        in_table.remove_prefix(kv::TablePrefix(DescriptorId(table.id)).size());
        checksum += RowChecksum(in_table, value);
      }
      EXPECT_EQ(table.rows, rows.size()) << table.name;
      EXPECT_EQ(table.checksum, checksum) << table.name;
    }
    return VerifyBackup(context, *repository, manifest.id, nullptr);
  }

  std::unique_ptr<WatchedDatabase> database_;
  std::unique_ptr<observability::LogSink> sink_;
  std::unique_ptr<observability::Logger> logger_;
  std::unique_ptr<sql::Catalog> catalog_;
  std::string log_;
  PlantedBug planted_ = PlantedBug::kNone;
  bool names_unchanged_ = true;
};

}  // namespace orrery::backup
