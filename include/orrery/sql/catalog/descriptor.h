// TableDescriptor: what the catalog stores of a table (docs/formats/catalog.md), and Table, the same made
// ready for planning and execution. Both are immutable once published and shared between threads.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/base/timestamp.h"
#include "orrery/sql/catalog/partition_descriptor.h"
#include "orrery/sql/catalog/privileges.h"
#include "orrery/sql/catalog/rule_descriptor.h"
#include "orrery/sql/catalog/schema_objects.h"
#include "orrery/sql/catalog/statistics_object.h"
#include "orrery/sql/catalog/trigger_descriptor.h"
#include "orrery/sql/parser/on_commit.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/type.h"

namespace orrery::sql {

enum class Generated : uint8_t {
  kNever = 0,
  kStored = 1,             // GENERATED ALWAYS AS (default_sql) STORED: over the other columns
  kIdentityAlways = 2,     // default_sql asks the column's sequence
  kIdentityByDefault = 3,
};

struct ColumnDescriptor {
  uint32_t id = 0;        // >= 1, never re-used in its table; also pg_attribute.attnum
  std::string name;
  uint32_t type = 0;      // Oid
  int32_t typmod = -1;
  bool not_null = false;
  bool hidden = false;    // not in SELECT *, not named by clients: the row id
  std::optional<std::string> default_sql;
  // Bytes of the value (a one-column tuple) that rows written before ADD COLUMN have; absent: NULL.
  std::optional<std::string> missing;
  Generated generated = Generated::kNever;
  std::vector<DescriptorId> sequences;  // OWNED BY this column: they go with it
  std::optional<Grants> grants;         // from cluster version 5 on
  uint32_t collation = 0;               // pg_collation.oid; 0: the database's. From cluster version 6 on
  std::optional<ColumnTuning> tuning;   // absent: nobody has changed any of it
  bool only_inherited = false;          // it is dropped with the parents' column. From cluster version 19 on
  bool inherits_identity = false;       // a partition uses its parent's sequence. From cluster version 26 on
  Type full_type() const { return {type, typmod, collation}; }
  bool is_identity() const {
    return generated == Generated::kIdentityAlways || generated == Generated::kIdentityByDefault;
  }
  template <class V> void Visit(V& v) {
    // One more than the modifier, so that its default is the wire's zero: timestamp(0) has the modifier 0.
    int32_t shifted = typmod + 1;
    v(1, id); v(2, name); v(3, type); v(4, shifted); v(5, not_null); v(6, hidden); v(7, default_sql);
    v(8, missing); v(9, generated); v(10, sequences); v(11, grants); v(12, collation);
    v(13, tuning);
    v(14, only_inherited);
    v(15, inherits_identity);
    if (shifted != typmod + 1) typmod = shifted - 1;
  }
};

struct KeyColumn {
  uint32_t column_id = 0;
  ordered::Direction direction = ordered::Direction::kAscending;
  template <class V> void Visit(V& v) { v(1, column_id); v(2, direction); }
};

struct CheckDescriptor {
  std::string name;
  std::string sql;  // the expression, over the table's columns
  bool not_valid = false;  // rows from before it are not checked yet
  std::string comment;     // from cluster version 6 on
  bool only_inherited = false;  // as of a column
  bool no_inherit = false;
  template <class V> void Visit(V& v) {
    v(1, name); v(2, sql); v(3, not_valid); v(4, comment); v(5, only_inherited); v(6, no_inherit);
  }
};

enum class DescriptorState : uint8_t { kPublic = 0, kDropped = 1 };

// Invariants: column names are unique; the key columns exist and are NOT NULL; `storage` is never re-used.
struct TableDescriptor {
  DescriptorId id;           // also pg_class.oid
  DescriptorId schema;
  std::string name;
  uint64_t version = 1;      // +1 with every change
  DescriptorState state = DescriptorState::kPublic;
  std::vector<ColumnDescriptor> columns;
  uint32_t next_column_id = 1;
  std::string primary_key_name;        // empty: no PRIMARY KEY, the hidden row id is the key
  std::vector<KeyColumn> primary_key;  // in key order, never empty
  uint64_t primary_index = 1;          // index id in keys
  DescriptorId storage;                // table id in keys: changes with TRUNCATE and a new primary key
  std::vector<CheckDescriptor> checks;
  std::vector<std::string> options;    // "fillfactor=90": kept, without effect
  // Some rows were written beside the transaction that made the storage, at timestamps before its commit: an
  // older snapshot would see a part of them, and must not read this storage at all. Zero: none were.
  Timestamp rows_since;
  // These only from cluster version 4 on: an older node would skip them and write rows without entries.
  std::vector<IndexDescriptor> indexes;  // beside the primary key's, which is in the fields above
  uint64_t next_index = 2;               // IndexDescriptor::number
  std::vector<ForeignKeyDescriptor> foreign_keys;
  std::vector<ReferenceDescriptor> referenced_by;
  RelationKind kind = RelationKind::kTable;
  SequenceDescriptor sequence;           // of RelationKind::kSequence
  // These only from cluster version 5 on: an older node would let everybody in.
  RoleId owner = 0;                      // 0: the first role
  std::optional<Grants> grants;
  bool row_security = false;
  bool force_row_security = false;
  std::vector<PolicyDescriptor> policies;
  // These only from cluster version 6 on.
  ViewDescriptor view;                   // of RelationKind::kView and kMaterializedView
  bool temporary = false;                // goes with its session
  OnCommit on_commit = OnCommit::kPreserveRows;  // of a temporary one
  uint32_t collation = 0;                // of its database; 0: bytes
  std::vector<KeyCollation> key_collations;  // all that keys of its indexes are sorted by
  // These only from cluster version 10 on.
  ReplicaIdentity replica_identity = ReplicaIdentity::kDefault;
  IndexMarks primary_key_marks;
  uint32_t primary_key_buckets = 0;  // buckets.h; only from cluster version 17 on
  std::vector<std::string> primary_key_options;  // of ALTER INDEX: only shown. From cluster version 26 on
  // These only from cluster version 14 on.
  std::vector<TriggerDescriptor> triggers;  // by name
  bool ignores_foreign_keys = false;        // DISABLE TRIGGER ALL
  std::vector<StatisticsObject> statistics;
  // These only from cluster version 18 on.
  std::optional<PendingChange> change;
  bool values_apart = false;  // large values have keys of their own; fixed for the life of a storage ID
  bool small_values_apart = false;  // for tests: values over two bytes count as large; likewise fixed
  // These only from cluster version 19 on.
  PartitionStrategy strategy = PartitionStrategy::kNone;  // a partitioned table stores no rows
  std::vector<IndexPart> partition_key;
  std::vector<ChildTable> children;  // partitions are in the order of their bounds
  std::vector<DescriptorId> parents;
  bool is_partition = false;
  bool unlogged = false;                       // only shown
  std::vector<uint32_t> primary_key_included;  // likewise: the primary key has all columns
  // By these counts, logical replication tells what one transaction has done to the storage.
  uint64_t storage_changes = 0;
  uint64_t truncations = 0;
  uint32_t of_type = 0;  // of a typed table. Only from cluster version 22 on
  std::vector<RuleDescriptor> rules;  // by name. Only from cluster version 24 on
  std::vector<ColumnDescriptor> system_columns;  // those with grants. Only from cluster version 26 on
  bool is_partitioned() const { return strategy != PartitionStrategy::kNone; }
  template <class V> void Visit(V& v) {
    v(1, id); v(2, schema); v(3, name); v(4, version); v(5, state); v(6, columns); v(7, next_column_id);
    v(8, primary_key_name); v(9, primary_key); v(10, primary_index); v(11, storage); v(12, checks);
    v(13, options); v(14, rows_since); v(15, indexes); v(16, next_index); v(17, foreign_keys); v(18, referenced_by);
    v(19, kind); v(20, sequence); v(21, owner); v(22, grants); v(23, row_security); v(24, force_row_security);
    v(25, policies); v(26, view); v(27, temporary); v(28, on_commit); v(29, collation); v(30, key_collations);
    v(31, replica_identity); v(32, primary_key_marks.clustered); v(33, primary_key_marks.replica_identity);
    v(37, primary_key_buckets);
    v(34, triggers);
    v(35, ignores_foreign_keys);
    v(36, statistics);
    v(40, change);
    v(41, values_apart);
    v(42, small_values_apart);
    v(50, strategy); v(51, partition_key); v(52, children); v(53, parents); v(54, is_partition); v(55, unlogged);
    v(56, primary_key_included); v(57, primary_key_marks.parent); v(58, primary_key_marks.incomplete);
    v(59, storage_changes);
    v(60, truncations);
    v(61, of_type);
    v(62, rules);
    v(63, system_columns);
    v(70, primary_key_options);
  }
};

// Rows of a virtual table are computed by the catalog: see virtual_table.h.
class VirtualTable;
struct TableFamily;  // table_family.h

// A table as the planner and executor use it. "Ordinal" is the index of a column in descriptor.columns,
// and the slot of that column in a full row.
struct Table {
  struct KeyPart {
    static constexpr uint32_t kExpression = UINT32_MAX;
    uint32_t ordinal = 0;  // kExpression: no column but IndexPart::expression_sql
    uint32_t type = 0;  // a collated one (collation.h) where strings are not sorted by their bytes
    ordered::Direction direction = ordered::Direction::kAscending;
    bool nulls_moved = false;
    uint16_t buckets = 0;  // of the first part of a hash-sharded index (buckets.h)
  };
  struct Index {
    IndexDescriptor descriptor;
    std::string key_prefix;        // table id and index number, encoded: every key of the index begins so
    std::vector<KeyPart> parts;    // as in the descriptor, except that an inverted index has one
    bool is_plain() const;         // all parts are columns, and all rows are in it
    int PositionOf(uint32_t ordinal) const;  // of a column among the parts, −1 if there is none
  };

  TableDescriptor descriptor;
  std::string schema_name;
  // [0] is the primary key's, under which the rows are; the others follow in the order of the descriptor.
  std::vector<Index> indexes;
  std::vector<TupleColumn> value_columns;   // columns outside the key, by ascending id
  std::vector<uint32_t> value_ordinals;     // their ordinals, at the same positions
  std::shared_ptr<const VirtualTable> virtual_table;  // null: an ordinary table. A sequence has one, for its row
  std::shared_ptr<const Table> target;                // PendingChange::target; usually null
  std::shared_ptr<const TableFamily> family;          // null unless it stands for its descendants too

  DescriptorId id() const { return descriptor.id; }
  const std::string& name() const { return descriptor.name; }
  const std::vector<ColumnDescriptor>& columns() const { return descriptor.columns; }
  const std::vector<KeyPart>& key() const { return indexes[0].parts; }       // the primary key, in key order
  const std::string& key_prefix() const { return indexes[0].key_prefix; }    // every row key begins so
  bool is_sequence() const { return descriptor.kind == RelationKind::kSequence; }
  bool is_view() const { return descriptor.kind == RelationKind::kView; }
  bool has_primary_key() const { return !descriptor.primary_key_name.empty(); }
  // −1 if there is none. Hidden columns are not found by name.
  int FindColumn(std::string_view column) const;
  int OrdinalOfId(uint32_t column_id) const;
  // Position of a column in the key, −1 if it is none of the key.
  int KeyPosition(uint32_t ordinal) const { return indexes[0].PositionOf(ordinal); }
  // Whether rows of other tables may refer to this one by the column: it is in a unique index (T23, FOR KEY SHARE).
  bool MayBeReferenced(uint32_t ordinal) const;
  // The index whose key this is; null if it is none of the table's.
  const Index* IndexOfKey(std::string_view key) const;
  // By descriptor id; null if there is none.
  const Index* FindIndex(DescriptorId id) const;
};
using TablePtr = std::shared_ptr<const Table>;

TablePtr MakeTable(TableDescriptor descriptor, std::string schema_name);

// Fixed ids. System tables have ids < 100; objects that users make begin at kFirstUserDescriptorId, so
// that their OIDs look like PostgreSQL's.
inline constexpr DescriptorId kNamespaceTableId{2};
inline constexpr DescriptorId kDescriptorTableId{3};
inline constexpr DescriptorId kLeaseTableId{4};
inline constexpr DescriptorId kDatabaseId{5};              // database `postgres`
inline constexpr DescriptorId kTemplate1Id{1};             // PostgreSQL's OIDs of these
inline constexpr DescriptorId kTemplate0Id{4};
inline constexpr DescriptorId kPgCatalogSchemaId{11};      // PostgreSQL's own OID of it
inline constexpr DescriptorId kPublicSchemaId{2200};       // likewise
inline constexpr DescriptorId kInformationSchemaId{13000};
inline constexpr uint64_t kFirstUserDescriptorId = 16384;  // next_descriptor_id counts from here
inline constexpr uint32_t kRoleOid = 10;                   // role `postgres`
inline constexpr std::string_view kRowIdColumn = "rowid";

}  // namespace orrery::sql
