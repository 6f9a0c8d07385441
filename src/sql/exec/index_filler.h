// IndexFiller: makes the entries of new indexes from all rows of a table, and gives them out by ascending key, as many
// together as memory holds. Rows that nobody changes are read by two tasks, each of which sorts what it has made.
// Not thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "orrery/runtime/sync.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/types/eval_cache.h"
#include "sql/exec/dml/table_writer.h"
#include "sql/exec/entry_run.h"

namespace orrery::sql {

class IndexFiller {
 public:
  // `indexes`: numbers in Table::indexes.
  IndexFiller(const runtime::Context& context, const TableWriter& writer, std::vector<uint32_t> indexes, ExecEnv& env);

  // Where rows are read: in the transaction; or outside of it, which is right if it has changed none of them.
  enum class Reads : uint8_t { kInTxn, kBeside };
  struct Output {
    std::function<void(uint64_t rows)> read;  // so many in all; from any task, one at a time
    // `total`: of the index, that were sorted together.
    std::function<Status(uint32_t index, KvBlock entries, uint64_t total)> write;
  };
  // 23505 for a key of a unique index that is there twice.
  Status Run(Reads reads, const Output& output);

 private:
  // One task's entries, by index.
  struct Maker {
    Maker(const IndexFiller& filler, const EvalContext& eval);
    Status Add(const KvBlock& page);
    uint64_t bytes() const;

    const IndexFiller& filler;
    EvalCache cache;
    EvalContext eval;
    ExprEnv expr;
    std::vector<EntryRun> runs;
    std::vector<Datum> row;
    std::string key;
    std::string value;
  };

  Status CutRest();
  Status ReadPage(Reads reads, const runtime::Context& context, const kv::Span& span, kv::Batch& page) const;
  Status ReadRows(Reads reads, const runtime::Context& context, Maker& maker, const Output& output);
  Status ReadSome(Reads reads, const Output& output);
  Status NoteRead(uint64_t rows, const Output& output);
  Status Sort(Maker& maker) const;
  Status WriteAll(const Output& output);
  Status Duplicate(const EntryRun::Found& entry) const;

  const runtime::Context& context_;
  const TableWriter& writer_;
  const Table& table_;
  const std::vector<uint32_t> indexes_;
  ExecEnv& env_;
  const RowReader reader_;
  const uint64_t bytes_max_;
  std::vector<std::unique_ptr<Maker>> makers_;

  runtime::Mutex mutex_{"index_filler"};
  std::vector<kv::Span> rest_ ABSL_GUARDED_BY(mutex_);  // not read yet, the next one last
  uint64_t rows_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t charged_ ABSL_GUARDED_BY(mutex_) = 0;  // to env_.memory, which only who holds the mutex uses
};

}  // namespace orrery::sql
