#include "kv/client/concurrent_blocks.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "kv/client/block_task.h"
#include "kv/client/cold_reads.h"
#include "kv/client/routing.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/runtime/probe.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {

namespace {

KvBlock TakeFirstPair(KvBlock& block) {
  KvBlock first;
  KvBlock rest;
  rest.Reserve(block.bytes());
  for (auto pair = block.Begin(); pair.Next();) (first.empty() ? first : rest).Append(pair.key(), pair.value());
  block = std::move(rest);
  return first;
}

}  // namespace

struct ConcurrentBlocks::Started : SentBlock {
  bool is_tentative() const { return batch.wait == WaitPolicy::kError; }
  // A block that ends with its own context is awaited in any case, because its response may concern the transaction.
  void Join(const runtime::Context& context) {
    const Status joined = task->Join(is_detached ? context : context.Detached());
    if (!joined.ok()) response = ErrorResponse(joined);
    request.requests.swap(batch.requests);
  }

  BatchRequest request;
  BatchResponse response;
  std::optional<BlockTask> task;  // uses the previous two until it is joined
  bool is_detached = false;
  Status status;  // once it has been joined
};

ConcurrentBlocks::ConcurrentBlocks(BlockOwner& owner, DistSender& sender, PlantedBug planted)
    : owner_(owner), sender_(sender), planted_(planted) {}

ConcurrentBlocks::~ConcurrentBlocks() { ORRERY_ASSERT(started_.empty(), "no block outlives its transaction"); }

// The number of blocks that were started after the last one whose span overlaps the request.
size_t ConcurrentBlocks::CountAfterOverlap(const Request& request) const {
  const KeySpan keys = KeySpanOf(request, {});
  const auto overlaps = [&](const auto& block) {
    return keys.is_point() ? block->span.Contains(keys.start)
                           : keys.start < block->span.end && block->span.start < keys.end;
  };
  return size_t(std::find_if(started_.rbegin(), started_.rend(), overlaps) - started_.rbegin());
}

bool ConcurrentBlocks::MayOvertake(const Batch& batch) const {
  const auto is_apart = [&](const Request& r) { return ReadsOnly(r) && CountAfterOverlap(r) == started_.size(); };
  return owner_.MayReadPastBlocks() && std::ranges::all_of(batch.requests, is_apart);
}

// How many blocks may still be in flight when this one is sent.
size_t ConcurrentBlocks::MayPrecede(const Request& block, const Options& options) const {
  if (options.keeps_lock_order && !std::ranges::all_of(started_, &Started::is_tentative)) return 0;
  const size_t apart = planted_ == PlantedBug::kMixesBlocks ? started_.size() : CountAfterOverlap(block);
  return std::min(apart, options.in_flight_max - 1);
}

Status ConcurrentBlocks::Start(const runtime::Context& context, KvBlock pairs, const Options& options) {
  ORRERY_ASSERT(options.in_flight_max > 0, "a pipeline holds a block");
  // The first write has the coordinator to itself, so it is kept short.
  if (!owner_.HasSentWrites() && pairs.count() >= Knob("client.divided_changes_min"))
    RETURN_IF_ERROR(Start(context, TakeFirstPair(pairs), options));
  auto block = std::make_unique<Started>();
  block->is_detached = options.outlives_context;
  Batch& batch = block->batch;
  batch.lock_timeout = options.lock_timeout;
  block->span = SpanOfBlock(pairs);
  if (options.inserts) batch.requests.emplace_back(InsertManyRequest{block->span, std::move(pairs)});
  else batch.requests.emplace_back(ChangeManyRequest{block->span, std::move(pairs)});
  RETURN_IF_ERROR(DrainTo(context, MayPrecede(batch.requests[0], options)));
  if (!owner_.HasSentWrites() || HasColdRequests(batch)) return failure_ = owner_.Run(context, batch);
  if (options.keeps_lock_order && options.in_flight_max > 1 && !has_withdrawn_) batch.wait = WaitPolicy::kError;
  ASSIGN_OR_RETURN(block->request.header, owner_.BeginBlock(batch));
  block->sequence = block->request.header.txn->meta.sequence;
  block->request.requests.swap(batch.requests);
  block->task.emplace(block->is_detached ? context.Detached() : context, [this, &own = *block](const auto& c) {
    own.response = sender_.Route(c, own.request, DistSender::Pieces::kMany);
    return OkStatus();
  });
  started_.push_back(std::move(block));
  return OkStatus();
}

// Leaves at most `count` blocks in flight, and none if one has to be sent again.
Status ConcurrentBlocks::DrainTo(const runtime::Context& context, size_t count) {
  std::vector<std::unique_ptr<Started>> doubtful;  // the first that has failed, and all later ones
  for (; started_.size() > (doubtful.empty() ? count : 0); started_.erase(started_.begin())) {
    Started& block = *started_.front();
    block.Join(context);
    block.status = owner_.EndBlock(block.batch, block.response);
    if (!block.status.ok() || !doubtful.empty()) doubtful.push_back(std::move(started_.front()));
  }
  const auto note = [&](Status status) {
    if (failure_.ok() && planted_ != PlantedBug::kLosesBlockErrors) failure_ = std::move(status);
  };
  if (doubtful.empty() || !doubtful.front()->is_tentative()) {
    for (const auto& block : doubtful) {
      if (!block->status.ok()) note(owner_.ResendBlock(context, *block, block->status));
    }
    return failure_;
  }
  ORRERY_PROBE(context.runtime(), "client: tentative blocks are withdrawn");
  has_withdrawn_ = true;
  std::vector<const SentBlock*> withdrawn;
  for (const auto& block : doubtful) withdrawn.push_back(block.get());
  note(owner_.VoidBlocks(context, withdrawn));
  for (const auto& block : doubtful) {
    block->batch.wait = WaitPolicy::kBlock;
    note(owner_.Run(context, block->batch));  // sends nothing after a failure
  }
  return failure_;
}

Status ConcurrentBlocks::Await(const runtime::Context& context) {
  IgnoreError(DrainTo(context, 0), "it returns failure_");
  return std::exchange(failure_, OkStatus());
}

void ConcurrentBlocks::AbandonAfter(uint32_t sequence) {
  while (!started_.empty() && started_.back()->sequence > sequence) started_.pop_back();
}

}  // namespace orrery::kv
