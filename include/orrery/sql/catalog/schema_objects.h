// What a table descriptor holds beside columns: indexes and foreign keys; and what makes a descriptor a sequence.
// Bytes: docs/formats/catalog.md. Reasons: docs/design/indexes.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/ordered_encoding.h"

namespace orrery::sql {

enum class RelationKind : uint8_t { kTable = 0, kSequence = 1, kView = 2, kMaterializedView = 3 };

enum class ReplicaIdentity : uint8_t { kDefault = 0, kFull = 1, kNothing = 2, kIndex = 3 };

// What ALTER COLUMN sets beside the column's definition. From cluster version 10 on.
struct ColumnTuning {
  std::optional<uint32_t> statistics;  // how many common values and bounds ANALYZE keeps; absent: as the session says
  char storage = 0;                    // pg_attribute.attstorage; 0: the type's
  char compression = 0;                // pg_attribute.attcompression; 0: the default
  std::vector<std::string> options;    // "n_distinct=5"
  friend bool operator==(const ColumnTuning&, const ColumnTuning&) = default;
  template <class V>
  void Visit(V& v) {
    auto stored = uint8_t(storage);
    auto compressed = uint8_t(compression);
    v(1, statistics);
    v(2, stored);
    v(3, compressed);
    v(4, options);
    storage = char(stored);
    compression = char(compressed);
  }
};

// One of ICU's collations that keys are sorted by. Another version of its rules may have another order: such keys are
// of no use to it.
struct KeyCollation {
  uint32_t oid = 0;
  std::string name;
  std::string locale;
  std::string version;
  bool nondeterministic = false;  // from cluster version 19 on
  template <class V>
  void Visit(V& v) {
    v(1, oid);
    v(2, name);
    v(3, locale);
    v(4, version);
    v(5, nondeterministic);
  }
};

struct IndexPart {
  uint32_t column_id = 0;      // 0: an expression
  std::string expression_sql;  // over the table's columns, as CheckDescriptor::sql
  uint32_t type = 0;           // Oid of the expression; of a column: 0
  ordered::Direction direction = ordered::Direction::kAscending;
  bool nulls_moved = false;            // NULL is at the other end than PostgreSQL's default for the direction
  std::string operator_class;          // only shown: all that are let in mean one order; empty: the type's default
  uint32_t collation = 0;              // pg_collation.oid, as asked for; 0: the column's. From cluster version 6 on
  uint32_t own_collation = 0;          // that an expression has, if nobody asks for another
  std::optional<uint32_t> statistics;  // ALTER COLUMN … SET STATISTICS, of an expression: only shown
  std::string exclusion_operator;      // of an exclusion constraint. From cluster version 19 on
  uint32_t declared_position = 0;      // likewise: the parts with = are stored first
  bool by_length = false;              // the key has a range's LengthKey (key_search.h). From cluster version 22 on
  template <class V>
  void Visit(V& v) {
    v(1, column_id);
    v(2, expression_sql);
    v(3, type);
    v(4, direction);
    v(5, nulls_moved);
    v(6, operator_class);
    v(7, collation);
    v(8, own_collation);
    v(9, statistics);
    v(10, exclusion_operator);
    v(11, declared_position);
    v(12, by_length);
  }
};

enum class IndexState : uint8_t {
  kPublic = 0,
  kBuilding = 1,  // every write keeps it, no statement reads it
  // The states of an online change, from cluster version 18 on. Entries may be missing, and no statement reads them.
  kDeleteOnly = 12,  // writes remove entries but add none
  kWriteOnly = 13,   // writes remove and add entries
  kUnused = 14,      // writes ignore it
};
// What CLUSTER ON and REPLICA IDENTITY USING INDEX have chosen: only kept and shown. From cluster version 10 on.
struct IndexMarks {
  bool clustered = false;
  bool replica_identity = false;
  // From cluster version 19 on.
  DescriptorId parent;      // the index of the partitioned table to which this one is attached
  bool incomplete = false;  // of a partitioned table: some partition lacks the index
};
// The constraint an index was made for. Its name and OID are the index's.
enum class IndexConstraint : uint8_t { kNone = 0, kPrimaryKey = 1, kUnique = 2, kExclusion = 3 };

// The index of a primary key has no descriptor. Its OID is this plus the table's.
inline constexpr uint32_t kIndexOids = 0x8000'0000;

struct IndexDescriptor {
  DescriptorId id;      // pg_class.oid
  uint64_t number = 0;  // in keys, behind the table's storage; never re-used in the table
  std::string name;     // in the schema of the table, unique among all relations there
  std::vector<IndexPart> parts;
  std::vector<uint32_t> included;  // column ids
  bool unique = false;
  bool nulls_not_distinct = false;
  IndexConstraint constraint = IndexConstraint::kNone;
  std::string predicate_sql;  // empty: of all rows
  IndexState state = IndexState::kPublic;
  std::vector<std::string> options;  // as TableDescriptor::options
  bool asked_for_hash = false;       // USING hash: only shown, the index is an ordered one like all others
  bool initially_deferred = false;   // of a deferrable constraint
  IndexMarks marks;
  // From cluster version 19 on.
  std::string declared_method;  // "gist", "spgist" or "brin": only shown, like `asked_for_hash`
  bool exclusion_deferrable = false;
  std::string centroids;  // of a vector index (vector_lists.h); fixed while it has entries
  bool is_exclusion() const { return constraint == IndexConstraint::kExclusion; }
  // UNIQUE … DEFERRABLE, PRIMARY KEY … DEFERRABLE: `unique` is false, as there may be duplicates until somebody looks
  // for them (from cluster versions 6 and 9 on).
  bool is_deferrable() const { return constraint != IndexConstraint::kNone && !unique && !is_exclusion(); }
  // A job is building or dropping it.
  bool is_pending() const { return state >= IndexState::kDeleteOnly; }
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, number);
    v(3, name);
    v(4, parts);
    v(5, included);
    v(6, unique);
    v(7, nulls_not_distinct);
    v(8, constraint);
    v(9, predicate_sql);
    v(10, state);
    v(11, options);
    v(12, asked_for_hash);
    v(13, initially_deferred);
    v(14, marks.clustered);
    v(15, marks.replica_identity);
    v(16, marks.parent);
    v(17, marks.incomplete);
    v(18, declared_method);
    v(19, exclusion_deferrable);
    v(20, centroids);
  }
};

enum class ForeignKeyAction : uint8_t { kNoAction = 0, kRestrict = 1, kCascade = 2, kSetNull = 3, kSetDefault = 4 };

struct ForeignKeyDescriptor {
  DescriptorId id;  // pg_constraint.oid
  std::string name;
  std::vector<uint32_t> columns;         // ids, of the table that has the descriptor
  DescriptorId parent;                   // table
  std::vector<uint32_t> parent_columns;  // in the order of `columns`
  DescriptorId parent_index;             // unique, over just these columns; zero: the primary key
  ForeignKeyAction on_update = ForeignKeyAction::kNoAction;
  ForeignKeyAction on_delete = ForeignKeyAction::kNoAction;
  std::vector<uint32_t> set_columns;  // of ON DELETE SET NULL (a, b); empty: all of `columns`
  bool match_full = false;
  bool deferrable = false;
  bool initially_deferred = false;
  bool not_valid = false;  // rows from before it are not checked yet
  // The key of the partitioned table that this one is a copy of. The referenced table knows only the original.
  DescriptorId copy_of;
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, name);
    v(3, columns);
    v(4, parent);
    v(5, parent_columns);
    v(6, parent_index);
    v(7, on_update);
    v(8, on_delete);
    v(9, set_columns);
    v(10, match_full);
    v(11, deferrable);
    v(12, initially_deferred);
    v(13, not_valid);
    v(14, copy_of);
  }
};
// On the parent: who refers to it.
struct ReferenceDescriptor {
  DescriptorId child;        // table
  DescriptorId foreign_key;  // ForeignKeyDescriptor::id there
  template <class V>
  void Visit(V& v) {
    v(1, child);
    v(2, foreign_key);
  }
};

// Of a view, and of a materialized one, whose rows are a table's. Its columns are the table descriptor's.
struct ViewDescriptor {
  // The query: relations and functions by their schemas, columns by their relations, types written out, so that it
  // means the same whoever reads it. Renaming what it uses rewrites it.
  std::string query_sql;
  enum class Check : uint8_t { kNone = 0, kLocal = 1, kCascaded = 2 };
  Check check = Check::kNone;  // WITH CHECK OPTION
  bool security_barrier = false;
  bool security_invoker = false;  // the rights of whoever asks count, not the owner's
  bool awaits_refresh = false;    // materialized: WITH NO DATA
  template <class V>
  void Visit(V& v) {
    v(1, query_sql);
    v(2, check);
    v(3, security_barrier);
    v(4, security_invoker);
    v(5, awaits_refresh);
  }
};

struct SequenceDescriptor {
  uint32_t type = 0;  // Oid: int2, int4 or int8
  int64_t start = 0;  // the wire leaves out zeros: what may be one begins as one
  int64_t increment = 1;
  int64_t min = 0;
  int64_t max = 0;
  int64_t cache = 1;
  bool cycle = false;
  DescriptorId owner_table;   // OWNED BY: goes with that column
  uint32_t owner_column = 0;  // id
  bool identity = false;      // GENERATED … AS IDENTITY has made it
  template <class V>
  void Visit(V& v) {
    v(1, type);
    v(2, start);
    v(3, increment);
    v(4, min);
    v(5, max);
    v(6, cache);
    v(7, cycle);
    v(8, owner_table);
    v(9, owner_column);
    v(10, identity);
  }
};

// The online schema change that a job is making to a table (docs/design/schema_changes.md).
struct PendingChange {
  struct Computed {
    uint32_t column_id = 0;  // in the target
    std::string sql;         // over the table's present columns
    template <class V>
    void Visit(V& v) {
      v(1, column_id);
      v(2, sql);
    }
  };
  uint64_t job = 0;
  // The encoded descriptor that will replace the table's; empty if only indexes change. New rows must satisfy its
  // constraints. If it has another storage ID, writes maintain that copy as they would an index in `state`.
  std::string target;
  IndexState state = IndexState::kPublic;  // of the copy, and of all pending indexes
  std::vector<Computed> computed;
  std::string time_zone;  // in which `computed` is evaluated
  template <class V>
  void Visit(V& v) {
    v(1, job);
    v(2, target);
    v(3, state);
    v(4, computed);
    v(5, time_zone);
  }
};

}  // namespace orrery::sql
