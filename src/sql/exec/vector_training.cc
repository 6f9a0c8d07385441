#include "orrery/sql/exec/vector_training.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"
#include "orrery/base/hash.h"
#include "orrery/sql/catalog/centroid_reference.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/types/compare.h"
#include "sql/exec/dml/table_writer.h"
#include "sql/exec/operator.h"
#include "sql/exec/vectors/centroid_tree.h"
#include "sql/exec/vectors/vector_keys.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kTrainingPageBytes = uint64_t{1} << 20U;
constexpr size_t kSampledPerList = 20;
constexpr size_t kSampledPerListMin = 8;  // if memory is short

// A uniform sample in random order: the vectors whose positions have the lowest hashes. It grows with the number of
// lists. It depends only on the rows, so that equal tables get equal indexes.
struct VectorSample {
  VectorMetric metric;
  size_t wanted_lists = 0;
  uint64_t bytes_max = 0;
  uint64_t seen = 0;
  size_t dimensions = 0;  // of the first vector; the others are left out
  std::map<uint64_t, IndexedVector> vectors = {};

  uint64_t bytes_each() const { return dimensions * sizeof(float) + 3 * sizeof(IndexedVector); }
  size_t lists() const { return CentroidTree::CountFor(seen, dimensions, wanted_lists); }

  void Add(const Datum& vector) {
    if (seen++ == 0) dimensions = vector.as_bytes().size() / sizeof(float);
    if (vector.as_bytes().size() != dimensions * sizeof(float)) return;
    const uint64_t hash = Comparator().Hash(Datum::Int(int64_t(seen)), 0);
    if (vectors.size() >= std::clamp<uint64_t>(bytes_max / bytes_each(), 1, lists() * kSampledPerList)) {
      if (hash > vectors.rbegin()->first) return;
      vectors.erase(std::prev(vectors.end()));
    }
    vectors.try_emplace(hash, metric, vector);
  }
};

size_t DeclaredLists(const IndexDescriptor& index) {
  size_t lists = 0;
  for (const std::string& option : index.options)
    if (option.starts_with("lists=") && absl::SimpleAtoi(absl::StripPrefix(option, "lists="), &lists)) return lists;
  return 0;
}

StatusOr<VectorSample> SampleVectors(const runtime::Context& context, const PhysicalPlan& job, ExecEnv& env) {
  const Table& table = *job.root->As<PhysicalInsert>().table;
  const TableWriter writer(table, job.root->As<PhysicalInsert>().rules);
  const IndexEntries& entries = writer.entries(uint32_t(table.indexes.size() - 1));
  const IndexDescriptor& index = entries.index().descriptor;
  const RowReader reader = RowReader::Full(table);
  VectorSample sample{*MetricOf(index), DeclaredLists(index), env.memory.free_bytes() / 2};
  uint64_t charged = 0;
  ExprEnv expr{{.eval = env.eval}};
  std::vector<Datum> row(table.columns().size());
  for (std::optional rest = kv::Span{table.key_prefix(), ordered::PrefixEnd(table.key_prefix())}; rest;) {
    kv::Batch batch;
    batch.Scan(*rest);
    batch.max_bytes = kTrainingPageBytes;
    RETURN_IF_ERROR(context.Check());
    RETURN_IF_ERROR(SendKv(context, env, batch, &table));
    const auto& page = std::get<kv::ScanResponse>(batch.responses[0]);
    for (auto at = page.rows.Begin(); at.Next();) {
      RETURN_IF_ERROR(reader.Read(at.key(), at.value(), row));
      ASSIGN_OR_RETURN(const std::optional<Datum> vector, entries.InvertedValue(expr, row));
      if (vector && !vector->is_null()) sample.Add(VectorFor(index, *vector));
    }
    RETURN_IF_ERROR(env.memory.Resize(charged, sample.vectors.size() * sample.bytes_each()));
    rest = page.resume;
  }
  return sample;
}

// No snapshot may have the index without its centroids, so the transaction must commit after them.
Status CommitAfterCentroids(const runtime::Context& context, kv::Database& database, kv::Txn& txn,
                            const Table::Index& index) {
  if (txn.isolation() == kv::IsolationLevel::kReadCommitted) {
    txn.BeginStatement();
    return OkStatus();
  }
  // The other levels keep their snapshot, but a write has to follow the latest read of its key.
  kv::Batch batch;
  batch.Get(KeyOfCentroidRow(index, 0));
  RETURN_IF_ERROR(CentroidSource::ReadLatest(context, database, batch));
  batch.Clear();
  batch.Put(KeyOfCentroidRow(index, 0), "");
  return ToSqlError(txn.Run(context, batch));
}

Status StoreCentroids(const runtime::Context& context, kv::Database& database, kv::Txn& txn, const Table::Index& index,
                      std::string_view bytes) {
  constexpr size_t kRowBytes = size_t{32} << 10U;
  for (size_t start = 0; start < bytes.size(); start += kTrainingPageBytes) {
    RETURN_IF_ERROR(ToSqlError(database.RunTxn(context, "centroids", [&](kv::Txn& own) {
      kv::Batch batch;
      for (size_t at = start; at < std::min(bytes.size(), start + kTrainingPageBytes); at += kRowBytes)
        batch.Put(KeyOfCentroidRow(index, 1 + at / kRowBytes), bytes.substr(at, kRowBytes));
      return own.Run(context, batch);
    })));
  }
  return CommitAfterCentroids(context, database, txn, index);
}

}  // namespace

StatusOr<std::string> TrainVectorIndex(const runtime::Context& context, const PhysicalPlan& job, ExecEnv& env,
                                       const Table::Index& target, CentroidPlace place) {
  ASSIGN_OR_RETURN(VectorSample sample, SampleVectors(context, job, env));
  if (sample.seen < kTrainedVectorsMin) return std::string();
  const auto check_cancelled = [&] { return context.Check(); };
  std::vector<IndexedVector> vectors;
  for (auto& [hash, vector] : sample.vectors) vectors.push_back(std::move(vector));
  if (place == CentroidPlace::kDescriptor) {
    const size_t lists = VectorLists::CountFor(sample.seen, sample.dimensions, sample.wanted_lists);
    return VectorLists::Train(std::span(vectors).first(std::min(vectors.size(), lists * kSampledPerList)), lists,
                              sample.seen, check_cancelled);
  }
  std::vector<CentroidTree::Point> points(vectors.size());
  std::ranges::transform(vectors, points.begin(), &IndexedVector::values);
  const size_t lists = std::min(sample.lists(), points.size() / kSampledPerListMin);
  ASSIGN_OR_RETURN(const CentroidTree tree, CentroidTree::Train(points, lists, check_cancelled));
  RETURN_IF_ERROR(StoreCentroids(context, env.database, *env.txn, target, tree.bytes()));
  return CentroidReference{
      .vectors = sample.seen, .lists = tree.size(), .bytes = tree.bytes().size(), .checksum = Hash64(tree.bytes())}
      .Encode();
}

Status CopyCentroids(const runtime::Context& context, kv::Database& database, kv::Txn& txn, StorageChange change) {
  for (const Table::Index& to : change.to.indexes) {
    const Table::Index* const from = change.from.FindIndex(to.descriptor.id);
    if (from == nullptr || from->key_prefix == to.key_prefix || from->descriptor.centroids != to.descriptor.centroids)
      continue;
    CentroidSource source(context, database);
    const StatusOr<const CentroidTree*> tree = source.Find(*from);
    if (tree.status().sqlstate() == "XX002") continue;  // the new storage is sound without them
    RETURN_IF_ERROR(tree.status());
    if (*tree != nullptr) RETURN_IF_ERROR(StoreCentroids(context, database, txn, to, (*tree)->bytes()));
  }
  return OkStatus();
}

StatusOr<bool> HasOutgrownCentroids(const runtime::Context& context, kv::Database& database,
                                    const Table::Index& index) {
  constexpr uint64_t kGrowth = 3;
  CentroidSource source(context, database);
  ASSIGN_OR_RETURN(const CentroidTree* const tree, source.Find(index));
  const std::optional<CentroidReference> reference = CentroidReference::Of(index.descriptor);
  const uint64_t trained =
      reference && tree != nullptr ? reference->vectors : FlatListsOf(index.descriptor).trained_vectors();
  const uint64_t limit = kGrowth * std::max(kTrainedVectorsMin, trained);
  uint64_t count = 0;
  for (std::optional rest = kv::Span{SpanOfVectorList(index, 0).start, SpanOfVectorList(index, kListOfNulls).start};
       rest && count < limit;) {
    kv::Batch batch;
    batch.Scan(*rest);
    batch.max_bytes = kTrainingPageBytes;
    RETURN_IF_ERROR(database.Read(context, batch));
    count += std::get<kv::ScanResponse>(batch.responses[0]).rows.count();
    rest = std::get<kv::ScanResponse>(batch.responses[0]).resume;
  }
  return count >= limit;
}

}  // namespace orrery::sql
