// ValuePrinter encodes the values of a stream as its session would print them. Not thread-safe.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "orrery/replication/pgoutput.h"
#include "orrery/sql/session/local_sql.h"

namespace orrery::replication {

struct ValueStyle {
  char kind = pgoutput::Value::kText;  // or kBinary
  sql::FormatContext format = {};
  std::string database = {};
  std::function<sql::SessionFactory&()> sessions = {};
};

class ValuePrinter final : private sql::SessionInfo {
 public:
  // The references must outlive it.
  ValuePrinter(const runtime::Context& context, const ValueStyle& style);

  // `types` knows user-defined types as they were when the value was written.
  StatusOr<pgoutput::Value> Print(sql::Oid type, const sql::Datum& value, const sql::SessionInfo& types);

 private:
  std::shared_ptr<const sql::UserType> TypeAsChanged(sql::Oid type) const override {
    return types_->TypeAsChanged(type);
  }
  std::optional<std::string> RegName(sql::Oid type, sql::Oid object) const override;
  StatusOr<std::string> LookUpName(sql::Oid type, sql::Oid object) const;

  const runtime::Context& context_;
  const ValueStyle& style_;
  sql::FormatContext format_;
  const sql::SessionInfo* types_ = nullptr;
  // Names are rarely needed, so the session that finds them is opened on demand.
  mutable std::unique_ptr<sql::ClientSession> session_;
  mutable std::unique_ptr<sql::LocalSql> sql_;
  mutable std::map<std::pair<sql::Oid, sql::Oid>, std::string> names_;
  mutable Status failure_;
};

}  // namespace orrery::replication
