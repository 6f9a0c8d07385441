#include "backup/restored_rows.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "backup/unfinished.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/loader.h"
#include "orrery/runtime/runtime.h"

namespace orrery::backup {
namespace {

constexpr size_t kRestoreBlockBytes = size_t{4} << 20;

class TargetTotals {
 public:
  explicit TargetTotals(const std::vector<RowTarget>& targets) : targets_(targets) {
    for (const RowTarget& target : targets) totals_.emplace_back(target.indexes);
  }
  StorageTotals& operator[](size_t target) { return totals_[target]; }

  // Returns the result of a piece, and starts again from zero.
  std::string Take() {
    FinishedPortion portion;
    for (size_t i = 0; i < totals_.size(); ++i) {
      for (const auto& [prefix, count, checksum] : totals_[i].indexes()) {
        if (count > 0)
          portion.sums.push_back(
              {.id = targets_[i].storage.value(), .name = prefix, .rows = count, .checksum = checksum});
      }
      totals_[i] = StorageTotals(targets_[i].indexes);
    }
    return wire::Encode(portion);
  }

 private:
  const std::vector<RowTarget>& targets_;
  std::vector<StorageTotals> totals_;
};

class PieceLoad {
 public:
  PieceLoad(const runtime::Context& context, const RestoreSpec& spec, jobs::SpanAttempt& attempt)
      : context_(context), spec_(spec), attempt_(attempt), totals_(spec.targets) {
    for (const Manifest& manifest : spec.chain)
      for (const DataObject& object : manifest.objects) unread_.emplace_back(object.span.end, object.bytes);
    std::ranges::sort(unread_, std::greater());
  }

  StatusOr<std::string> Run(Repository& repository) {
    for (const kv::Span& span : spec_.targets.empty() ? std::vector<kv::Span>() : attempt_.spans()) {
      const std::unique_ptr<ChainReader> reader = ChainReader::Create(repository, spec_.chain, span, spec_.to);
      while (true) {
        ASSIGN_OR_RETURN(const KvBlock block, reader->Next(context_));
        if (block.empty()) break;
        RETURN_IF_ERROR(Load(block));
      }
    }
    RETURN_IF_ERROR(Flush());
    RETURN_IF_ERROR(ReportUpTo(kv::kMaxKey));
    return totals_.Take();
  }

 private:
  MonoTime Now() const { return context_.runtime().clock().MonoNow(); }

  Status Load(const KvBlock& block) {
    const std::vector<RowTarget>& targets = spec_.targets;
    std::string key;
    const sql::RowTranslator::Emit write = [&](std::string_view in_table, std::string_view value) {
      if (targets[at_].translator) targets[at_].translated->Add(in_table, value);
      rows_.Append(key.assign(targets[at_].to_prefix).append(in_table), value);
      return rows_.bytes() < kRestoreBlockBytes ? OkStatus() : Write();
    };
    auto row = block.Begin();
    while (row.Next()) {
      while (at_ + 1 < targets.size() && row.key() >= targets[at_ + 1].from_prefix) ++at_;
      const RowTarget& target = targets[at_];
      if (!row.key().starts_with(target.from_prefix)) continue;  // of a table that is gone, or temporary
      if (kv::ColdAnchorOf(row.key()) == row.key()) continue;    // RestoreJob::CheckSource reports it
      const std::string_view in_table = row.key().substr(target.from_prefix.size());
      if (!totals_[at_].Add(in_table, row.value()) || spec_.dry_run) continue;
      RETURN_IF_ERROR(target.translator ? target.translator->Add(in_table, row.value(), write)
                                        : write(in_table, row.value()));
    }
    if (row.malformed()) return DataLossError("rows of the backup: malformed block");
    RETURN_IF_ERROR(ReportUpTo(row.key()));
    const bool is_resumable = !targets[at_].translator || targets[at_].translator->is_resumable();
    if (!is_resumable || Now() - checkpoint_at_ < Duration(spec_.checkpoint_ns)) return OkStatus();
    RETURN_IF_ERROR(Flush());
    checkpoint_at_ = Now();
    return attempt_.Checkpoint(context_, std::string(row.key()) + '\0', totals_.Take());
  }

  Status ReportUpTo(std::string_view key) {
    uint64_t bytes = 0;
    for (; !unread_.empty() && unread_.back().first <= key; unread_.pop_back()) bytes += unread_.back().second;
    return attempt_.Report(context_, {.bytes = bytes});
  }

  Status Write() {
    if (rows_.empty()) return OkStatus();
    if (!loader_) loader_.emplace(context_.Detached(), kv::Loader::kWriters, std::bind_front(&PieceLoad::Insert, this));
    ASSIGN_OR_RETURN(KvBlock full, rows_.Take());
    return loader_->Write(context_, std::move(full));
  }

  // An earlier attempt has written the same values.
  Status Insert(const runtime::Context& context, const KvBlock& rows) const {
    kv::Batch inserted;
    inserted.InsertMany(rows);
    const Status status = attempt_.Write(context, inserted);
    const bool may_exist = spec_.is_resumed || attempt_.is_repeated();
    if (!may_exist || kv::GetError<kv::ConditionFailedError>(status) == nullptr) return status;
    kv::Batch written;
    for (auto row = rows.Begin(); row.Next();) written.Put(row.key(), row.value());
    return attempt_.Write(context, written);
  }

  Status Flush() {
    RETURN_IF_ERROR(Write());
    if (!loader_) return OkStatus();
    const Status status = loader_->Finish(context_);
    loader_.reset();
    return status;
  }

  const runtime::Context& context_;
  const RestoreSpec& spec_;
  jobs::SpanAttempt& attempt_;
  TargetTotals totals_;                                   // since the last checkpoint
  std::vector<std::pair<std::string, uint64_t>> unread_;  // the ends and sizes of objects, the next one last
  size_t at_ = 0;                                         // the target of the last row
  MonoTime checkpoint_at_ = Now();
  kv::LoadedRows rows_;
  std::optional<kv::Loader> loader_;
};

}  // namespace

StatusOr<std::string> LoadRows(const runtime::Context& context, Repository& repository, const RestoreSpec& spec,
                               jobs::SpanAttempt& attempt) {
  return PieceLoad(context, spec, attempt).Run(repository);
}

StatusOr<std::string> CountRestoredRows(const runtime::Context& context, kv::Database& database,
                                        const RestoreSpec& spec, jobs::SpanAttempt& attempt) {
  TargetTotals totals(spec.targets);
  size_t at = 0;
  for (const kv::Span& span : attempt.spans()) {
    while (at < spec.targets.size() && !span.start.starts_with(spec.targets[at].to_prefix)) ++at;
    if (at == spec.targets.size()) return InvalidArgumentError("a span to be checked belongs to no restored table");
    for (std::optional<kv::Span> rest = span; rest;) {
      kv::Batch read;
      read.Scan(*rest);
      read.max_bytes = kRestoreBlockBytes;
      RETURN_IF_ERROR(database.Read(context, read));
      const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
      for (auto row = page.rows.Begin(); row.Next();) {
        if (!totals[at].Add(row.key().substr(spec.targets[at].to_prefix.size()), row.value()))
          return InternalError("restored rows belong to no table or index");
      }
      RETURN_IF_ERROR(attempt.Report(context, {.bytes = page.rows.bytes()}));
      rest = page.resume;
    }
  }
  return totals.Take();
}

}  // namespace orrery::backup
