// CatalogInfo: what functions like pg_get_indexdef ask of the catalog (PostgreSQL documentation, table 9.71). The
// session hands one to the statements it runs; sql/catalog implements it (catalog_functions.h).
// Thread safety: as the session's transaction, one task at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

class CatalogInfo {
 public:
  enum class Style : uint8_t { kFull, kPretty };  // kPretty: fewer parentheses, no schema where it is not needed
  using Text = StatusOr<std::optional<std::string>>;  // nullopt: no such object, NULL in SQL

  virtual ~CatalogInfo() = default;
  // The CREATE INDEX of an index.
  virtual Text IndexDefinition(Oid index, Style style) = 0;
  // Its column at `position` >= 1; empty if it has no such column.
  virtual Text IndexColumn(Oid index, int64_t position, Style style) = 0;
  // What pg_index_has_property() and pg_index_column_has_property() need to know. nullopt: there is no such index.
  struct IndexShape {
    enum class Method : uint8_t { kBtree, kHash, kGin };
    struct Key {
      bool is_descending = false;
      bool has_nulls_first = false;
    };
    Method method = Method::kBtree;
    std::vector<Key> keys;
    size_t included = 0;  // columns after the keys
  };
  virtual StatusOr<std::optional<IndexShape>> ShapeOf(Oid index) = 0;
  // "PRIMARY KEY (id)", "CHECK ((a > 0))".
  virtual Text ConstraintDefinition(Oid constraint, Style style) = 0;
  // The query of a view. `line_size`: as in pg_get_viewdef(oid, int); 0: a line for each column.
  virtual Text ViewDefinition(Oid /*view*/, Style, int64_t /*line_size*/) { return std::optional<std::string>(); }
  // Which of INSERT (8), UPDATE (4) and DELETE (16) a relation takes, as pg_relation_is_updatable() says it.
  enum class Triggers : uint8_t { kIgnored, kCounted };  // INSTEAD OF
  virtual StatusOr<int64_t> ChangesOf(Oid relation, Triggers) {
    ASSIGN_OR_RETURN(const bool is_table, IsTable(relation));
    return is_table ? 28 : 0;
  }
  // As of the last ANALYZE; 0 if there has been none.
  virtual StatusOr<int64_t> LiveRows(Oid /*table*/) { return 0; }
  // A stored expression with names in place of ids.
  virtual StatusOr<std::string> WithNames(std::string_view sql) = 0;
  // The CREATE RULE that stands for a view in pg_rewrite.
  virtual Text RuleDefinition(Oid /*rule*/, Style) { return std::optional<std::string>(); }
  // "column id of table t": pg_describe_object(). `class_oid`: of the catalog that has the object.
  virtual Text Describe(Oid /*class_oid*/, Oid /*object*/, int64_t /*part*/) { return std::optional<std::string>(); }
  // The name of a table or index as regclass prints it: with its schema unless the search path finds it.
  virtual Text RelationName(Oid relation) = 0;
  // True if the search path finds the table or index by its bare name; nullopt if there is none of that OID.
  virtual StatusOr<std::optional<bool>> IsVisible(Oid relation) = 0;
  virtual StatusOr<std::optional<bool>> IsTypeVisible(Oid /*type*/) { return std::optional<bool>(); }  // likewise
  // Whether it is a table with rows of its own: no index, no view.
  virtual StatusOr<bool> IsTable(Oid relation) = 0;
  // The relation's columns that can be seen; empty if there is none of that OID.
  struct Column {
    std::string name;
    int64_t number;
  };
  virtual StatusOr<std::vector<Column>> Columns(Oid relation) = 0;
  // nullopt: there is no such relation.
  virtual StatusOr<std::optional<bool>> IsSequence(Oid relation) = 0;
  // The sequence that the column owns, with its schema. 42703 if there is no such column.
  virtual Text SerialSequence(Oid relation, std::string_view column) = 0;
  // "integer, integer" and "integer".
  virtual Text FunctionArguments(Oid function) = 0;
  virtual Text FunctionResult(Oid function) = 0;
  // Its CREATE OR REPLACE FUNCTION. 42809 for an aggregate.
  virtual Text FunctionDefinition(Oid /*function*/) { return std::optional<std::string>(); }
  // Of user-defined routines and of triggers. `number` is that of an argument, or 1 for a pretty definition.
  enum class RoutinePart : uint8_t { kIdentityArguments, kArgumentDefault, kSqlBody, kTriggerDefinition };
  virtual Text PartOfRoutine(RoutinePart, Oid /*object*/, int /*number*/) { return std::optional<std::string>(); }
  virtual StatusOr<bool> IsRoutineVisible(Oid /*routine*/) { return true; }
  enum class StatisticsPart : uint8_t { kDefinition, kColumns };
  virtual Text PartOfStatistics(StatisticsPart, Oid /*object*/) { return std::optional<std::string>(); }

  // "RANGE (a)", and the condition that the rows of a partition satisfy.
  virtual Text PartitionKeyDefinition(Oid /*table*/) { return std::optional<std::string>(); }
  virtual Text PartitionCondition(Oid /*table*/) { return std::optional<std::string>(); }
  // The place of a table or index in a partition tree. It is in none if it has no parent and is not partitioned.
  struct PartitionLinks {
    Oid parent = 0;
    bool is_partitioned = false;
    std::vector<Oid> children;
  };
  virtual StatusOr<PartitionLinks> LinksOf(Oid /*relation*/) { return PartitionLinks(); }

  struct PublishedColumns {
    Oid table = 0;
    std::vector<int64_t> columns;  // empty: all
    std::string filter_sql;        // empty: all rows
  };
  // 42704 if there is no such publication.
  virtual StatusOr<std::vector<PublishedColumns>> TablesOfPublication(std::string_view) {
    return UnsupportedError("publications");
  }
  struct ReplicationTraits {
    bool is_publishable = false;
    Oid identity_index = 0;
  };
  virtual StatusOr<std::optional<ReplicationTraits>> ReplicationOf(Oid /*relation*/) {
    return std::optional<ReplicationTraits>();
  }

  // Bytes (catalog/relation_sizes.h). kItself: of an index or of a table's rows. nullopt: there is no such object.
  enum class SizeOf : uint8_t { kWhole, kRows, kIndexes, kItself };
  using Size = StatusOr<std::optional<int64_t>>;
  virtual Size RelationSize(Oid /*relation*/, SizeOf) { return std::optional<int64_t>(); }
  virtual Size DatabaseSize(std::optional<Oid> /*database*/) { return std::optional<int64_t>(); }  // nullopt: of all

  // What roles may do, for has_table_privilege() and its kin. Privileges are numbered as PostgreSQL's AclMode.
  enum class Securable : uint8_t {
    kRelation, kColumn, kAnyColumn, kSchema, kDatabase, kFunction, kLanguage, kType,
    kNothingGranted,  // what superusers alone may
  };
  struct RoleRights {
    uint32_t held = 0;
    uint32_t grantable = 0;
  };
  // `column` is a number, of kColumn alone: what the column has beside its relation. Role 0: PUBLIC. nullopt: no such
  // object.
  virtual StatusOr<std::optional<RoleRights>> RightsOn(Securable, Oid /*object*/, int64_t /*column*/, Oid /*role*/) {
    return std::optional<RoleRights>();
  }
  // Whether row security decides what the role sees of it. nullopt: no such table.
  virtual StatusOr<std::optional<bool>> HasRowSecurity(Oid /*relation*/, Oid /*role*/) { return std::optional<bool>(); }
  virtual StatusOr<std::optional<Oid>> FindDatabase(std::string_view /*name*/) { return std::optional<Oid>(); }
  // COMMENT ON. `class_oid`: of the catalog that has the object; absent: of any. `part`: a column's number, or 0.
  virtual Text CommentOn(std::optional<Oid> /*class_oid*/, Oid /*object*/, int64_t /*part*/) {
    return std::optional<std::string>();
  }
  // Of the server, and of the client's way to it.
  struct Connection {
    struct Address {
      std::string host;  // empty: there is none, as for a socket in the file system
      int32_t port = -1;
    };
    int64_t server_started = 0;  // timestamptz
    Address client;
    Address server;
  };
  virtual Connection ConnectionNow() const { return {}; }
  // The query text that the client has sent; empty: there is none.
  virtual std::string_view CurrentQuery() const { return {}; }
  // The sessions whose locks the one of that pid waits for.
  virtual StatusOr<std::vector<int32_t>> BlockersOf(int32_t /*pid*/) { return std::vector<int32_t>(); }
  // What SET TRANSACTION SNAPSHOT takes, to read what the present transaction reads.
  virtual StatusOr<std::string> ExportSnapshot() { return std::string(); }
  // Roles. nullopt: there is none of that name, or number.
  virtual StatusOr<std::optional<Oid>> FindRole(std::string_view name) = 0;
  virtual Text RoleName(Oid role) = 0;
  virtual Text RoleComment(Oid role) = 0;  // nullopt: it has none
  // What pg_has_role asks: kSet may SET ROLE, kUsage has the role's privileges without that, kAdmin may grant it.
  enum class RoleRight : uint8_t { kMember, kUsage, kAdmin, kSet };
  virtual StatusOr<bool> HasRole(Oid member, Oid role, RoleRight right) = 0;
};

}  // namespace orrery::sql
