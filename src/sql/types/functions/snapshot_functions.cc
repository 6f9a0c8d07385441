// The types pg_snapshot and txid_snapshot, and their functions. A Datum holds the binary form.
#include <algorithm>
#include <charconv>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/transaction_ids.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/functions/transaction_id_functions.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {
namespace {

// Also removes repeated IDs.
bool IsValidSnapshot(TransactionSnapshot& snapshot) {
  std::vector<uint64_t>& ids = snapshot.in_progress;
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  if (snapshot.xmin == 0 || snapshot.xmin > snapshot.xmax || !std::ranges::is_sorted(ids)) return false;
  return ids.empty() || (ids.front() >= snapshot.xmin && ids.back() < snapshot.xmax);
}

Datum PackSnapshot(const TransactionSnapshot& snapshot) {
  std::string bytes;
  PutBig(uint32_t(snapshot.in_progress.size()), bytes);
  PutBig(snapshot.xmin, bytes);
  PutBig(snapshot.xmax, bytes);
  for (const uint64_t id : snapshot.in_progress) PutBig(id, bytes);
  return Datum::Bytes(bytes);
}

TransactionSnapshot TakeSnapshot(BinaryReader& in) {
  auto count = in.Take<uint32_t>();
  TransactionSnapshot snapshot{in.Take<uint64_t>(), in.Take<uint64_t>(), {}};
  for (; count > 0 && in.fault().ok(); --count) snapshot.in_progress.push_back(in.Take<uint64_t>());
  return snapshot;
}

TransactionSnapshot UnpackSnapshot(const Datum& value) {
  BinaryReader in(value.as_bytes());
  return TakeSnapshot(in);
}

StatusOr<Datum> ReceiveSnapshot(BinaryReader& in) {
  TransactionSnapshot snapshot = TakeSnapshot(in);
  RETURN_IF_ERROR(in.fault());
  if (!IsValidSnapshot(snapshot)) return Status(Code::kInvalidArgument, "22P03", "invalid external pg_snapshot data");
  return PackSnapshot(snapshot);
}

StatusOr<Datum> ParseSnapshot(std::string_view text, const FormatContext& /*format*/) {
  std::string_view rest = text;
  const auto take = [&](uint64_t& id, char separator) {
    while (rest.starts_with(' ')) rest.remove_prefix(1);
    const auto [end, error] = std::from_chars(rest.data(), rest.data() + rest.size(), id);
    rest.remove_prefix(size_t(end - rest.data()));
    if (error != std::errc() || rest.empty()) return error == std::errc() && separator == ',';
    return std::exchange(rest, rest.substr(1)).front() == separator;
  };
  TransactionSnapshot snapshot;
  bool is_read = take(snapshot.xmin, ':') && take(snapshot.xmax, ':');
  while (is_read && !rest.empty()) is_read = take(snapshot.in_progress.emplace_back(), ',');
  if (!is_read || !IsValidSnapshot(snapshot)) return BadSyntax("pg_snapshot", text);
  return PackSnapshot(snapshot);
}

void AppendSnapshot(const Datum& value, std::string& out) {
  const TransactionSnapshot snapshot = UnpackSnapshot(value);
  out += std::to_string(snapshot.xmin) + ":" + std::to_string(snapshot.xmax) + ":";
  for (const uint64_t id : snapshot.in_progress) out += (out.back() == ':' ? "" : ",") + std::to_string(id);
}

Status SnapshotOfStatement(EvalContext& context, Args /*args*/, Datum* out) {
  TransactionIds* const ids = TransactionIdsOf(context);
  if (ids == nullptr) return UnsupportedError("pg_current_snapshot outside of a session");
  ASSIGN_OR_RETURN(const TransactionSnapshot snapshot, ids->CurrentSnapshot());
  *out = PackSnapshot(snapshot);
  return OkStatus();
}

template <Oid Type>
Datum DatumOfId(uint64_t id) {
  return Datum::Int(Type == oid::kXid8 ? FromUnsigned(id) : int64_t(id));
}

template <Oid Type, uint64_t TransactionSnapshot::*Bound>
Status BoundOfSnapshot(EvalContext& /*context*/, Args args, Datum* out) {
  *out = DatumOfId<Type>(UnpackSnapshot(args[0]).*Bound);
  return OkStatus();
}

template <Oid Type>
Status IdsInProgress(EvalContext& /*context*/, Args args, const EmitRow& emit) {
  for (const uint64_t id : UnpackSnapshot(args[0]).in_progress) {
    Datum row[] = {DatumOfId<Type>(id)};
    RETURN_IF_ERROR(emit(row));
  }
  return OkStatus();
}

template <Oid Type>
Status IsVisibleInSnapshot(EvalContext& /*context*/, Args args, Datum* out) {
  const uint64_t id = Type == oid::kXid8 ? ToUnsigned(args[0].as_int()) : uint64_t(args[0].as_int());
  const TransactionSnapshot snapshot = UnpackSnapshot(args[1]);
  *out = Datum::Bool(id < snapshot.xmax && !std::ranges::binary_search(snapshot.in_progress, id));
  return OkStatus();
}

bool IsPackedSnapshot(const Datum& value) {
  BinaryReader in(value.as_bytes());
  return ReceiveSnapshot(in).ok() && in.empty();
}

}  // namespace

const TypeForms kSnapshotForms = {
    .parse = &ParseSnapshot,
    .append_text = &AppendSnapshot,
    .receive = &ReceiveSnapshot,
    .append_binary = [](const Datum& value, std::string& out) { out += value.as_bytes(); },
    .is_valid = &IsPackedSnapshot,
    .is_ordered = false};

void RegisterSnapshotFunctions(EvaluatorTable& table) {
  table.Add("pg_current_snapshot", &SnapshotOfStatement);
  table.Add("pg_snapshot_xmin", &BoundOfSnapshot<oid::kXid8, &TransactionSnapshot::xmin>);
  table.Add("pg_snapshot_xmax", &BoundOfSnapshot<oid::kXid8, &TransactionSnapshot::xmax>);
  table.AddRows("pg_snapshot_xip", &IdsInProgress<oid::kXid8>);
  table.Add("pg_visible_in_snapshot", &IsVisibleInSnapshot<oid::kXid8>);
  table.Add("txid_current_snapshot", &SnapshotOfStatement);
  table.Add("txid_snapshot_xmin", &BoundOfSnapshot<oid::kInt8, &TransactionSnapshot::xmin>);
  table.Add("txid_snapshot_xmax", &BoundOfSnapshot<oid::kInt8, &TransactionSnapshot::xmax>);
  table.AddRows("txid_snapshot_xip", &IdsInProgress<oid::kInt8>);
  table.Add("txid_visible_in_snapshot", &IsVisibleInSnapshot<oid::kInt8>);
}

}  // namespace orrery::sql
