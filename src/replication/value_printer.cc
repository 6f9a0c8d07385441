#include "orrery/replication/value_printer.h"

#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::replication {

ValuePrinter::ValuePrinter(const runtime::Context& context, const ValueStyle& style)
    : context_(context), style_(style), format_(style.format) {
  format_.session = this;
}

StatusOr<pgoutput::Value> ValuePrinter::Print(sql::Oid type, const sql::Datum& value, const sql::SessionInfo& types) {
  pgoutput::Value out{style_.kind};
  types_ = &types;
  if (style_.kind == pgoutput::Value::kBinary) sql::AppendBinary(type, value, out.bytes);
  else RETURN_IF_ERROR(sql::AppendBounded(type, value, format_, out.bytes));
  RETURN_IF_ERROR(failure_);
  return out;
}

std::optional<std::string> ValuePrinter::RegName(sql::Oid type, sql::Oid object) const {
  constexpr size_t kNamesMax = 10'000;
  const NoUnwinding has_state;
  if (const auto known = names_.find({type, object}); known != names_.end()) return known->second;
  if (names_.size() == kNamesMax) names_.clear();
  const StatusOr<std::string> name = LookUpName(type, object);
  if (name.ok()) return names_[{type, object}] = *name;
  failure_ = name.status();
  return std::nullopt;
}

// The search path has no schema of a user, so the name means the same on the subscriber.
StatusOr<std::string> ValuePrinter::LookUpName(sql::Oid type, sql::Oid object) const {
  if (!sql_) {
    const sql::SessionStart start =
        sql::NodeSessionStart({.role = sql::kRoleOid, .database = style_.database, .purpose = "publication"});
    ASSIGN_OR_RETURN(session_, style_.sessions().Open(context_, start));
    sql_ = std::make_unique<sql::LocalSql>(context_, *session_);
  }
  const std::string query = "SELECT $1::oid::" + std::string(sql::TypeName(type)) + "::text";
  ASSIGN_OR_RETURN(const sql::Datum name, sql_->Execute(query, {std::to_string(object)}));
  return std::string(name.as_bytes());
}

}  // namespace orrery::replication
