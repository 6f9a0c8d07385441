// Storages that DROP TABLE, TRUNCATE or a rewrite has given up, and that can still be read AS OF SYSTEM TIME. A record
// of the cluster span for each says until when.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"

namespace orrery::sql {

inline constexpr std::string_view kKeptStorages = "kept/";  // docs/formats/keys.md
struct KeptStorage {
  kv::Span span;
  Timestamp since;  // nobody writes there any more
  int64_t until_wall_ns = 0;
  bool is_going = false;  // it is being erased: nobody begins to read it
  template <class V>
  void Visit(V& v) {
    v(1, span);
    v(2, since);
    v(3, until_wall_ns);
    v(4, is_going);
  }
};

struct TableDescriptor;
// The storage IDs that must not be erased on behalf of any other record: the table's own, and those of the copy that a
// schema change is filling. None if it is dropped. After a recovery, range 1 may contradict the catalog on this.
std::vector<DescriptorId> StoragesInUse(const TableDescriptor& table);
bool UsesStorage(const TableDescriptor& table, DescriptorId storage);

Status KeepStorage(const runtime::Context& context, kv::Database& database, DescriptorId storage, Duration history);
StatusOr<std::vector<KeptStorage>> ListKeptStorages(const runtime::Context& context, kv::Database& database);

// Keeps one from being erased while it is read. `database` outlives it.
class KeptStorageReader {
 public:
  // Null: it is gone. `at`: the moment that is read.
  static StatusOr<std::unique_ptr<KeptStorageReader>> Begin(const runtime::Context& context, kv::Database& database,
                                                            DescriptorId storage, Timestamp at);
  ~KeptStorageReader();
  KeptStorageReader(const KeptStorageReader&) = delete;
  KeptStorageReader& operator=(const KeptStorageReader&) = delete;

 private:
  KeptStorageReader(const runtime::Context& context, kv::Database& database, std::string owner)
      : context_(context), database_(database), owner_(std::move(owner)) {}

  const runtime::Context context_;
  kv::Database& database_;
  const std::string owner_;  // of a protection (kv/client/protection.h)
};

}  // namespace orrery::sql
