// PFADD, PFCOUNT and PFMERGE.
#include <optional>
#include <string_view>

#include "cache/commands/command_functions.h"
#include "cache/values/collections.h"
#include "cache/values/hyper_log_log.h"

namespace orrery::cache {

namespace {

Status MergeAllKeys(Call& call, HyperLogLog& sketch) {
  for (const std::string_view key : call.words.subspan(1)) {
    ASSIGN_OR_RETURN(const auto encoded, ReadStringAt(call, key));
    if (encoded) RETURN_IF_ERROR(sketch.Merge(*encoded));
  }
  return OkStatus();
}

Changed StoreSketch(const HyperLogLog& sketch, std::optional<Entry>& entry) {
  if (!entry) entry.emplace();
  entry->value = sketch.Encode();
  return Changed::kYes;
}

}  // namespace

Status PfAdd(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  bool is_changed = false;
  RETURN_IF_ERROR(ChangeString(call, target, [&](std::optional<Entry>& entry) -> StatusOr<Changed> {
    HyperLogLog sketch;
    if (entry) RETURN_IF_ERROR(sketch.Merge(entry->value));
    is_changed = !entry;
    for (const std::string_view element : call.words.subspan(2)) is_changed |= sketch.Add(element);
    return is_changed ? StoreSketch(sketch, entry) : Changed::kNo;
  }));
  call.reply.Integer(is_changed ? 1 : 0);
  return OkStatus();
}

Status PfCount(Call& call) {
  ASSIGN_OR_RETURN(const Target first, FindString(call, call.word(1)));
  return ReadTogether(call, first, [&]() -> Status {
    HyperLogLog sketch;
    RETURN_IF_ERROR(MergeAllKeys(call, sketch));
    call.reply.Integer(sketch.Estimate());
    return OkStatus();
  });
}

Status PfMerge(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  RETURN_IF_ERROR(ChangeString(call, target, [&](std::optional<Entry>& entry) -> StatusOr<Changed> {
    HyperLogLog sketch;
    RETURN_IF_ERROR(MergeAllKeys(call, sketch));
    return StoreSketch(sketch, entry);
  }));
  call.reply.Ok();
  return OkStatus();
}

}  // namespace orrery::cache
