// RestoredRows: rows on their way into storages that nobody can address yet, in blocks beside each other. Not
// thread-safe.
#pragma once

#include <optional>
#include <string_view>
#include <utility>

#include "orrery/kv/client/loader.h"
#include "orrery/kv/client/run_before.h"

namespace orrery::backup {

class RestoredRows {
 public:
  // Whether some of them may be there already, as they are: from a node that was lost after its last note of them.
  enum class Before : uint8_t { kNothing, kSome };
  // `limit`: nothing is committed from then on, as another node may have gone on. `database` outlives it.
  RestoredRows(const runtime::Context& context, kv::Database& database, Before before, kv::CommitLimit limit)
      : context_(context), database_(database), before_(before), limit_(std::move(limit)) {}

  Status Append(std::string_view key, std::string_view value);
  // All of them are there for good.
  Status Flush();

 private:
  Status Write();
  Status Commit(const runtime::Context& context, kv::Batch& batch) const;
  Status WriteBlock(const runtime::Context& context, KvBlock rows) const;

  const runtime::Context& context_;
  kv::Database& database_;
  const Before before_;
  const kv::CommitLimit limit_;
  kv::LoadedRows rows_;
  std::optional<kv::Loader> loader_;
};

}  // namespace orrery::backup
