#include "orrery/sql/exec/vector_training.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/types/compare.h"
#include "sql/exec/dml/table_writer.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kTrainingPageBytes = uint64_t{1} << 20U;
constexpr size_t kSampledPerList = 40;

// A uniform sample in random order. It depends only on the rows, so that equal tables get equal indexes.
struct VectorSample {
  VectorMetric metric;
  uint64_t bytes_max;
  uint64_t seen = 0;
  std::vector<IndexedVector> vectors = {};

  void Add(const Datum& vector) {
    const size_t bytes = vector.as_bytes().size();
    ++seen;
    if (!vectors.empty() && vectors[0].values().size_bytes() != bytes) return;
    const uint64_t place = Comparator().Hash(Datum::Int(int64_t(seen)), 0) % seen;
    if (vectors.size() * (bytes + 2 * sizeof(IndexedVector)) <= bytes_max) {
      vectors.emplace_back(metric, vector);
      std::swap(vectors.back(), vectors[place % vectors.size()]);
    } else if (place < vectors.size()) {
      vectors[place] = IndexedVector(metric, vector);
    }
  }
};

size_t DeclaredLists(const IndexDescriptor& index) {
  size_t lists = 0;
  for (const std::string& option : index.options)
    if (option.starts_with("lists=") && absl::SimpleAtoi(absl::StripPrefix(option, "lists="), &lists)) return lists;
  return 0;
}

}  // namespace

kv::Span SpanOfVectorList(const Table::Index& index, uint16_t list) {
  std::string prefix = index.key_prefix;
  AppendKeyColumn(prefix, oid::kBytea, Datum::Bytes(KeyOfVectorList(list)));
  return {prefix, ordered::PrefixEnd(prefix)};
}

StatusOr<std::string> TrainVectorIndex(const runtime::Context& context, const PhysicalPlan& job, ExecEnv& env) {
  constexpr uint64_t kSampleBytesMax = uint64_t{64} << 20U;
  const Table& table = *job.root->As<PhysicalInsert>().table;
  const TableWriter writer(table, job.root->As<PhysicalInsert>().rules);
  const IndexEntries& entries = writer.entries(uint32_t(table.indexes.size() - 1));
  const IndexDescriptor& index = entries.index().descriptor;
  const RowReader reader = RowReader::Full(table);
  VectorSample sample{*MetricOf(index), std::min(kSampleBytesMax, env.memory.free_bytes() / 2)};
  RETURN_IF_ERROR(env.memory.Charge(sample.bytes_max));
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
    rest = page.resume;
  }
  if (sample.seen < kTrainedVectorsMin) return std::string();
  const size_t lists = VectorLists::CountFor(sample.seen, sample.vectors[0].values().size(), DeclaredLists(index));
  return VectorLists::Train(std::span(sample.vectors).first(std::min(sample.vectors.size(), lists * kSampledPerList)),
                            lists, sample.seen, [&] { return context.Check(); });
}

StatusOr<bool> HasOutgrownCentroids(const runtime::Context& context, kv::Database& database,
                                    const Table::Index& index) {
  constexpr uint64_t kGrowth = 3;
  const uint64_t limit =
      kGrowth * std::max(kTrainedVectorsMin, VectorLists(index.descriptor.centroids).trained_vectors());
  uint64_t count = 0;
  for (std::optional rest = kv::Span{index.key_prefix, SpanOfVectorList(index, kListOfNulls).start};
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
