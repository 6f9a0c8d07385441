// What a backup covers, and whose rows are where in it: what the catalog says as of one moment.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/backup/service.h"
#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"

namespace orrery::backup {

// A relation with a storage of its own. Views have none.
struct StoredRelation {
  DescriptorId id;
  std::string database;
  std::string schema;
  std::string name;
  kv::Span storage;
  std::string row_prefix;  // of its rows: those of the primary index. Empty: it is no table, nobody counts its rows
  bool is_temporary = false;
  bool has_buckets = false;
  std::vector<DescriptorId> members;  // the sequences of its columns, and its partitions
  // What a RowCounter needs.
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, storage);
    v(3, row_prefix);
    v(4, is_temporary);
  }
};

// Every version of the span in the interval, page by page.
using TakePage = std::function<Status(const KvBlock& versions)>;
Status ExportAll(const runtime::Context& context, const kv::ResolvedInterval& source, kv::Span span,
                 const kv::ExportOptions& options, const TakePage& take);

// By storage. `at` lies in the past by more than clocks differ.
StatusOr<std::vector<StoredRelation>> ReadRelations(const runtime::Context& context, kv::Database& database,
                                                    Timestamp at);
// How often the cluster came out of a backup, plus one.
StatusOr<uint64_t> ReadTimeline(const runtime::Context& context, kv::Database& database);

// By key. The whole cluster, or what the named database or table has. NotFound (3D000, 42P01) if there is no such one.
StatusOr<std::vector<kv::Span>> ExtentOf(const std::vector<StoredRelation>& relations, const CreateOptions& options);

// What is left of them, by key.
std::vector<kv::Span> WithoutSpans(std::vector<kv::Span> spans, std::vector<kv::Span> taken);

}  // namespace orrery::backup
