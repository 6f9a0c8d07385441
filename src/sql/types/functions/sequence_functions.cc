// nextval() and its kin: PostgreSQL documentation, section 9.17.
#include "orrery/sql/types/sequence_source.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {

namespace {

StatusOr<SequenceSource*> SequencesOf(const EvalContext& context) {
  SequenceSource* const source = context.volatile_source ? context.volatile_source->sequences() : nullptr;
  if (source == nullptr) return UnsupportedError("sequences outside of a session");
  return source;
}

Status NextVal(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(SequenceSource* const sequences, SequencesOf(c));
  return SetInt(sequences->Next(Oid(a[0].as_int())), out);
}
Status CurrVal(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(SequenceSource* const sequences, SequencesOf(c));
  return SetInt(sequences->Current(Oid(a[0].as_int())), out);
}
Status LastVal(EvalContext& c, Args, Datum* out) {
  ASSIGN_OR_RETURN(SequenceSource* const sequences, SequencesOf(c));
  return SetInt(sequences->Last(), out);
}
Status LastValue(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(SequenceSource* const sequences, SequencesOf(c));
  ASSIGN_OR_RETURN(const std::optional<int64_t> value, sequences->Given(Oid(a[0].as_int())));
  *out = value ? Datum::Int(*value) : Datum();
  return OkStatus();
}
Status SetVal(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(SequenceSource* const sequences, SequencesOf(c));
  RETURN_IF_ERROR(sequences->Set(Oid(a[0].as_int()), a[1].as_int(), a.size() < 3 || a[2].as_bool()));
  *out = a[1];
  return OkStatus();
}

}  // namespace

void RegisterSequenceFunctions(EvaluatorTable& table) {
  table.Add("nextval_oid", &NextVal);
  table.Add("currval_oid", &CurrVal);
  table.Add("lastval", &LastVal);
  table.Add("pg_sequence_last_value", &LastValue);
  table.Add("setval_oid", &SetVal);
  table.Add("setval3_oid", &SetVal);
}

}  // namespace orrery::sql
