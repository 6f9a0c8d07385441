// TargetTable applies the changes of a published relation to the local table of the same name. Immutable.
#pragma once

#include "orrery/replication/pgoutput.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/session/local_sql.h"

namespace orrery::replication {

class TargetTable {
 public:
  // 55000 if the local table lacks a column.
  static StatusOr<TargetTable> Match(const pgoutput::Relation& relation, const sql::TablePtr& table);

  // As in PostgreSQL, an update or deletion of a missing row has no effect.
  Status Apply(sql::LocalSql& sql, const pgoutput::Message& change) const;
  // With ONLY where that is needed.
  std::string Target() const { return (table_->descriptor.is_partitioned() ? "" : "ONLY ") + name_; }

 private:
  struct Column {
    std::string name;  // quoted
    bool has_equality = false;
    bool is_key = false;
    bool is_always_generated = false;
  };

  StatusOr<std::string> Condition(const pgoutput::Tuple& row, sql::LocalSql::Parameters& parameters) const;
  Status Update(sql::LocalSql& sql, const pgoutput::Message& change) const;

  sql::TablePtr table_;
  std::string name_;
  std::vector<Column> columns_;  // of the relation
  bool is_key_unique_ = false;
  std::string insert_;
};

}  // namespace orrery::replication
