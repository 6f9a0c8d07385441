#include "sql/exec/index_access.h"

#include <algorithm>

#include "orrery/sql/catalog/entry_columns.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

// Whether the expression reads only slots of columns that the entries tell. A subquery may read any.
bool IsTold(const Expr& expr, const Table& table, uint32_t index, std::span<const uint32_t> ordinals) {
  if (expr.kind == Expr::Kind::kSubquery) return false;
  if (expr.kind == Expr::Kind::kSlot) return EntriesHave(table, index, ordinals[expr.index]);
  return std::all_of(expr.args.begin(), expr.args.end(),
                     [&](const ExprPtr& arg) { return !arg || IsTold(*arg, table, index, ordinals); });
}

ExprPtr AllOf(const Expr& conjunction, std::vector<ExprPtr> some) {
  if (some.size() < 2) return some.empty() ? nullptr : some[0];
  auto out = std::make_shared<Expr>(conjunction);
  out->args = std::move(some);
  return out;
}

}  // namespace

IndexAccess::IndexAccess(const Table& table, uint32_t index, bool index_only, std::span<const uint32_t> ordinals,
                         const ExprPtr& filter)
    : table_(table), index_(index), entries_(table, index, ordinals) {
  if (index == 0 || index_only) {
    row_filter_ = filter;
    return;
  }
  row_key_.emplace(table, index);
  rows_.emplace(table, ordinals);
  if (filter) Split(filter, ordinals);
}

// Conditions are tested in their order: one that may fail waits for those before it.
void IndexAccess::Split(const ExprPtr& filter, std::span<const uint32_t> ordinals) {
  std::vector<ExprPtr> all = {filter};
  if (filter->kind == Expr::Kind::kAnd) all = filter->args;
  std::vector<ExprPtr> early;
  std::vector<ExprPtr> late;
  for (const ExprPtr& conjunct : all) {
    const bool told = IsTold(*conjunct, table_, index_, ordinals);
    (told && (late.empty() || !MayFail(*conjunct)) ? early : late).push_back(conjunct);
  }
  entry_filter_ = AllOf(*filter, std::move(early));
  row_filter_ = AllOf(*filter, std::move(late));
}

Status IndexAccess::AskRow(std::string_view key, std::string_view value, kv::Batch& batch) const {
  batch.Get({});
  return row_key_->Append(key, value, std::get<kv::GetRequest>(batch.requests.back()).key);
}

Status IndexAccess::TakeRow(const kv::Batch& batch, size_t i, std::span<Datum> row) const {
  const auto* const request = std::get_if<kv::GetRequest>(&batch.requests[i]);  // cells borrow from its key
  const auto* const get = std::get_if<kv::GetResponse>(&batch.responses[i]);
  if (request == nullptr || get == nullptr) return InternalError("a look-up was answered by something else");
  if (!get->value) {
    return Status(Code::kDataLoss, "XX002",
                  "index \"" + table_.indexes[index_].descriptor.name +
                      "\" has an entry whose row is missing in table \"" + table_.name() + "\"");
  }
  return rows_->Read(request->key, *get->value, row);
}

}  // namespace orrery::sql
