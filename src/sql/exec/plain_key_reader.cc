#include "orrery/sql/exec/plain_key_reader.h"

#include "orrery/sql/exec/key_reads.h"
#include "orrery/sql/exec/kv_errors.h"
#include "sql/exec/dml/values_apart.h"
#include "sql/exec/executable_plan.h"
#include "sql/exec/key_space.h"

namespace orrery::sql {

std::unique_ptr<PlainKeyReader> PlainKeyReader::For(const ExecutablePlanPtr& plan) {
  const auto& node = plan->plan->root->As<PhysicalPointGet>();
  if (node.filter || node.table->family || node.key.size() != 1 || !SelectsConsecutiveColumns(node)) return nullptr;
  if (node.key[0]->kind != Expr::Kind::kParameter || node.key[0]->index != 0) return nullptr;
  return std::make_unique<PlainKeyReader>(plan);
}

PlainKeyReader::PlainKeyReader(ExecutablePlanPtr plan)
    : plan_(std::move(plan)), table_(*plan_->plan->root->As<PhysicalPointGet>().table), row_(table_.columns().size()) {
  const std::vector<ExprPtr>& columns = plan_->plan->root->As<PhysicalPointGet>().exprs;
  selected_ = std::span(row_).subspan(columns[0]->index, columns.size());
}

void PlainKeyReader::Begin(size_t count) {
  if (batch_.requests.size() != count) batch_.requests.resize(count, kv::GetRequest());
  batch_.max_bytes = count > 1 ? kKeyReadBytesMax : 0;
}

void PlainKeyReader::SetKey(size_t position, const Datum& value) {
  std::string& key = std::get<kv::GetRequest>(batch_.requests[position]).key;
  key = table_.key_prefix();
  AppendKeyPart(table_.key()[0], value, key);
}

StatusOr<bool> PlainKeyReader::Run(const runtime::Context& context, kv::Database& database, std::vector<bool>& found,
                                   RowSink& sink) {
  RETURN_IF_ERROR(CheckSpaceToSend(batch_));
  if (const Status status = database.Read(context, batch_); !status.ok()) return ToSqlError(status, &table_);
  StatusOr<bool> is_complete = Decode(found, sink);
  std::ranges::fill(row_, Datum());
  batch_.responses = decltype(batch_.responses)();
  return is_complete;
}

StatusOr<bool> PlainKeyReader::Decode(std::vector<bool>& found, RowSink& sink) {
  found.assign(batch_.requests.size(), false);
  for (size_t i = 0; i < found.size(); ++i) {
    const auto* const get = std::get_if<kv::GetResponse>(&batch_.responses[i]);
    if (get == nullptr || !get->value) continue;
    if (get->value->starts_with(char(kValuesApartMark))) return false;
    RETURN_IF_ERROR(plan_->reader->Read(std::get<kv::GetRequest>(batch_.requests[i]).key, *get->value, row_));
    RETURN_IF_ERROR(sink.Row(selected_));
    found[i] = true;
  }
  return true;
}

}  // namespace orrery::sql
