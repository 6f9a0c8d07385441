#include "sql/exec/index_filler.h"

#include <algorithm>
#include <utility>

#include "orrery/base/containment.h"
#include "orrery/kv/client/range_checks.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/scheduler.h"
#include "orrery/sql/binder/user_code.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/exec/detached_indexes.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/worker_guard.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/text_search.h"
#include "sql/exec/bulk_pages.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/dml/values_apart.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kSmallTableBytes = uint64_t{512} << 10;  // one task reads such a table
constexpr uint64_t kEntryBlockBytes = uint64_t{2} << 20;    // of entries that are written together
constexpr uint64_t kEntriesBytesMax = uint64_t{256} << 20;  // of entries that are sorted together
constexpr size_t kTasks = 2;
constexpr size_t kSpans = 16;  // that tasks take one by one: they hold unequal numbers of rows

// Keys that cut the span between `first` and `last` into about equal ones, as far as their bytes tell.
std::vector<std::string> KeysBetween(std::string_view first, std::string_view last, size_t parts) {
  constexpr size_t kBytes = 7;  // room for the product below
  const size_t common =
      size_t(std::mismatch(first.begin(), first.end(), last.begin(), last.end()).first - first.begin());
  const auto number = [&](std::string_view key) {
    uint64_t out = 0;
    for (size_t i = common; i < common + kBytes; ++i) out = out << 8 | (i < key.size() ? uint8_t(key[i]) : 0);
    return out;
  };
  const uint64_t low = number(first);
  const uint64_t step = (number(last) - low) / parts;
  std::vector<std::string> keys;
  for (size_t part = 1; part < parts && step > 0; ++part) {
    std::string& key = keys.emplace_back(first.substr(0, common));
    for (size_t i = kBytes; i > 0; --i) key.push_back(char((low + step * part) >> (8 * (i - 1))));
  }
  return keys;
}

const kv::ScanResponse& PageOf(const kv::Batch& batch) { return std::get<kv::ScanResponse>(batch.responses[0]); }

RowReader ReaderFor(const TableWriter& writer, const std::vector<uint32_t>& indexes) {
  std::vector<bool> wanted(writer.table().columns().size());
  for (const uint32_t index : indexes) writer.entries(index).NoteReads(wanted);
  return RowReader::Partial(writer.table(), wanted);
}

}  // namespace

bool IndexesNeedCatalog(const Table& table) {
  const bool stores_configurations = std::ranges::any_of(table.columns(), [](const ColumnDescriptor& column) {
    return std::ranges::any_of(TypesWithin(column.type), IsSearchObjectType);
  });
  const auto names_objects = [&](const std::string& sql) {
    return stores_configurations || sql.find(")::reg") != std::string::npos || !RoutinesNamedBy(sql).empty() ||
           !TypesNamedBy(sql).empty();
  };
  const auto is_composite = [](const Table::KeyPart& part) {
    return std::ranges::count(TypesWithin(PlainType(part.type)), oid::kRecord, RepresentedAs) > 0;
  };
  return std::ranges::any_of(table.indexes, [&](const Table::Index& index) {
    return names_objects(index.descriptor.predicate_sql) || std::ranges::any_of(index.parts, is_composite) ||
           std::ranges::any_of(index.descriptor.parts, names_objects, &IndexPart::expression_sql);
  });
}

bool IndexesNeedSession(const Table& table, const PhysicalRowRules& rules) {
  return IndexesNeedCatalog(table) || std::ranges::any_of(rules.indexes, IndexCallsUserCode);
}

IndexFiller::IndexFiller(const runtime::Context& context, const TableWriter& writer, std::vector<uint32_t> indexes,
                         ExecEnv& env)
    : context_(context),
      writer_(writer),
      table_(writer.table()),
      indexes_(std::move(indexes)),
      env_(env),
      reader_(ReaderFor(writer, indexes_)),
      bytes_max_(std::min(kEntriesBytesMax, env.memory.free_bytes() / 2)),
      rest_{{table_.key_prefix(), ordered::PrefixEnd(table_.key_prefix())}} {}

IndexFiller::Maker::Maker(const IndexFiller& f, const EvalContext& e)
    : filler(f), eval(e), expr{{.eval = eval}}, row(f.table_.columns().size()) {
  eval.cache = &cache;
  expr.centroids = CentroidSource(f.context_, f.env_.database, f.env_.workspace);
  for (const uint32_t index : filler.indexes_) runs.emplace_back(filler.table_.indexes[index].key_prefix);
}

Status IndexFiller::Maker::Add(const KvBlock& page) {
  for (auto at = page.Begin(); at.Next();) {
    RETURN_IF_ERROR(filler.reader_.Read(at.key(), at.value(), row));
    for (size_t i = 0; i < runs.size(); ++i) {
      const IndexEntries& entries = filler.writer_.entries(filler.indexes_[i]);
      if (entries.is_inverted()) {
        ASSIGN_OR_RETURN(const std::vector<std::string> keys, entries.KeysOf(expr, row, value));
        for (const std::string& one : keys) runs[i].Append(one, value);
        continue;
      }
      key.clear();
      ASSIGN_OR_RETURN(const IndexEntries::Form form, entries.AppendKey(expr, row, key));
      if (form == IndexEntries::Form::kNone) continue;
      value.clear();
      entries.AppendValue(row, value);
      runs[i].Append(key, value);
    }
  }
  return OkStatus();
}

uint64_t IndexFiller::Maker::bytes() const {
  uint64_t bytes = 0;
  for (const EntryRun& run : runs) bytes += run.bytes();
  return bytes;
}

Status IndexFiller::Run(Reads reads, const Output& output) {
  makers_.push_back(std::make_unique<Maker>(*this, env_.eval));
  if (reads == Reads::kBeside && !IndexesNeedSession(table_, writer_.rules())) RETURN_IF_ERROR(CutRest());
  while (true) {
    RETURN_IF_ERROR(ReadSome(reads, output));
    RETURN_IF_ERROR(WriteAll(output));
    runtime::MutexLock lock(mutex_);
    if (rest_.empty()) return OkStatus();
  }
}

// A table of a page is read at once. For a larger one its first and last keys say where to cut.
Status IndexFiller::CutRest() {
  kv::Span span;
  {
    runtime::MutexLock lock(mutex_);
    span = rest_[0];
  }
  kv::Batch ends;
  ends.Scan(span);
  ends.max_bytes = kSmallTableBytes;
  RETURN_IF_ERROR(env_.database.Read(context_, ends));
  const std::optional<kv::Span> more = PageOf(ends).resume;
  if (!more) return OkStatus();
  kv::Batch last;
  last.Scan(*more, kv::Direction::kReverse);
  last.max_keys = 1;
  RETURN_IF_ERROR(env_.database.Read(context_, last));
  auto row = PageOf(last).rows.Begin();
  if (!row.Next()) return OkStatus();
  std::vector<kv::Span> spans;
  for (const std::string& key : KeysBetween(more->start, row.key(), kSpans)) {
    spans.push_back({span.start, key});
    span.start = key;
  }
  spans.push_back(span);
  std::reverse(spans.begin(), spans.end());
  while (makers_.size() < kTasks) makers_.push_back(std::make_unique<Maker>(*this, env_.eval));
  for (const auto& maker : makers_) maker->eval.routines = nullptr;  // a call would be an error rather than a race
  runtime::MutexLock lock(mutex_);
  rest_ = std::move(spans);
  return OkStatus();
}

Status IndexFiller::ReadPage(Reads reads, const runtime::Context& context, const kv::Span& span,
                             kv::Batch& page) const {
  constexpr int kAttemptsMax = 8;  // a clock's uncertainty asks for a later look
  page.Scan(span);
  page.max_keys = kv::kCopiedPageRows;
  page.max_bytes = kBulkPageBytes;
  if (reads == Reads::kInTxn) return SendKv(context, env_, page, &table_);
  for (int attempt = 0;; ++attempt) {
    const auto run = [&](kv::Batch& read) { return env_.database.Read(context, read); };
    Status status = run(page);
    if (status.ok()) status = FetchValuesApart(table_, {run}, page);
    if (!IsRetryable(status) || attempt == kAttemptsMax) return ToSqlError(status, &table_);
  }
}

// Until nothing is left, or memory is full.
Status IndexFiller::ReadRows(Reads reads, const runtime::Context& context, Maker& maker, const Output& output) {
  while (true) {
    kv::Span span;
    {
      runtime::MutexLock lock(mutex_);
      if (rest_.empty() || charged_ >= bytes_max_) break;
      span = std::move(rest_.back());
      rest_.pop_back();
    }
    kv::Batch page;
    RETURN_IF_ERROR(ReadPage(reads, context, span, page));
    RETURN_IF_ERROR(context.Check());
    const uint64_t before = maker.bytes();
    RETURN_IF_ERROR(maker.Add(PageOf(page).rows));
    runtime::MutexLock lock(mutex_);
    if (PageOf(page).resume) rest_.push_back(*PageOf(page).resume);
    RETURN_IF_ERROR(env_.memory.Resize(charged_, charged_ + maker.bytes() - before));
    rows_ += PageOf(page).rows.count();
    output.read(rows_);
  }
  return Sort(maker);
}

Status IndexFiller::Sort(Maker& maker) const {
  for (EntryRun& run : maker.runs) {
    if (const auto again = run.Sort()) return Duplicate(*again);
  }
  return OkStatus();
}

Status IndexFiller::ReadSome(Reads reads, const Output& output) {
  if (makers_.size() == 1) return ReadRows(reads, context_, *makers_[0], output);
  runtime::TaskGroup tasks(context_, "index entries");
  for (const auto& maker : makers_) {
    tasks.Spawn({.name = "index entries"}, [this, reads, &maker = *maker, &output](const runtime::Context& context) {
      WorkerGuard guard(context);
      const Status status = ContainStatus([&] { return ReadRows(reads, context, maker, output); });
      runtime::MutexLock lock(mutex_);
      if (!status.ok()) rest_.clear();  // nobody needs the others
      return status;
    });
  }
  return tasks.Join();
}

Status IndexFiller::WriteAll(const Output& output) {
  for (size_t i = 0; i < indexes_.size(); ++i) {
    std::vector<EntryRun*> runs;
    uint64_t total = 0;
    for (const auto& maker : makers_) {
      runs.push_back(&maker->runs[i]);
      total += runs.back()->count();
    }
    while (true) {
      KvBlock block;
      if (const auto again = EntryRun::Merge(runs, kEntryBlockBytes, block)) return Duplicate(*again);
      if (block.empty()) break;
      RETURN_IF_ERROR(output.write(indexes_[i], std::move(block), total));
    }
    for (EntryRun* run : runs) run->Clear();
  }
  runtime::MutexLock lock(mutex_);
  return env_.memory.Resize(charged_, 0);
}

Status IndexFiller::Duplicate(const EntryRun::Found& entry) const {
  return DuplicateInIndex(table_, entry.key, entry.value, env_.eval.format);
}

}  // namespace orrery::sql
