#include "sql/exec/fragments/fragment_wire.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "orrery/base/hash.h"
#include "orrery/base/wire.h"
#include "orrery/runtime/activity.h"
#include "orrery/sql/catalog/entry_columns.h"
#include "orrery/sql/types/collation.h"

namespace orrery::sql::columnar {
namespace {

constexpr uint64_t kBroadcastBytesMax = uint64_t{16} << 20;

// Fields are numbered from 1, so new ones go at the end.
template <class V, class... Fields>
void VisitInOrder(V& v, Fields&... fields) {
  uint32_t number = 0;
  (v(++number, fields), ...);
}

struct VectorMessage {
  bool is_present = {};
  Form form = {};
  uint8_t scale = {};
  std::string tags = {};
  std::string words = {};
  std::string datums = {};
  template <class V>
  void Visit(V& v) {
    VisitInOrder(v, is_present, form, scale, tags, words, datums);
  }
};

struct BatchMessage {
  uint64_t size = {};
  std::vector<VectorMessage> columns = {};
  template <class V>
  void Visit(V& v) {
    VisitInOrder(v, size, columns);
  }
};

struct CastMessage {
  CastPath::Method method = {};
  CastContext context = {};
  Oid source = {};
  Oid target = {};
  int32_t typmod = {};
  Oid function = {};
  template <class V>
  void Visit(V& v) {
    VisitInOrder(v, method, context, source, target, typmod, function);
  }
};

struct ExprMessage {
  Expr::Kind kind = {};
  Oid type = {};
  bool negated = {};
  ParsedExpr::Test test = {};
  uint32_t index = {};
  std::string value = {};
  Oid function = {};
  Oid op = {};
  std::optional<CastMessage> cast = {};
  std::vector<ExprMessage> args = {};
  template <class V>
  void Visit(V& v) {
    VisitInOrder(v, kind, type, negated, test, index, value, function, op, cast, args);
  }
};

struct MeasureMessage {
  Measurement::Kind kind = {};
  Oid function = {};
  template <class V>
  void Visit(V& v) {
    VisitInOrder(v, kind, function);
  }
};

struct OrderMessage {
  uint64_t column = {};
  Oid type = {};
  SortDirection direction = {};
  NullsOrder nulls = {};
  template <class V>
  void Visit(V& v) {
    VisitInOrder(v, column, type, direction, nulls);
  }
};

struct WindowMessage {
  WindowFunction kind = {};
  Oid function = {};
  uint32_t argument = {};
  bool counts_rows = {};
  WindowFrame::Bound start = {};
  WindowFrame::Bound end = {};
  int64_t start_offset = {};
  int64_t end_offset = {};
  std::string missing = {};
  template <class V>
  void Visit(V& v) {
    VisitInOrder(v, kind, function, argument, counts_rows, start, end, start_offset, end_offset, missing);
  }
};

struct StepMessage {
  Step::Kind kind = {};
  std::string reads = {};
  std::vector<ExprMessage> exprs = {};
  std::vector<uint32_t> keys = {};
  std::vector<Oid> types = {};
  JoinType join = {};
  uint32_t width = {};
  BatchMessage table = {};
  std::vector<uint32_t> table_keys = {};
  std::vector<uint64_t> filter = {};
  std::vector<MeasureMessage> measures = {};
  std::vector<OrderMessage> order = {};
  uint64_t limit = {};
  uint32_t bucket = {};
  uint32_t partition_keys = {};
  std::vector<WindowMessage> calls = {};
  std::string lower = {};
  std::string upper = {};
  template <class V>
  void Visit(V& v) {
    VisitInOrder(v, kind, reads, exprs, keys, types, join, width, table, table_keys, filter, measures, order, limit,
                 bucket, partition_keys, calls, lower, upper);
  }
};

struct FormatMessage {
  std::string zone = {};
  DateOrder date_order = {};
  DateStyle date_style = {};
  IntervalStyle interval_style = {};
  int32_t extra_float_digits = {};
  ByteaOutput bytea_output = {};
  int64_t transaction_time = {};
  bool is_of_17 = {};  // only from cluster version 26 on
  template <class V>
  void Visit(V& v) {
    VisitInOrder(v, zone, date_order, date_style, interval_style, extra_float_digits, bytea_output, transaction_time,
                 is_of_17);
  }
};

struct FragmentMessage {
  std::string table = {};
  uint32_t index = {};
  std::vector<uint32_t> ordinals = {};
  std::vector<StepMessage> steps = {};
  std::string output = {};
  FormatMessage format = {};
  uint64_t text_bytes_max = {};
  bool uses_column_cache = {};
  uint32_t seed = {};
  bool stamps_only = {};
  bool builds_files = {};
  template <class V>
  void Visit(V& v) {
    VisitInOrder(v, table, index, ordinals, steps, output, format, text_bytes_max, uses_column_cache, seed, stamps_only,
                 builds_files);
  }
};

struct RequestMessage {
  std::string fragment = {};
  uint64_t checksum = {};
  Assignment assignment = {};
  std::optional<Bucket> bucket = {};
  template <class V>
  void Visit(V& v) {
    VisitInOrder(v, fragment, checksum, assignment, bucket);
  }
};

struct PieceMessage {
  kv::Span span = {};
  std::vector<StepCounts> counts = {};
  std::vector<BatchMessage> batches = {};
  uint64_t stamp = {};
  bool has_values_apart = {};
  template <class V>
  void Visit(V& v) {
    VisitInOrder(v, span, counts, batches, stamp, has_values_apart);
  }
};

struct OutcomeMessage {
  std::optional<kv::KvError> error = {};
  std::vector<PieceMessage> pieces = {};
  FragmentWork work = {};
  bool is_declined = {};  // this and the following are of a bucket
  std::vector<InputCounts> inputs = {};
  bool is_too_large = {};
  template <class V>
  void Visit(V& v) {
    VisitInOrder(v, error, pieces, work, is_declined, inputs, is_too_large);
  }
};

Status MalformedFragment() { return DataLossError("malformed fragment message"); }

// Precondition: the batch is compact.
BatchMessage EncodeBatch(const ColumnBatch& batch) {
  BatchMessage out{batch.size};
  for (const Column& column : batch.columns) {
    VectorMessage& message = out.columns.emplace_back();
    if (!column.values) continue;
    const Vector& values = *column.values;
    message = {true, values.form, values.scale, {values.tags.begin(), values.tags.end()}};
    for (const int64_t word : values.words) wire::AppendVarint(message.words, wire::ZigZag(word));
    EncodeDatums(values.dictionary ? values.dictionary->datums : values.datums, message.datums);
  }
  return out;
}

StatusOr<VectorPtr> DecodeVector(const VectorMessage& message, size_t size) {
  if (!message.is_present) return VectorPtr();
  OwnedRow values;
  RETURN_IF_ERROR(DecodeDatums(message.datums, values));
  Vector datums{.form = Form::kDatum};
  for (const Datum& value : values) datums.Append(value);
  if (message.form == Form::kDatum && values.size() == size) return Share(std::move(datums));
  Vector out{.form = message.form, .scale = message.scale, .tags = {message.tags.begin(), message.tags.end()}};
  std::string_view words = message.words;
  for (uint64_t word = 0; wire::ReadVarint(words, word);) out.words.push_back(wire::UnZigZag(word));
  if (out.form > Form::kCoded || out.scale > kDecimalScaleMax || out.size() != size ||
      (!out.tags.empty() && out.tags.size() != size))
    return MalformedFragment();
  if (out.form == Form::kCoded) {
    if (const auto [min, max] = BoundsOf(out); min < 0 || max >= std::ssize(values)) return MalformedFragment();
    out.dictionary = Share(std::move(datums));
  }
  return Share(std::move(out));
}

StatusOr<ColumnBatch> DecodeBatch(const BatchMessage& message) {
  ColumnBatch out{message.size};
  for (const VectorMessage& column : message.columns) {
    ASSIGN_OR_RETURN(out.columns.emplace_back().values, DecodeVector(column, out.size));
  }
  return out;
}

StatusOr<std::shared_ptr<const TimeZone>> FindZone(const std::string& name, const QueryEngineOptions& node) {
  if (name == TimeZone::Utc()->name()) return TimeZone::Utc();
  return node.time_zones.Find(name);
}

// Functions, operators and types travel as built-in OIDs. Once something cannot, is_complete() is false.
class StepEncoder {
 public:
  explicit StepEncoder(const FunctionCatalog& functions) : functions_(functions) {}
  bool is_complete() const { return is_complete_; }

  StepMessage Encode(const Step& step) {
    StepMessage out{.kind = step.kind,
                    .reads = {step.reads.begin(), step.reads.end()},
                    .keys = step.keys,
                    .join = step.join,
                    .width = step.width,
                    .filter = step.filter.words,
                    .limit = step.limit,
                    .bucket = step.bucket,
                    .partition_keys = step.partition_keys};
    for (const BatchExpr& e : step.exprs) out.exprs.push_back(Encode(*e.expr));
    for (const Measurement& measure : step.measures) out.measures.push_back({measure.kind, OidOf(measure.function)});
    for (const Comparator key : step.types) out.types.push_back(key.type());
    for (const RowSorter::Key& key : step.order)
      out.order.push_back({key.cell, key.comparator.type(), key.direction, key.nulls});
    for (const WindowColumn& call : step.calls) {
      out.calls.push_back({call.kind, OidOf(call.function), call.argument, call.counts_rows, call.start, call.end,
                           call.start_offset, call.end_offset});
      EncodeDatums({&call.missing, 1}, out.calls.back().missing);
    }
    EncodeDatums(step.lower, out.lower);
    EncodeDatums(step.upper, out.upper);
    if (!step.table) return out;
    table_bytes_ += step.table->bytes();
    is_complete_ &= table_bytes_ <= kBroadcastBytesMax;
    if (is_complete_) out.table = EncodeBatch(step.table->rows());
    out.table_keys = step.table->keys();
    return out;
  }

 private:
  Oid OidOf(const Function* function) {
    if (function == nullptr) return 0;
    // Collated and variadic forms share the OID of the plain one.
    const Function* const plain = functions_.FindFunction(function->oid);
    is_complete_ &= plain != nullptr && plain->arguments == function->arguments && !plain->variadic_any &&
                    plain->needs_argument_types == function->needs_argument_types;
    return function->oid;
  }

  ExprMessage Encode(const Expr& e) {
    ExprMessage out{e.kind,
                    RepresentedAs(e.type.oid),
                    e.negated,
                    e.test,
                    e.index,
                    "",
                    OidOf(e.function),
                    e.op != nullptr ? e.op->oid : 0};
    is_complete_ &= e.op == nullptr || functions_.FindOperator(out.op) != nullptr;
    EncodeDatums({&e.value, 1}, out.value);
    if (const CastPath* const cast = e.cast.get()) {
      out.cast = {cast->method,     cast->context,       BaseTypeOf(cast->source),
                  cast->target.oid, cast->target.typmod, OidOf(cast->function)};
      is_complete_ &= !cast->element && std::max(BaseTypeOf(cast->source), cast->target.oid) < kFirstUserOid;
    }
    for (const ExprPtr& arg : e.args) {
      const bool needs_type = e.function != nullptr && e.function->needs_argument_types;
      is_complete_ &=
          (needs_type || IsCollated(arg->type.oid) ? arg->type.oid : RepresentedAs(arg->type.oid)) < kFirstUserOid;
      out.args.push_back(Encode(*arg));
    }
    return out;
  }

  const FunctionCatalog& functions_;
  uint64_t table_bytes_ = 0;
  bool is_complete_ = true;
};

// Another release may lack a function. The gateway then does the work itself.
StatusOr<const Function*> DecodeFunction(Oid oid, const FunctionCatalog& functions) {
  const Function* const found = oid == 0 ? nullptr : functions.FindFunction(oid);
  if (oid != 0 && found == nullptr) return UnsupportedError("function " + std::to_string(oid) + " in a fragment");
  return found;
}

StatusOr<ExprPtr> DecodeExpr(const ExprMessage& message, const FunctionCatalog& functions) {
  OwnedRow value;
  RETURN_IF_ERROR(DecodeDatums(message.value, value));
  if (value.size() != 1 || message.kind > Expr::Kind::kRaise) return MalformedFragment();
  Expr e{.kind = message.kind,
         .type = {message.type},
         .negated = message.negated,
         .test = message.test,
         .index = message.index,
         .value = value[0]};
  ASSIGN_OR_RETURN(e.function, DecodeFunction(message.function, functions));
  if (message.op != 0) e.op = functions.FindOperator(message.op);
  if (e.kind == Expr::Kind::kRaise) e.error = InternalError("an error that the gateway reports");
  if (const std::optional<CastMessage>& cast = message.cast) {
    CastPath path{.method = cast->method,
                  .source = cast->source,
                  .target = {cast->target, cast->typmod},
                  .context = cast->context};
    ASSIGN_OR_RETURN(path.function, DecodeFunction(cast->function, functions));
    e.cast = std::make_shared<const CastPath>(std::move(path));
  }
  for (const ExprMessage& arg : message.args) {
    ASSIGN_OR_RETURN(e.args.emplace_back(), DecodeExpr(arg, functions));
  }
  return std::make_shared<const Expr>(std::move(e));
}

StatusOr<Step> DecodeStep(const StepMessage& message, const FunctionCatalog& functions) {
  if (message.kind > Step::Kind::kFinal) return MalformedFragment();
  Step step{.kind = message.kind,
            .reads = ColumnMask(message.reads.begin(), message.reads.end()),
            .keys = message.keys,
            .join = message.join,
            .width = message.width,
            .filter = {message.filter},
            .limit = message.limit,
            .bucket = message.bucket,
            .partition_keys = message.partition_keys};
  for (const ExprMessage& e : message.exprs) {
    ASSIGN_OR_RETURN(ExprPtr decoded, DecodeExpr(e, functions));
    step.exprs.emplace_back(std::move(decoded));
  }
  for (const MeasureMessage& measure : message.measures) {
    ASSIGN_OR_RETURN(const Function* const function, DecodeFunction(measure.function, functions));
    step.measures.push_back({measure.kind, function});
  }
  for (const Oid type : message.types) step.types.push_back(Comparator::Decode(type));
  for (const OrderMessage& key : message.order)
    step.order.push_back({key.column, Comparator::Decode(key.type), key.direction, key.nulls});
  for (const WindowMessage& call : message.calls) {
    OwnedRow missing;
    RETURN_IF_ERROR(DecodeDatums(call.missing, missing));
    if (missing.size() != 1) return MalformedFragment();
    ASSIGN_OR_RETURN(const Function* const function, DecodeFunction(call.function, functions));
    step.calls.push_back({call.kind, function, call.argument, call.counts_rows, call.start, call.end, call.start_offset,
                          call.end_offset, missing[0]});
  }
  RETURN_IF_ERROR(DecodeDatums(message.lower, step.lower));
  RETURN_IF_ERROR(DecodeDatums(message.upper, step.upper));
  for (const size_t values : {step.lower.size(), step.upper.size()})
    if (values != 0 && values != step.order.size()) return MalformedFragment();
  if (message.table_keys.empty()) return step;
  ASSIGN_OR_RETURN(ColumnBatch rows, DecodeBatch(message.table));
  ASSIGN_OR_RETURN(step.table, JoinTable::Build(std::move(rows), message.table_keys, step.types, nullptr));
  return step;
}

// With the built-in types that domains and enums are stored as. Empty if the scan needs other user-defined types.
std::string EncodeTable(const Fragment& fragment) {
  const auto is_built_in = [](Oid type) { return RepresentedAs(PlainType(type)) < kFirstUserOid; };
  TableDescriptor table = fragment.table->descriptor;
  for (ColumnDescriptor& column : table.columns) column.type = RepresentedAs(column.type);
  const bool is_known =
      std::ranges::all_of(fragment.ordinals, [&](uint32_t i) { return is_built_in(table.columns[i].type); }) &&
      std::ranges::all_of(KeyPartsOf(*fragment.table, fragment.index), [&](const Table::KeyPart& part) {
        return part.ordinal == Table::KeyPart::kExpression ? part.type < kFirstUserOid : is_built_in(part.type);
      });
  return is_known ? wire::Encode(table) : "";
}

PieceMessage EncodePiece(const Piece& piece) {
  PieceMessage out{piece.span, piece.counts, {}, piece.stamp, piece.has_values_apart};
  for (const ColumnBatch& batch : piece.batches) out.batches.push_back(EncodeBatch(batch));
  return out;
}

StatusOr<Piece> DecodePiece(const PieceMessage& message) {
  Piece piece{message.span, message.counts, {}, message.stamp, sizeof(Piece), message.has_values_apart};
  for (const BatchMessage& batch : message.batches) {
    ASSIGN_OR_RETURN(piece.batches.emplace_back(), DecodeBatch(batch));
    piece.bytes += piece.batches.back().Compact();
  }
  return piece;
}

StatusOr<OutcomeMessage> DecodeResponse(std::string_view bytes) {
  OutcomeMessage message;
  RETURN_IF_ERROR(wire::Decode(bytes, message));
  if (message.error) return kv::ToStatus(*message.error);
  message.work.bytes_sent = bytes.size();
  return message;
}

}  // namespace

Program EncodeFragment(const Fragment& fragment, const QueryEngineOptions& node, Remainder remainder) {
  const FormatContext& format = fragment.format;
  FragmentMessage out{
      EncodeTable(fragment),
      fragment.index,
      fragment.ordinals,
      {},
      {fragment.output.begin(), fragment.output.end()},
      {format.time_zone->name(), format.date_order, format.date_style, format.interval_style, format.extra_float_digits,
       format.bytea_output, format.transaction_time, format.dialect == Dialect::k17},
      fragment.text_bytes_max,
      fragment.settings.uses_column_cache,
      fragment.settings.seed,
      fragment.stamps_only,
      fragment.builds_files};
  const auto zone = FindZone(out.format.zone, node);
  if (out.table.empty() || !zone.ok() || (*zone)->FixedOffset() != format.time_zone->FixedOffset()) return {};
  StepEncoder encoder(node.functions);
  size_t count = 0;
  for (const Step& step : fragment.steps) {
    StepMessage message = encoder.Encode(step);
    if (!encoder.is_complete()) {
      out.output = message.reads;
      if (!step.drops_unmatched() || remainder == Remainder::kOmitted) break;
      out.steps.push_back(encoder.Encode({.kind = Step::Kind::kKeyFilter,
                                          .reads = step.reads,
                                          .keys = step.keys,
                                          .types = step.types,
                                          .filter = step.table->MakeFilter()}));
      break;
    }
    out.steps.push_back(std::move(message));
    ++count;
  }
  return {wire::Encode(out), count};
}

StatusOr<Fragment> DecodeProgram(std::string_view bytes, const QueryEngineOptions& node) {
  FragmentMessage message;
  TableDescriptor table;
  RETURN_IF_ERROR(wire::Decode(bytes, message));
  RETURN_IF_ERROR(wire::Decode(message.table, table));
  const FormatMessage& format = message.format;
  ASSIGN_OR_RETURN(const auto zone, FindZone(format.zone, node));
  Fragment out{
      MakeTable(std::move(table), ""),
      message.index,
      message.ordinals,
      {},
      ColumnMask(message.output.begin(), message.output.end()),
      {zone, format.date_order, format.date_style, format.interval_style, format.extra_float_digits,
       format.bytea_output, format.is_of_17 ? Dialect::k17 : Dialect::k15, format.transaction_time, &node.time_zones},
      message.text_bytes_max,
      {.uses_column_cache = message.uses_column_cache, .seed = message.seed},
      message.stamps_only,
      message.builds_files};
  for (const StepMessage& step : message.steps) {
    ASSIGN_OR_RETURN(out.steps.emplace_back(), DecodeStep(step, node.functions));
  }
  return out;
}

StatusOr<Outcome> CallFragment(const runtime::Context& context, const QueryEngineOptions& node, NodeId to,
                               const Program& program, const Assignment& assignment) {
  const runtime::ScopedSpan span(context, "fragment", [&] { return "node " + ToString(to); });
  const runtime::ScopedWait waiting(context, runtime::WaitEvent::kRemote);
  ASSIGN_OR_RETURN(
      const std::string response,
      node.runtime.transport().Call(context.WithTimeout(kFragmentTimeout), to, runtime::Method::kFragment,
                                    wire::Encode(RequestMessage{program.bytes, Hash64(program.bytes), assignment})));
  ASSIGN_OR_RETURN(const OutcomeMessage message, DecodeResponse(response));
  Outcome out{.work = message.work};
  for (const PieceMessage& sent : message.pieces) {
    ASSIGN_OR_RETURN(out.pieces.emplace_back(), DecodePiece(sent));
    out.pieces.back().counts.resize(std::min(sent.counts.size(), program.steps));
  }
  return out;
}

std::string EncodeBucket(const Bucket& bucket) {
  return wire::Encode(RequestMessage{.checksum = Hash64(bucket.program), .bucket = bucket});
}

StatusOr<BucketResult> DecodeBucketResult(std::string_view bytes) {
  ASSIGN_OR_RETURN(OutcomeMessage message, DecodeResponse(bytes));
  if (message.pieces.size() != 1) return MalformedFragment();
  ASSIGN_OR_RETURN(Piece piece, DecodePiece(message.pieces[0]));
  return BucketResult{message.is_declined, std::move(piece), std::move(message.inputs), message.work,
                      message.is_too_large};
}

StatusOr<FragmentRequest> DecodeRequest(std::string_view bytes, const QueryEngineOptions& node) {
  RequestMessage request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  if (Hash64(request.bucket ? request.bucket->program : request.fragment) != request.checksum)
    return MalformedFragment();
  if (request.bucket) return FragmentRequest{std::move(request.bucket)};
  ASSIGN_OR_RETURN(Fragment fragment, DecodeProgram(request.fragment, node));
  const auto is_incomplete = [](const Step& step) {
    return step.orders_rows() || (step.kind == Step::Kind::kJoin && !step.table);
  };
  if (std::ranges::any_of(fragment.steps, is_incomplete)) return MalformedFragment();
  return FragmentRequest{std::nullopt, std::move(fragment), std::move(request.assignment)};
}

std::string EncodeOutcome(const StatusOr<Outcome>& outcome) {
  if (!outcome.ok()) return wire::Encode(OutcomeMessage{kv::FromStatus(outcome.status())});
  OutcomeMessage out{.work = outcome->work};
  for (const Piece& piece : outcome->pieces) out.pieces.push_back(EncodePiece(piece));
  return wire::Encode(out);
}

std::string EncodeBucketResult(const StatusOr<BucketResult>& result) {
  if (!result.ok()) return EncodeOutcome(result.status());
  return wire::Encode(OutcomeMessage{
      {}, {EncodePiece(result->piece)}, result->work, result->is_declined, result->inputs, result->is_too_large});
}

}  // namespace orrery::sql::columnar
