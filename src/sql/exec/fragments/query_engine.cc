#include "orrery/sql/exec/query_engine.h"

#include <utility>

#include "orrery/base/containment.h"
#include "sql/exec/fragments/engine_parts.h"
#include "sql/exec/fragments/fragment_wire.h"
#include "sql/exec/vectors/list_bounds.h"

namespace orrery::sql {

QueryEngine::Parts::Parts(const QueryEngineOptions& options)
    : columns(options.runtime.clock(), options.cache_bytes / 16 * 15 - ImageBytesMax(options.cache_bytes)),
      results(options.cache_bytes / 16, options.metrics),
      workers(options.workers),
      hash_seed(options.runtime.random().Fork("query engine")->Next()),
      files(options, columns, workers, hash_seed),
      file_reads(options.metrics.GetCounter("orrery_column_file_reads_total", "Chunks read from column files.")),
      chunk_hits(options.metrics.GetCounter("orrery_column_cache_hits_total", "Chunks read from the column cache.")),
      chunk_misses(options.metrics.GetCounter("orrery_column_cache_misses_total", "Chunks decoded from stored rows.")),
      rows_read(options.metrics.GetCounter("orrery_fragment_rows_total", "Rows that fragments read on this node.")),
      fragments_served(options.metrics.GetCounter("orrery_fragments_served_total", "Fragments run for other nodes.")),
      fragments_failed(
          options.metrics.GetCounter("orrery_fragments_failed_total", "Fragments that another node did not complete.")),
      buckets_run(
          options.metrics.GetCounter("orrery_shuffle_buckets_total", "Buckets of shuffles that this node ran.")),
      bucket_rows(options.metrics.GetCounter("orrery_shuffle_rows_total", "Rows that these buckets received.")),
      shuffles_declined(options.metrics.GetCounter("orrery_shuffles_abandoned_total",
                                                   "Shuffles that this gateway began and then did without.")),
      bytes_spilled(options.metrics.GetCounter("orrery_spilled_bytes_total", "Bytes written to temporary files.")) {
  options.metrics.AddCallbackGauge("orrery_column_cache_bytes", "Memory used by the column cache.",
                                   [this] { return double(columns.bytes()); });
}

QueryEngine::QueryEngine(QueryEngineOptions options)
    : options_(std::move(options)), parts_(std::make_unique<Parts>(options_)) {}
QueryEngine::~QueryEngine() = default;

void QueryEngine::MaintainColumnFiles(const runtime::Context& context) { parts_->files.Maintain(context); }

StatusOr<std::string> QueryEngine::ServeFragment(const runtime::Context& context, std::string_view request) {
  if (columnar::ColumnFile::HasMagic(request)) {
    RETURN_IF_ERROR(parts_->files.Adopt(context, request));
    return std::string();
  }
  if (columnar::ColumnSurvey::IsRequest(request)) return columnar::ColumnSurvey::Serve(context, *this, request);
  if (ListBounds::IsRequest(request)) return ListBounds::Serve(context, *this, request);
  ASSIGN_OR_RETURN(const columnar::FragmentRequest decoded, columnar::DecodeRequest(request, options_));
  const auto& [bucket, fragment, assignment] = decoded;
  if (bucket) {
    // An assertion in one query must not end the node that runs its bucket.
    StatusOr<columnar::BucketResult> result = columnar::BucketResult();
    RETURN_IF_ERROR(ContainStatus([&] {
      result = columnar::RunBucket(context, *this, *decoded.bucket);
      return OkStatus();
    }));
    return columnar::EncodeBucketResult(result);
  }
  MemoryAccount memory(MemoryPool::kUnlimited, &options_.memory);
  RETURN_IF_ERROR(memory.Charge(2 * assignment.bytes_max));
  for (const columnar::Step& step : fragment.steps)
    if (step.table) RETURN_IF_ERROR(memory.Charge(step.table->bytes()));
  parts_->fragments_served.Add();
  return columnar::EncodeOutcome(columnar::RunFragment(context, *this, fragment, assignment));
}

StatusOr<uint64_t> QueryEngine::RunCached(const runtime::Context& context, const ExecutablePlanPtr& plan, ExecEnv& env,
                                          RowSink& sink) {
  return parts_->results.Run(context, plan, env, sink);
}

void QueryEngine::CountSpilled(uint64_t bytes) { parts_->bytes_spilled.Add(bytes); }

}  // namespace orrery::sql
