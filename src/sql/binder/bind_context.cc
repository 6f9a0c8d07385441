#include "sql/binder/bind_context.h"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/binder/routine_binding.h"
#include "orrery/sql/catalog/routine_calls.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/large_objects.h"
#include "orrery/sql/types/routine_caller.h"

namespace orrery::sql {

BindContext::BindContext(const BinderOptions& options, const runtime::Context& context, std::string_view query,
                         std::span<const Oid> parameter_types, int parameter_count)
    : options_(options),
      runtime_context_(context),
      query_(query),
      parameters_(parameter_types.begin(), parameter_types.end()) {
  for (Oid& type : parameters_)
    if (type == oid::kInvalid) type = oid::kUnknown;
  if (parameters_.size() < size_t(parameter_count)) parameters_.resize(size_t(parameter_count), oid::kUnknown);
}

Status BindContext::Error(std::string_view sqlstate, std::string_view message, int position) const {
  const Code code = sqlstate == "0A000" ? Code::kUnimplemented : Code::kInvalidArgument;
  return Status(code, sqlstate, message).WithPosition(mode_.places ? CharacterPosition(query_, position) : 0);
}

Status BindContext::At(const Status& status, int position) const {
  if (status.ok() || status.fields().position != 0 || !mode_.places) return status;
  return status.WithPosition(CharacterPosition(query_, position));
}

Status BindContext::FinishParameters(BoundStatement& out) const {
  for (size_t i = 0; i < parameters_.size(); ++i) {
    if (parameters_[i] == oid::kUnknown)
      return Error("42P18", "could not determine data type of parameter $" + std::to_string(i + 1));
    out.parameter_types.push_back({parameters_[i], -1});
  }
  return OkStatus();
}

void BindContext::NoteCall(const Function& function) {
  required_.Call(function);
  if (options_.routine_uses == nullptr) return;
  NeedVersion(function.cluster_version);
  const bool inspects = function.name.starts_with("bt_index_") || function.name == "pgstattuple";
  const bool runs_statements =
      IsLargeObjectFunction(function) || function.name == "redis" || RunsSqlText(function) || inspects;
  if (function.oid < kFirstUserOid && !runs_statements) return;
  options_.routine_uses->calls = true;
  if (const RoutineCall* const call = function.evaluate.routine(); call != nullptr && !required_.is_called())
    options_.routine_uses->exempt.push_back(call->routine->id);
  options_.routine_uses->calls_volatile |= function.volatility == Volatility::kVolatile;
  options_.routine_uses->calls_stable |= function.volatility == Volatility::kStable;
}

Status BindContext::CheckCalls() {
  return options_.eval != nullptr ? options_.eval->routines->CheckMayCall(required_.Calls()) : OkStatus();
}

StatusOr<Datum> BindContext::EvaluateNow(const Expr& expr) {
  RETURN_IF_ERROR(CheckCalls());
  EvalContext without_session{.format = options_.format};
  return EvaluateConstant(options_.eval != nullptr ? *options_.eval : without_session, expr);
}

void BindContext::NotePiece(int position, BodyPiece piece) const {
  if (mode_.keeps && mode_.places && position >= 0 && options_.routine_uses != nullptr)
    options_.routine_uses->pieces[position] = std::move(piece);
}

void BindContext::NoteSchema(int position, const std::string& schema) const {
  if (!mode_.keeps || !mode_.places || position < 0 || schema == "pg_catalog") return;
  if (options_.routine_uses != nullptr) options_.routine_uses->schemas[position] = schema;
}

}  // namespace orrery::sql
