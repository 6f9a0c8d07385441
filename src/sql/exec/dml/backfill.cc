#include "orrery/sql/exec/backfill.h"

#include <algorithm>

#include "orrery/base/hash.h"
#include "orrery/kv/client/block_writer.h"
#include "orrery/kv/client/range_checks.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "orrery/sql/exec/table_jobs.h"
#include "sql/exec/dml/pending_pairs.h"
#include "sql/exec/operator.h"
#include "sql/exec/vectors/vector_keys.h"

namespace orrery::sql {
namespace {

class Backfill {
 public:
  Backfill(const runtime::Context& context, const BackfillEnv& env)
      : context_(context),
        env_(env),
        table_(*env.plan.root->As<PhysicalInsert>().table),
        changed_(table_.target ? *table_.target : table_),
        pending_(table_, env.plan.root->As<PhysicalInsert>().rules),
        reader_(RowReader::Full(table_)),
        expr_{{.eval = env.exec.eval}} {
    expr_.centroids = CentroidSource(context, env.exec.database, env.exec.workspace);
  }

  Status Fill(uint64_t rows_max, BackfillPosition& position) {
    const uint64_t rows_end = position.rows + rows_max;
    const uint64_t bytes_max = std::min(kSortedBytesMax, env_.exec.memory.free_bytes() / 2);
    kv::BlockWriter writer;
    std::vector<Pair> pairs;
    uint64_t charged = 0;
    do {
      pairs.clear();
      RETURN_IF_ERROR(ReadRows(position, rows_end - position.rows, pairs));
      for (const Pair& pair : pairs) writer.Add(pair.key, pair.value);
      RETURN_IF_ERROR(env_.exec.memory.Resize(charged, writer.bytes()));
    } while (!position.next_key.empty() && position.rows < rows_end && charged < bytes_max);
    // A row's own key precedes its other pairs, which can repeat only if that does or if they are unique.
    if (const auto twice = writer.FindRepeated())
      return DuplicateInIndex(changed_, twice->key, twice->earlier_value, expr_.eval.format);
    return Write(writer);
  }

  // Sums of hashes do not depend on the order, so both sides are read sequentially.
  Status Validate() {
    uint64_t difference = 0;
    bool has_volatile_chunks = false;
    RETURN_IF_ERROR(ForEachPage([&](const std::vector<Pair>& pairs) {
      for (const Pair& pair : pairs) difference += HashOf(pair.key, pair.value);
      has_volatile_chunks = has_volatile_chunks || std::ranges::any_of(pairs, &Pair::is_volatile_chunk);
      return OkStatus();
    }));
    for (const kv::Span& span : pending_.Spans()) {
      for (std::optional<kv::Span> rest = span; rest;) {
        ASSIGN_OR_RETURN(const kv::ScanResponse page, ReadPage(*rest, 0));
        for (auto pair = page.rows.Begin(); pair.Next();)
          if (!IsCentroidRow(changed_, pair.key())) difference -= HashOf(pair.key(), pair.value());
        rest = page.resume;
      }
    }
    if (difference == 0) return OkStatus();
    RETURN_IF_ERROR(ForEachPage([&](const std::vector<Pair>& pairs) { return FindLostKey(pairs); }));
    if (has_volatile_chunks) {  // the chunks cannot be computed again, so nothing shows that they match their rows
      return UnsupportedError("an online change that computes large values with a volatile function")
          .WithHint("Run the statement in a transaction block.");
    }
    // Rows that were converted to identical ones have left no other trace.
    if (table_.target && has_unique_)
      return {Code::kAlreadyExists, "23505", "could not create a unique index of table \"" + table_.name() + "\""};
    return {Code::kDataLoss, "XX002",
            "the new index or copy of table \"" + table_.name() + "\" does not match its rows"};
  }

 private:
  using Pair = PendingPairs::Pair;
  static constexpr uint64_t kSortedBytesMax = uint64_t{32} << 20;
  // A request holds a latch on its whole span, for which writers wait.
  static constexpr uint64_t kRequestBytes = uint64_t{256} << 10;
  static constexpr size_t kFirstRequestPairs = 128;
  // Stores ingest such a block, which takes half the time. That is slow if writers have put keys of its span into the
  // memtable, so it is sent only to a span that is still empty.
  static constexpr uint64_t kIngestedBytes = uint64_t{2} << 20;
  static constexpr size_t kIngestedPairs = 65'536;
  static constexpr Duration kLockPatience = 200ms;

  uint64_t HashOf(std::string_view key, std::string_view value) const {
    return Hash64(key) * (pending_.IsVolatile(key) ? 1 : Hash64(value) | 1);
  }

  Status Mismatch(const Pair& pair) const {
    return DuplicateInIndex(changed_, pair.key, pair.value, expr_.eval.format);
  }

  StatusOr<kv::ScanResponse> ReadPage(const kv::Span& span, uint64_t rows_max) const {
    kv::Batch read;
    read.Scan(span);
    read.max_bytes = kRequestBytes;
    read.max_keys = rows_max == 0 ? kv::kCopiedPageRows : rows_max;  // the validation has no limit
    RETURN_IF_ERROR(SendKv(context_, env_.exec, read, &table_));
    RETURN_IF_ERROR(env_.pace());
    return std::move(std::get<kv::ScanResponse>(read.responses[0]));
  }

  Status ReadRows(BackfillPosition& position, uint64_t rows_max, std::vector<Pair>& pairs) {
    const kv::Span rest{std::max(table_.key_prefix(), position.next_key), ordered::PrefixEnd(table_.key_prefix())};
    ASSIGN_OR_RETURN(const kv::ScanResponse page, ReadPage(rest, rows_max));
    std::vector<Datum> row(table_.columns().size());
    for (auto stored = page.rows.Begin(); stored.Next();) {
      RETURN_IF_ERROR(reader_.Read(stored.key(), stored.value(), row));
      if (const Status status = pending_.Append(expr_, row, pairs); !status.ok())
        return ErrorOfExistingRow(status, changed_, expr_.eval.format);
    }
    position = {page.resume ? page.resume->start : "", position.rows + page.rows.count(),
                position.bytes + page.rows.bytes()};
    return OkStatus();
  }

  Status ForEachPage(absl::FunctionRef<Status(const std::vector<Pair>&)> use) {
    BackfillPosition position;
    std::vector<Pair> pairs;
    do {
      pairs.clear();
      RETURN_IF_ERROR(ReadRows(position, 0, pairs));
      RETURN_IF_ERROR(use(pairs));
    } while (!position.next_key.empty());
    return OkStatus();
  }

  // A unique key that is missing, or is another row's, was wanted by two rows.
  Status FindLostKey(std::vector<Pair> pairs) {
    std::erase_if(pairs, [&](const Pair& pair) { return !pair.is_unique; });
    has_unique_ = has_unique_ || !pairs.empty();
    kv::Batch read;
    for (const Pair& pair : pairs) read.Get(pair.key);
    RETURN_IF_ERROR(SendKv(context_, env_.exec, read, &table_));
    for (size_t i = 0; i < pairs.size(); ++i) {
      const auto& stored = std::get<kv::GetResponse>(read.responses[i]).value;
      if (!stored || HashOf(pairs[i].key, *stored) != HashOf(pairs[i].key, pairs[i].value)) return Mismatch(pairs[i]);
    }
    return OkStatus();
  }

  StatusOr<bool> IsEmpty(kv::Span span) const {
    kv::Batch read;
    read.Scan(std::move(span));
    read.max_keys = 1;
    read.wait = kv::WaitPolicy::kError;
    const Status status = env_.exec.database.Read(context_, read);
    if (kv::GetError<kv::LockConflictError>(status) != nullptr || IsRetryable(status)) return false;
    RETURN_IF_ERROR(status);
    return std::get<kv::ScanResponse>(read.responses[0]).rows.empty();
  }

  // The block at `next`, which it advances. Any size is correct, because the leaseholder checks each key (T38).
  StatusOr<KvBlock> CutBlock(kv::BlockWriter& pairs, size_t& next, size_t count_max) {
    if (may_ingest_) {
      size_t end = next;
      KvBlock block = pairs.BlockAt(end, {kIngestedPairs, kIngestedBytes});
      ASSIGN_OR_RETURN(may_ingest_, IsEmpty(kv::SpanOfBlock(block)));
      if (may_ingest_) {
        next = end;
        return block;
      }
    }
    return pairs.BlockAt(next, {count_max, kRequestBytes});
  }

  // The range's other commits queue behind a block, so a block takes about as long to apply as a commit takes anyway.
  static size_t PairsMaxFor(Duration fastest_commit) {
    constexpr Duration kTimePerPair = 4us;
    return std::clamp<size_t>(size_t(fastest_commit / kTimePerPair), 512, 4096);
  }

  // Clients win every conflict. The block then shrinks, so that it gets through between their transactions.
  Status Write(kv::BlockWriter& pairs) {
    may_ingest_ = SeededLimit(env_.exec.workspace, SeededChoice::kWriteBlocks, kIngestedPairs) == kIngestedPairs;
    Duration fastest = Duration::max();
    for (size_t written = 0, count_max = kFirstRequestPairs; written < pairs.count();) {
      size_t next = written;
      ASSIGN_OR_RETURN(KvBlock block, CutBlock(pairs, next, count_max));
      const size_t count = block.count();
      kv::Batch write;
      write.lock_timeout = kLockPatience;
      write.requests.emplace_back(
          kv::BackfillRequest{kv::SpanOfBlock(block), std::move(block), env_.exec.txn->read_timestamp()});
      const auto txn = env_.exec.database.Begin({.name = "backfill", .priority = -1});
      const Timestamp limit = env_.commit_limit();
      if (limit <= txn->read_timestamp()) return UnavailableError("the job's lease has expired");
      txn->LimitCommit(limit);
      const MonoTime start = context_.runtime().clock().MonoNow();
      const Status status = txn->RunAndCommit(context_, write);
      if (status.ok()) fastest = std::min(fastest, context_.runtime().clock().MonoNow() - start);
      if (!IsRetryable(status) && kv::GetError<kv::LockConflictError>(status) == nullptr) RETURN_IF_ERROR(status);
      RETURN_IF_ERROR(txn->Rollback(context_));
      if (status.ok()) written = next;
      else may_ingest_ = false;
      if (!may_ingest_)
        count_max = status.ok() ? std::min(2 * count_max, PairsMaxFor(fastest)) : (std::min(count, count_max) + 1) / 2;
      RETURN_IF_ERROR(env_.pace());
    }
    return OkStatus();
  }

  const runtime::Context& context_;
  const BackfillEnv& env_;
  const Table& table_;
  const Table& changed_;
  const PendingPairs pending_;
  const RowReader reader_;
  ExprEnv expr_;
  bool has_unique_ = false;
  bool may_ingest_ = false;
};

}  // namespace

Status BackfillRows(const runtime::Context& context, const BackfillEnv& env, uint64_t rows_max,
                    BackfillPosition& position) {
  return Backfill(context, env).Fill(rows_max, position);
}

Status ValidatePendingChange(const runtime::Context& context, const BackfillEnv& env) {
  return Backfill(context, env).Validate();
}

}  // namespace orrery::sql
