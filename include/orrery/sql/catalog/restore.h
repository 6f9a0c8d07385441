// Objects of a backup come back: their descriptors through an ordinary schema change, their rows beside it, as a load's
// are (docs/design/bulk_load.md). docs/design/backup.md, "Restore".
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/kv_block.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// What the system tables of the backed-up cluster say, as of the moment that is restored.
struct CatalogImage {
  KvBlock records;  // keys and values of catalog.md's tables 2, 3, 6, 7 and 8
};

// The name of a rehearsal's temporary database begins with this. Its restore adds no extension files to the cluster.
inline constexpr std::string_view kRehearsalPrefix = "orrery_rehearsal_";

struct RestoreResult;

struct RestoreCommand {
  const CatalogImage* image = nullptr;
  // Empty: all databases, roles and rights, under their ids, into a cluster where nobody has made anything yet.
  std::string database;
  // Without a table: what the database has comes back in a new one of this name. The first call, in a transaction of
  // its own, makes that with its schemas (`makes_database`), the second one what is in them.
  std::string to_database;
  bool makes_database = false;
  // Of one table, sequence or view:
  std::string schema;
  std::string table;
  std::string to_schema;  // where it goes; empty: as it was
  std::string to_name;    // likewise
  bool dry_run = false;   // looks at everything, and neither writes nor takes ids: `storages` have the old ones
  // The second call for one table, once its rows are there: foreign keys, rules, and defaults of other sequences.
  // Nobody else uses the relations that these name from then on, which no load should last for.
  const RestoreResult* made = nullptr;
  // Storages of this cluster, by those of the backup, that an earlier try has begun to fill: they are used again. They
  // are not cleared when the transaction fails, as whoever names them here looks after them.
  std::map<DescriptorId, DescriptorId> storages;
};

// Replaces the OIDs within one table's stored values with those of the copied objects. Keys do not change.
class RowTranslator {
 public:
  using Emit = std::function<Status(std::string_view key, std::string_view value)>;
  virtual ~RowTranslator() = default;
  // Takes the table's keys in ascending order, without the table's prefix. Chunks of a large value are emitted when the
  // key after them arrives. DataLoss for a malformed value.
  virtual Status Add(std::string_view key, std::string_view value, const Emit& emit) = 0;
  // Whether another translator could take over from here.
  virtual bool is_resumable() const = 0;
};

// Rows to load before the commit: those of `from`, whose keys begin with `from_prefix`, under `to_prefix`. Only those
// of indexes that the table has: a backup may have what dropped ones have left.
struct RestoredStorage {
  TablePtr table;        // as it is made
  std::string database;  // where
  DescriptorId from;     // its id in the backup
  DescriptorId from_storage;
  DescriptorId to_storage;
  std::string from_prefix;
  std::string to_prefix;
  std::shared_ptr<RowTranslator> translator = nullptr;  // null: the values stay as they are
};
struct RestoreResult {
  std::vector<RestoredStorage> storages;
  std::vector<std::string> notices;  // what could not come along: "index i: it was not finished"
  // Of one table and its partitions: with the parts that the second call adds.
  std::vector<TableDescriptor> complete;
};

// The payload of the error for a table that the image lacks.
struct AbsentRelation : ErrorPayload {
  explicit AbsentRelation(std::string key) : name_key(std::move(key)) {}
  std::string DebugString() const override { return "absent relation"; }
  std::string name_key;  // has a value exactly while a relation of that name exists
};

// Takes a database back that was made for a restore which has failed.
DdlCommand DropRestoredDatabase(const std::string& name);
// Create the schema that a restored table needs, and drop it, if it is empty, after the restore has failed.
DdlCommand CreateRestoredSchema(const std::string& name);
DdlCommand DropRestoredSchema(const std::string& name);

}  // namespace orrery::sql
