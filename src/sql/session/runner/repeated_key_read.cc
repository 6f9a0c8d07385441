#include "sql/session/runner/repeated_key_read.h"

#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/runner/statement_compiler.h"
#include "sql/session/session_state.h"
#include "sql/session/shared_sessions.h"

namespace orrery::sql {

void RepeatedKeyRead::Remember(Checked checked) {
  constexpr TimestampUs kCheckInterval = 100'000;  // only the general path renews the node's descriptor lease
  if (checked.statement != checked_.statement) {
    // The input and output of other types may consult the catalog.
    const auto is_plain = [](const Type& type) {
      constexpr Oid kPlain[] = {oid::kText,  oid::kBytea,  oid::kTimestamptz, oid::kInt8,    oid::kInt4,
                                oid::kInt2,  oid::kBool,   oid::kVarchar,     oid::kUuid,    oid::kDate,
                                oid::kJsonb, oid::kFloat8, oid::kTimestamp,   oid::kNumeric, oid::kJson};
      return std::ranges::count(kPlain, type.oid) > 0;
    };
    const CompiledStatement& statement = *checked.statement;
    const bool has_plain_types = statement.parameter_types.size() == 1 && is_plain(statement.parameter_types[0]) &&
                                 std::ranges::all_of(statement.result, is_plain, &ResultColumn::type);
    reader_ = has_plain_types ? PlainKeyReader::For(statement.plan) : nullptr;
  }
  checked_ = std::move(checked);
  setting_changes_ = state_.settings.hot().changes;
  check_again_at_ = state_.eval.statement_time + kCheckInterval;
}

bool RepeatedKeyRead::IsCatalogUnchanged() const {
  Catalog& catalog = state_.shared.services.catalog;
  return catalog.generation() == checked_.generation && checked_.access && catalog.IsCurrent(*checked_.access);
}

bool RepeatedKeyRead::Bind(const CompiledStatementPtr& statement, const BindParameters& parameters) {
  constexpr size_t kKeysMax = 32, kKeyBytesMax = 256;  // an idle session retains their buffers
  if (statement != checked_.statement || !reader_ || parameters.values.size() > kKeysMax) return false;
  if (state_.settings.hot().changes != setting_changes_ || state_.eval.statement_time >= check_again_at_) return false;
  if (!IsCatalogUnchanged()) return false;
  const Type type = statement->parameter_types[0];
  const bool is_text = FormatOf(parameters.formats, 0) == 0;
  reader_->Begin(parameters.values.size());
  for (size_t i = 0; i < parameters.values.size(); ++i) {
    const auto& bytes = parameters.values[i];
    if (!bytes || bytes->size() > kKeyBytesMax) return false;
    if (type.oid == oid::kText && state_.settings.hot().client_encoding == Encoding::kUtf8) {
      if (!CheckText(*bytes).ok()) return false;
      reader_->SetKey(i, Datum::Borrowed(*bytes));
      continue;
    }
    const StatusOr<Datum> value = compiler_.ReadParameter(type, *bytes, is_text);
    if (!value.ok()) return false;
    reader_->SetKey(i, *value);
  }
  return true;
}

// The table is not pinned. Every lock or change that would wait for a pin first raises the generation or outwaits the
// lease, so the read counts if neither has happened by its end.
StatusOr<bool> RepeatedKeyRead::Run(std::vector<bool>& found, ResultSink& sink) {
  kv::Database& database = state_.shared.services.database;
  const uint64_t mark = sink.Mark();
  sink.StartRows(checked_.statement->result, {}, state_.eval.format);
  StatusOr<bool> done = reader_->Run(state_.context, database, found, sink);
  const bool is_final = done.ok() ? *done : !IsRetryable(done.status());
  if (is_final && IsCatalogUnchanged() && database.Now() < checked_.lease_end) return done;
  if (!sink.Rewind(mark)) return InternalError("the rows of a read by key cannot be withdrawn");
  return false;
}

}  // namespace orrery::sql
