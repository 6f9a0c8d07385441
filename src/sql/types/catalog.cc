#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <unordered_map>

#include "orrery/sql/types/citext.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/ordered_set.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/acl_forms.h"
#include "sql/types/builtins/builtin_tables.h"
#include "sql/types/containers/range_functions.h"
#include "sql/types/evaluators.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/functions/information_functions.h"
#include "sql/types/functions/io_functions.h"
#include "sql/types/functions/server_additions.h"
#include "sql/types/index_properties.h"
#include "sql/types/json/json_predicate.h"
#include "sql/types/text/collated_functions.h"
#include "sql/types/text/normalize_functions.h"
#include "sql/types/text_search/ts_values.h"
#include "sql/types/variadic_forms.h"

namespace orrery::sql {

struct FunctionCatalog::Rep {
  std::vector<std::unique_ptr<const Function>> function_storage;
  std::vector<std::unique_ptr<const Operator>> operator_storage;
  std::vector<std::unique_ptr<const Aggregate>> aggregates;
  std::vector<const Function*> functions;  // by OID
  std::vector<const Operator*> operators;  // by OID
  std::map<std::string_view, std::vector<const Function*>, std::less<>> by_name;
  std::map<std::string_view, std::vector<const Operator*>, std::less<>> operators_by_name;
  std::set<std::string_view, std::less<>> unsupported;
  std::vector<CastRow> casts;  // by (source, target)
  std::unordered_map<const Function*, std::unique_ptr<const CollatedFunction>> collated;
  std::unordered_map<const Function*, Function> variadic_forms;
};

namespace {

std::vector<Oid> ParseOids(std::string_view text) {
  std::vector<Oid> oids;
  const char* at = text.data();
  const char* const end = at + text.size();
  while (at < end) {
    Oid value = 0;
    at = std::from_chars(at, end, value).ptr + 1;
    oids.push_back(value);
  }
  return oids;
}

Volatility VolatilityOf(char c) {
  return c == 'i' ? Volatility::kImmutable : c == 's' ? Volatility::kStable : Volatility::kVolatile;
}

Status RefuseForType(EvalContext& context, Args, Datum*) {
  std::string types;
  for (const Oid type : context.argument_types) types.append(types.empty() ? "" : " and ").append(TypeName(type));
  return UnsupportedError("this function or operator of " + types);
}

// The send functions of all types: the binary format of the protocol.
Status SendValue(EvalContext& context, Args args, Datum* out) {
  std::string bytes;
  AppendBinary(context.argument_types[0], args[0], bytes);
  return SetText(bytes, out);
}

}  // namespace

FunctionCatalog::FunctionCatalog() : rep_(std::make_unique<Rep>()) {}
FunctionCatalog::~FunctionCatalog() = default;

class FunctionCatalogBuilder {
 public:
  std::shared_ptr<const FunctionCatalog> Build(std::span<const ExtraFunction> extra, uint32_t extensions) {
    std::vector<ExtensionContents> contents = AllExtensionContents();
    std::erase_if(contents, [&](const ExtensionContents& of) { return (extensions & of.bit) == 0; });
    RegisterBuiltIns();
    for (const ExtraFunction& e : extra) {
      ORRERY_ASSERT(e.evaluate != nullptr && IsBuiltinSymbol(e.symbol),
                    "ExtraFunction: evaluates a function of pg_proc");
      e.needs_argument_types ? table_.AddTyped(e.symbol, e.evaluate) : table_.Add(e.symbol, e.evaluate);
    }
    for (const auto rows : {BuiltinFunctions1(), BuiltinFunctions2(), BuiltinFunctions3(), ScalarFunctions(),
                            RangeFunctions(), CatalogFunctionRows(), JsonFunctions(), DocumentFunctions(),
                            LargeObjectFunctions(), InformationFunctionRows(), LaterFunctionRows(), IoFunctionRows()})
      for (const FunctionRow& row : rows) AddFunction(row);
    for (const SetFunctionRow& row : JsonSetFunctions()) AddSetFunction(row);
    for (const FunctionRow& row : JsonPredicateRows()) AddFunction(row);
    for (const FunctionRow& row : ServerAdditionRows()) AddFunction(row);
    for (const SetFunctionRow& row : ServerAdditionSetRows()) AddSetFunction(row);
    AddCatalogSetFunctions();
    for (const FunctionRow& row : OwnFunctionRows()) AddFunction(row);
    for (const ExtensionContents& of : contents) {
      of.add(table_);
      for (FunctionRow row : of.functions) {
        if ((extensions & ImmutableBitOf(row.oid)) != 0) row.volatility = 'i';
        AddFunction(row);
      }
      for (const SetFunctionRow& row : of.set_functions) AddSetFunction(row);
    }
    std::ranges::sort(rep().functions, {}, &Function::oid);
    for (const Function* f : rep().functions) {
      rep().by_name[f->name].push_back(f);
      rep().unsupported.erase(f->name);
    }
    AddArrayAggregates();
    AddOperatorsAndCasts(contents);
    return std::move(catalog_);
  }

 private:
  void RegisterBuiltIns() {
    RegisterIntegerFunctions(table_);
    RegisterFloatFunctions(table_);
    RegisterNumericFunctions(table_);
    RegisterStringFunctions(table_);
    RegisterStringFormatFunctions(table_);
    RegisterByteaFunctions(table_);
    RegisterEncodingFunctions(table_);
    RegisterPatternFunctions(table_);
    RegisterDateTimeOperators(table_);
    RegisterDateTimeFunctions(table_);
    RegisterFormattingFunctions(table_);
    RegisterRegexpFunctions(table_);
    RegisterSimilarFunctions(table_);
    RegisterDegreeFunctions(table_);
    RegisterSizeFunctions(table_);
    RegisterDateTimeOverlaps(table_);
    RegisterSessionFunctions(table_);
    RegisterCatalogFunctions(table_);
    RegisterInformationFunctions(table_);
    RegisterArrayFunctions(table_);
    RegisterLiteralFunctions(table_);
    RegisterHashFunctions(table_);
    RegisterEnumFunctions(table_);
    RegisterSequenceFunctions(table_);
    RegisterBitFunctions(table_);
    RegisterTimetzFunctions(table_);
    RegisterNetworkFunctions(table_);
    RegisterMacFunctions(table_);
    RegisterMoneyFunctions(table_);
    RegisterSystemNumberFunctions(table_);
    RegisterAdvisoryFunctions(table_);
    RegisterAclFunctions(table_);
    RegisterRangeFunctions(table_);
    RegisterNormalizeFunctions(table_);
    RegisterIndexProperties(table_);
    RegisterSearchValueFunctions(table_);
    RegisterSearchTextFunctions(table_);
    RegisterSearchRanks(table_);
    RegisterShapeFunctions(table_);
    RegisterXmlFunctions(table_);
    RegisterXpathFunctions(table_);
    RegisterLargeObjectFunctions(table_);
    RegisterServerAdditions(table_);
    RegisterLaterFunctions(table_);
    RegisterIoFunctions(table_);
    RegisterJsonPredicates(table_);
  }

  FunctionCatalog::Rep& rep() { return *catalog_->rep_; }

  static bool IsBuiltinSymbol(std::string_view symbol) {
    const auto has = [&](const FunctionRow& row) { return row.symbol == symbol; };
    return std::ranges::any_of(BuiltinFunctions1(), has) ||
           std::ranges::any_of(BuiltinFunctions2(), has) ||
           std::ranges::any_of(BuiltinFunctions3(), has) || std::ranges::any_of(ScalarFunctions(), has);
  }

  void AddOperatorsAndCasts(std::span<const ExtensionContents> extensions) {
    for (const OperatorRow& row : BuiltinOperators()) AddOperator(row);
    for (const OperatorRow& row : JsonOperators()) AddOperator(row);
    for (const OperatorRow& row : ScalarOperators()) AddOperator(row);
    for (const OperatorRow& row : RangeOperators()) AddOperator(row);
    for (const OperatorRow& row : DocumentOperators()) AddOperator(row);
    for (const ExtensionContents& of : extensions)
      for (const OperatorRow& row : of.operators) AddOperator(row);
    std::ranges::sort(rep().operators, {}, &Operator::oid);
    for (const CastRowData& row : BuiltinCasts()) AddCast(row);
    for (const CastRowData& row : JsonCasts()) AddCast(row);
    for (const CastRowData& row : ScalarCasts()) AddCast(row);
    for (const CastRowData& row : RangeCasts()) AddCast(row);
    for (const CastRowData& row : DocumentCasts()) AddCast(row);
    for (const ExtensionContents& of : extensions)
      for (const CastRowData& row : of.casts) AddCast(row);
    std::ranges::sort(rep().casts, {}, [](const FunctionCatalog::CastRow& c) { return std::pair(c.source, c.target); });
  }

  void AddFunction(const FunctionRow& row) {
    auto f = std::make_unique<Function>();
    f->oid = row.oid;
    f->name = row.name;
    f->arguments = ParseOids(row.arguments);
    f->result = row.result;
    f->volatility = VolatilityOf(row.volatility);
    f->strict = row.strict;
    f->variadic_any = row.variadic;
    f->defaults = row.defaults;
    f->cluster_version = row.cluster_version;
    if (row.kind == 'a') {
      f->kind = FunctionKind::kAggregate;
      f->aggregate = MakeAggregate(row.name, f->arguments, rep().aggregates);
      f->needs_argument_types = row.name.starts_with("json");
    } else if (const EvaluatorTable::Entry* entry = table_.Find(row.symbol)) {
      f->evaluate = entry->evaluate;
      f->needs_argument_types = entry->needs_argument_types;
    } else if (row.name.ends_with("send")) {
      f->evaluate = &SendValue;
      f->needs_argument_types = true;
    } else if (std::ranges::any_of(f->arguments, IsGeometricOrXml)) {
      // It stays an overload, or a literal would be taken for another type than in PostgreSQL.
      f->evaluate = &RefuseForType;
      f->needs_argument_types = true;
    }
    if (f->evaluate == nullptr && f->aggregate == nullptr && !OrderedSetOf(*f)) {
      rep().unsupported.insert(row.name);
      return;
    }
    AddCollatedForm(*f, row.symbol);
    if (auto form = MakeVariadicForm(*f, row.symbol)) rep().variadic_forms.emplace(f.get(), std::move(*form));
    rep().functions.push_back(f.get());
    rep().function_storage.push_back(std::move(f));
  }

  void AddCollatedForm(const Function& function, std::string_view symbol) {
    const auto is_text = [](Oid type) {
      return IsStringType(type) || type == kCitext || type == oid::kAnyarray || type == oid::kAnycompatible;
    };
    if (function.arguments.empty() || !is_text(function.arguments[0])) return;
    auto form = std::make_unique<CollatedFunction>();
    form->function = function;
    form->function.needs_argument_types = true;
    if (function.kind == FunctionKind::kAggregate) {
      form->use = CollatedFunction::Use::kOrder;
      form->function.aggregate = MakeCollatedExtreme(function.name, rep().aggregates);
      if (form->function.aggregate == nullptr) return;
    } else {
      const CollatedEvaluator* const evaluator = FindCollatedEvaluator(symbol);
      if (evaluator == nullptr) return;
      form->use = evaluator->use;
      if (evaluator->evaluate != nullptr) form->function.evaluate = evaluator->evaluate;
    }
    rep().collated.emplace(&function, std::move(form));
  }

  void AddCatalogSetFunctions() {
    AddSetFunction({4568, "pg_event_trigger_ddl_commands", "", 2249, 's', true, 0, true,
                    "classid:26 objid:26 objsubid:23 command_tag:25 object_type:25 schema_name:25 object_identity:25 "
                    "in_extension:16"});
    AddSetFunction({3566, "pg_event_trigger_dropped_objects", "", 2249, 's', true, 0, true,
                    "classid:26 objid:26 objsubid:23 original:16 normal:16 is_temporary:16 object_type:25 "
                    "schema_name:25 object_name:25 object_identity:25 address_names:1009 address_args:1009"});
    AddSetFunction({1689, "aclexplode", "1034", 2249, 's', true, 0, true,
                    "grantor:26 grantee:26 privilege_type:25 is_grantable:16"});
    AddSetFunction({2947, "txid_snapshot_xip", "2970", 20, 'i', true, 0, true, "", 24});
    AddSetFunction({5064, "pg_snapshot_xip", "5038", 5069, 'i', true, 0, true, "", 24});
    AddSetFunction({3035, "pg_listening_channels", "", 25, 's', true, 0, true, ""});
    AddSetFunction({2599, "pg_timezone_abbrevs", "", 2249, 's', true, 0, true, "abbrev:25 utc_offset:1186 is_dst:16"});
    AddSetFunction({2856, "pg_timezone_names", "", 2249, 's', true, 0, true,
                    "name:25 abbrev:25 utc_offset:1186 is_dst:16"});
    AddSetFunction({3423, "pg_partition_tree", "2205", 2249, 'v', true, 0, true,
                    "relid:2205 parentrelid:2205 isleaf:16 level:23", 19});
    AddSetFunction({6119, "pg_get_publication_tables", "25", 2249, 's', true, 0, true, "relid:26 attrs:22 qual:25"});
    AddSetFunction(
        {3786, "pg_create_logical_replication_slot", "19 19 16 16", 2249, 'v', true, 2, true, "slot_name:19 lsn:3220"});
    AddSetFunction(
        {3878, "pg_replication_slot_advance", "19 3220", 2249, 'v', true, 0, true, "slot_name:19 end_lsn:3220"});
    AddSetFunction({15499, "pg_input_error_info", "25 25", 2249, 's', true, 0, false,
                    "message:25 detail:25 hint:25 sql_error_code:25", 22});
    AddSetFunction({3441, "pg_control_system", "", 2249, 'v', true, 0, false,
                    "pg_control_version:23 catalog_version_no:23 system_identifier:20 pg_control_last_modified:1184",
                    26});
    AddSetFunction({3713, "ts_token_type", "26", 2249, 's', true, 0, true, "tokid:23 alias:25 description:25", 22});
    AddSetFunction({3714, "ts_token_type", "25", 2249, 's', true, 0, true, "tokid:23 alias:25 description:25", 22});
    AddSetFunction({3716, "ts_parse", "25 25", 2249, 's', true, 0, true, "tokid:23 token:25", 19});
    AddSetFunction(
        {3322, "tsvector_unnest", "3614", 2249, 'i', true, 0, true, "lexeme:25 positions:1005 weights:1009"});
    AddSetFunction({3425, "pg_partition_ancestors", "2205", 2205, 'v', true, 0, true, "relid:2205", 19});
  }

  void AddSetFunction(const SetFunctionRow& row) {
    auto f = std::make_unique<Function>();
    f->oid = row.oid;
    f->name = row.name;
    f->arguments = ParseOids(row.arguments);
    f->result = row.result;
    f->volatility = VolatilityOf(row.volatility);
    f->strict = row.strict && row.returns_set;  // else NULL gives one row of nulls
    f->defaults = row.defaults;
    f->cluster_version = row.cluster_version;
    f->rows = table_.FindRows(row.name);
    for (std::string_view rest = row.outputs; !rest.empty();) {
      const std::string_view output = rest.substr(0, rest.find(' '));
      const size_t colon = output.find(':');
      f->outputs.push_back({output.substr(0, colon), ParseOids(output.substr(colon + 1))[0]});
      rest.remove_prefix(std::min(output.size() + 1, rest.size()));
    }
    if (f->rows == nullptr) {
      rep().unsupported.insert(row.name);
      return;
    }
    rep().functions.push_back(f.get());
    rep().function_storage.push_back(std::move(f));
  }

  // array_agg keeps values, so each type of them has its own: overloads in the place of pg_proc's polymorphic row.
  void AddArrayAggregates() {
    constexpr Oid kArrayAgg = 2335;
    for (const TypeInfo& type : AllTypes()) {
      // Arrays aggregate to arrays of their own type.
      const bool is_array = type.element != oid::kInvalid && type.array_oid == oid::kInvalid;
      const Oid result = is_array ? type.oid : type.array_oid;
      if (result == oid::kInvalid || FindType(result) == nullptr) continue;
      if (type.kind == 'p' && type.oid != oid::kRecord && type.element != oid::kRecord) continue;
      auto f = std::make_unique<Function>();
      f->oid = kArrayAgg;
      f->name = "array_agg";
      f->arguments = {type.oid};
      f->result = result;
      f->kind = FunctionKind::kAggregate;
      f->strict = false;
      f->aggregate = MakeArrayAggregate(type.oid, rep().aggregates);
      rep().by_name[f->name].push_back(f.get());
      rep().function_storage.push_back(std::move(f));
    }
    rep().unsupported.erase("array_agg");
  }

  void AddCast(const CastRowData& row) {
    if (row.method == 'f' && catalog_->FindFunction(row.function) == nullptr) return;
    rep().casts.push_back({row.source, row.target, row.function, row.context, row.method});
  }

  void AddOperator(const OperatorRow& row) {
    const Function* const function = catalog_->FindFunction(row.function);
    if (function == nullptr) return;
    auto op = std::make_unique<Operator>();
    *op = {row.oid,  row.name,       row.left,    row.right,  row.result,
           function, row.commutator, row.negator, row.hashes, row.merges};
    rep().operators.push_back(op.get());
    rep().operators_by_name[row.name].push_back(op.get());
    rep().operator_storage.push_back(std::move(op));
  }

  std::shared_ptr<FunctionCatalog> catalog_{new FunctionCatalog};
  EvaluatorTable table_;
};

std::shared_ptr<const FunctionCatalog> BuildFunctionCatalog(std::span<const ExtraFunction> extra, uint32_t extensions) {
  return FunctionCatalogBuilder().Build(extra, extensions);
}

std::shared_ptr<const FunctionCatalog> FunctionCatalog::With(Additions additions) const {
  std::shared_ptr<FunctionCatalog> out(new FunctionCatalog);
  out->rep_ = rep_;
  out->additions_ = std::move(additions);
  return out;
}

const Function* FunctionCatalog::FindFunction(Oid oid) const {
  for (const Function* const added : additions_.cast_functions)
    if (added->oid == oid) return added;
  const auto it = std::ranges::lower_bound(rep_->functions, oid, {}, &Function::oid);
  return it != rep_->functions.end() && (*it)->oid == oid ? *it : nullptr;
}

const CollatedFunction* FunctionCatalog::FindCollated(const Function& function) const {
  const auto it = rep_->collated.find(&function);
  return it == rep_->collated.end() ? nullptr : it->second.get();
}

const Operator* FunctionCatalog::FindOperator(Oid oid) const {
  const auto it = std::ranges::lower_bound(rep_->operators, oid, {}, &Operator::oid);
  return it != rep_->operators.end() && (*it)->oid == oid ? *it : nullptr;
}

const Function* FunctionCatalog::FindVariadicForm(const Function& function) const {
  if (!function.variadic_any) return nullptr;
  if (function.arguments.back() != oid::kAny) return &function;
  const auto it = rep_->variadic_forms.find(&function);
  return it == rep_->variadic_forms.end() ? nullptr : &it->second;
}

std::span<const Function* const> FunctionCatalog::Overloads(std::string_view name) const {
  const auto it = rep_->by_name.find(name);
  if (it == rep_->by_name.end()) return {};
  return it->second;
}

std::span<const Operator* const> FunctionCatalog::OperatorOverloads(std::string_view name) const {
  const auto it = rep_->operators_by_name.find(name);
  if (it == rep_->operators_by_name.end()) return {};
  return it->second;
}

const Operator* FunctionCatalog::ExactOperator(std::string_view name, Oid left, Oid right) const {
  for (const Operator* op : OperatorOverloads(name)) {
    if (op->left == left && op->right == right) return op;
  }
  return nullptr;
}

std::span<const Function* const> FunctionCatalog::functions() const { return rep_->functions; }
std::span<const Operator* const> FunctionCatalog::operators() const { return rep_->operators; }
std::span<const FunctionCatalog::CastRow> FunctionCatalog::casts() const { return rep_->casts; }

const FunctionCatalog::CastRow* FunctionCatalog::FindCastRow(Oid source, Oid target) const {
  for (const CastRow& added : additions_.casts)
    if (added.source == source && added.target == target) return &added;
  const auto key = [](const CastRow& row) { return std::pair(row.source, row.target); };
  const auto it = std::ranges::lower_bound(rep_->casts, std::pair(source, target), {}, key);
  return it != rep_->casts.end() && key(*it) == std::pair(source, target) ? &*it : nullptr;
}

bool FunctionCatalog::IsKnownButUnsupported(std::string_view name) const {
  return rep_->unsupported.contains(name);
}

}  // namespace orrery::sql
