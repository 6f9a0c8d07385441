// CREATE, ALTER and DROP of functions, procedures, aggregates, operators, casts and event triggers.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/ddl/routine_commands.h"
#include "orrery/sql/catalog/search_configurations.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/overloads.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/version_22.h"
#include "sql/binder/ddl/definition_binder.h"
#include "sql/binder/routines/bind_routine_statements.h"
#include "sql/binder/routines/routine_resolver.h"
#include "sql/binder/routines/sql_functions.h"
#include "sql/binder/rules/rule_definition.h"
#include "sql/binder/stored_types.h"

namespace orrery::sql {

namespace {

StatusOr<Oid> ResolveRoutineType(BindContext& context, const ParsedRoutineType& type) {
  CatalogResolver catalog(context);
  ParsedTypeName name = type.name;
  name.position = -1;
  ASSIGN_OR_RETURN(const Type found, type.of_column ? catalog.TypeOfColumn(name) : catalog.ResolveType(name));
  return found.oid;
}

Status NoSuchRoutine(const ParsedRoutineName& name, const std::vector<Oid>& types) {
  const std::string kind = RoutineKindName(name.kind == RoutineKind::kRoutine ? RoutineKind::kFunction : name.kind);
  if (name.kind == RoutineKind::kCast)
    return {Code::kNotFound, "42704",
            "cast from type " + FormatType({types[0]}) + " to type " + FormatType({types[1]}) + " does not exist"};
  if (name.kind == RoutineKind::kEventTrigger)
    return {Code::kNotFound, "42704", kind + " \"" + name.names[0] + "\" does not exist"};
  if (name.kind == RoutineKind::kOperator)
    return {Code::kNotFound, "42883",
            "operator does not exist: " + (types.size() > 1 ? FormatType({types[0]}) + " " : "") + name.names.back() +
                " " + FormatType({types.back()})};
  const std::string text = CallText(name.names, {types});
  if (!name.arguments)
    return {Code::kNotFound, "42883",
            "could not find a " + kind + " named \"" + text.substr(0, text.size() - 2) + "\""};
  return {Code::kNotFound, "42883", kind + " " + text + " does not exist"};
}

StatusOr<std::vector<Oid>> ArgumentTypesOf(BindContext& context, const ParsedRoutineName& name) {
  std::vector<Oid> types;
  if (!name.arguments) return types;
  for (const ParsedRoutineType& type : *name.arguments) {
    if (type.name.empty()) continue;
    ASSIGN_OR_RETURN(types.emplace_back(), ResolveRoutineType(context, type));
  }
  return types;
}

// Whether the function of an extension is found with any schema before its name.
enum class ExtensionSchemas : uint8_t { kNone, kAny };

// Null if there is none.
const Function* FindNamedBuiltIn(BindContext& context, const ParsedRoutineName& name,
                                 ExtensionSchemas schemas = ExtensionSchemas::kNone) {
  const auto types = ArgumentTypesOf(context, name);
  if (!types.ok() || name.names.empty()) return nullptr;
  const bool is_in_schema = name.names.size() > 1 && name.names[0] != "pg_catalog";
  for (const Function* const function : context.options().functions.Overloads(name.names.back())) {
    if (is_in_schema && (schemas == ExtensionSchemas::kNone || ExtensionMarkOf(function->oid).empty())) continue;
    if (IsLaterFunction(*function)) continue;  // DROP … IF EXISTS means the user's own
    if (!name.arguments || function->arguments == *types) return function;
  }
  return nullptr;
}

class RoutineDefiner {
 public:
  RoutineDefiner(BindContext& context, ExpressionBinder& expressions, const CreateRoutine& create)
      : context_(context), expressions_(expressions), create_(create) {}

  StatusOr<RoutineDescriptor> Define(std::string_view statement) {
    out_.kind = create_.kind;
    if (!create_.names.empty()) out_.name = create_.names.back();
    if (create_.parameters.size() > kParametersMax)
      return context_.Error("54023", "functions cannot have more than 100 arguments");
    for (const ParsedRoutineParameter& parameter : create_.parameters) RETURN_IF_ERROR(AddParameter(parameter));
    if (!create_.result.name.empty()) {
      ASSIGN_OR_RETURN(out_.result, ResolveRoutineType(context_, create_.result));
    }
    switch (create_.kind) {
      case RoutineKind::kAggregate: RETURN_IF_ERROR(DefineAggregate()); break;
      case RoutineKind::kOperator: RETURN_IF_ERROR(DefineOperator()); break;
      case RoutineKind::kCast: RETURN_IF_ERROR(DefineCast()); break;
      case RoutineKind::kEventTrigger: RETURN_IF_ERROR(DefineEventTrigger()); break;
      case RoutineKind::kSearchConfiguration: break;
      default: RETURN_IF_ERROR(DefineFunction(statement));
    }
    return std::move(out_);
  }

 private:
  static constexpr size_t kParametersMax = 100;
  // A function that defines an aggregate, operator or cast.
  struct Support {
    Oid oid = 0;
    Oid result = 0;
    bool strict = false;
  };

  Status Invalid(const std::string& message) const { return context_.Error("42P13", message); }

  Status AddParameter(const ParsedRoutineParameter& parsed) {
    RoutineParameter added{parsed.name, 0, parsed.mode};
    ASSIGN_OR_RETURN(added.type, ResolveRoutineType(context_, parsed.type));
    const bool is_passed = added.is_input() || create_.kind == RoutineKind::kProcedure;
    const bool is_array = added.type == oid::kAnyarray || added.type == oid::kAnycompatiblearray ||
                          added.type == oid::kAny || ElementTypeOf(added.type) != 0;
    if (added.mode == ParameterMode::kVariadic && !is_array) return Invalid("VARIADIC parameter must be an array");
    for (const RoutineParameter& earlier : out_.parameters) {
      if (is_passed && earlier.mode == ParameterMode::kVariadic)
        return Invalid("VARIADIC parameter must be the last input parameter");
      const bool overlaps = (earlier.is_input() && added.is_input()) || (earlier.is_output() && added.is_output()) ||
                            create_.language == "plpgsql";
      if (overlaps && !added.name.empty() && earlier.name == added.name)
        return Invalid("parameter name \"" + added.name + "\" used more than once");
      if (!is_passed || parsed.default_value || earlier.default_sql.empty()) continue;
      return Invalid(added.is_input() ? "input parameters after one with a default value must also have defaults"
                                      : "procedure OUT parameters cannot appear after one with a default value");
    }
    if (parsed.default_value) {
      if (!added.is_input()) return Invalid("only input parameters can have default values");
      ColumnDescriptor column{.name = added.name, .type = added.type};
      if (IsPolymorphicType(added.type)) {
        ASSIGN_OR_RETURN(const ExprPtr value, expressions_.Bind(*parsed.default_value, Scope()));
        column.type = value->type.oid;
      }
      ASSIGN_OR_RETURN(added.default_sql,
                       DefinitionBinder(context_, expressions_).DefaultSql(parsed.default_value, column));
    }
    out_.parameters.push_back(std::move(added));
    return OkStatus();
  }

  Status DefineFunction(std::string_view statement) {
    out_.volatility = Volatility::kVolatile;
    out_.returns_set = create_.returns_set;
    out_.has_standard_body = create_.has_standard_body;
    if (create_.language.empty() && !out_.has_standard_body) return Invalid("no language specified");
    ASSIGN_OR_RETURN(out_.language, LanguageNamed(create_.language.empty() ? "sql" : create_.language));
    if (create_.body.has_value() == out_.has_standard_body)
      return Invalid(create_.body ? "duplicate function body specified" : "no function body specified");
    if (out_.has_standard_body && out_.language != RoutineLanguage::kSql)
      return Invalid("inline SQL function body only valid for language SQL");
    out_.body = create_.body ? *create_.body : std::string(StandardBodyOf(statement));
    Oid implied = 0;
    for (const RoutineParameter& parameter : out_.parameters)
      if (parameter.is_output()) implied = implied == 0 ? parameter.type : oid::kRecord;
    if (out_.kind == RoutineKind::kProcedure) implied = implied == 0 ? oid::kVoid : oid::kRecord;
    if (out_.result == 0) out_.result = implied;
    if (out_.result == 0) return Invalid("function result type must be specified");
    if (implied != 0 && implied != out_.result)
      return Invalid("function result type must be " + FormatType({implied}) + " because of OUT parameters");
    RETURN_IF_ERROR(CheckPseudoTypes());
    return out_.has_standard_body ? CheckBody(context_, out_) : OkStatus();
  }

  Status CheckPseudoTypes() const {
    const bool is_sql = out_.language == RoutineLanguage::kSql;
    const auto is_pseudo = [](Oid type) { return FindType(type)->kind == 'p' && !IsPolymorphicType(type); };
    bool is_open = IsPolymorphicType(out_.result);
    for (const RoutineParameter& parameter : out_.parameters) {
      is_open = is_open || IsPolymorphicType(parameter.type);
      if (!is_pseudo(parameter.type) || (parameter.type == oid::kRecord && (!is_sql || !parameter.is_input())))
        continue;
      const std::string type = FormatType({parameter.type});
      return is_sql ? Invalid("SQL functions cannot have arguments of type " + type)
                    : context_.Error("0A000", "PL/pgSQL functions cannot accept type " + type);
    }
    if (is_open && std::ranges::none_of(out_.InputTypes(), IsPolymorphicType))
      return Invalid("cannot determine result data type");
    if (!is_sql && (out_.result == oid::kTrigger || out_.result == oid::kEventTrigger)) {
      if (out_.returns_set) return Invalid("trigger functions cannot return sets");
      return out_.parameters.empty() ? OkStatus() : Invalid("trigger functions cannot have declared arguments");
    }
    if (!is_pseudo(out_.result) || out_.result == oid::kRecord || out_.result == oid::kVoid) return OkStatus();
    return context_.Error(is_sql ? "42P13" : "0A000", std::string(is_sql ? "SQL" : "PL/pgSQL") +
                                                          " functions cannot return type " + FormatType({out_.result}));
  }

  const CreateRoutine::Attribute* Given(std::string_view name) const {
    const auto found = std::ranges::find(create_.attributes, name, &CreateRoutine::Attribute::name);
    return found == create_.attributes.end() ? nullptr : &*found;
  }

  // Stores the `kept` attributes as text, and refuses all that are in neither list.
  Status TakeAttributes(std::initializer_list<std::string_view> read, std::initializer_list<std::string_view> kept) {
    for (const CreateRoutine::Attribute& attribute : create_.attributes) {
      if (std::ranges::count(read, attribute.name) > 0) continue;
      if (std::ranges::count(kept, attribute.name) == 0)
        return UnsupportedError(RoutineKindName(out_.kind) + " attribute \"" + attribute.name + "\"");
      if (attribute.text != "false" || attribute.name == "initcond")
        out_.attributes.push_back(attribute.name + "=" + attribute.text);
    }
    return OkStatus();
  }

  bool IsSameForm(Oid source, Oid target) const {
    const auto path = FindCast(context_.options().functions, source, {target}, CastContext::kImplicit);
    return source == target || (path.ok() && path->method == CastPath::Method::kRelabel && path->domain_type == 0);
  }

  // The function must accept the types without conversion. They may be polymorphic themselves.
  StatusOr<Support> FindSupport(const std::vector<std::string>& name, const std::vector<Oid>& types) const {
    const FunctionCatalog& functions = context_.options().functions;
    std::vector<std::vector<Oid>> signatures;
    std::vector<Support> found;
    const auto add = [&](const std::vector<Oid>& signature, Support support) {
      if (signature.size() != types.size() || std::ranges::count(signatures, signature) > 0) return;
      signatures.push_back(signature);
      found.push_back(support);
    };
    for (const Function* const function : functions.Overloads(name.back())) {
      const bool is_meant =
          name.size() == 1 || name[0] == "pg_catalog" || expressions_.functions().IsOfExtension(name.back());
      if (is_meant && function->evaluate) add(function->arguments, {function->oid, function->result, function->strict});
    }
    ASSIGN_OR_RETURN(const std::vector<RoutinePtr> visible, RoutineResolver(context_).Visible(name));
    for (const RoutinePtr& routine : visible) {
      if (routine->kind == RoutineKind::kFunction && !routine->returns_set)
        add(routine->InputTypes(), {routine->id, routine->result, routine->strict});
    }
    // Before PostgreSQL 14, array_append and its like took anyarray. Older dumps rely on that.
    std::vector<Oid> compatible = types;
    std::ranges::replace(compatible, oid::kAnyarray, oid::kAnycompatiblearray);
    std::ranges::replace(compatible, oid::kAnyelement, oid::kAnycompatible);
    if (compatible != types && signatures == std::vector<std::vector<Oid>>{compatible} &&
        found[0].result == compatible[0])
      return Support{found[0].oid, types[0], found[0].strict};
    const std::vector<size_t> best = BestSignatures(functions, signatures, types);
    if (best.size() != 1) return context_.Error("42883", "function " + CallText(name, {types}) + " does not exist");
    Support support = found[best[0]];
    std::vector<Oid> wanted = signatures[best[0]];
    if (wanted == types) return support;
    RETURN_IF_ERROR(ResolvePolymorphicTypes(functions, wanted, types, {&support.result, 1}));
    RETURN_IF_ERROR(ResolvePolymorphicTypes(functions, signatures[best[0]], types, wanted));
    if (std::ranges::equal(types, wanted, [&](Oid a, Oid b) { return IsSameForm(a, b); })) return support;
    return context_.Error("42804", "function " + CallText(name, {wanted}) + " requires run-time type coercion");
  }

  Status AddTypeGivenAs(std::string_view attribute) {
    if (Given(attribute) == nullptr || Given(attribute)->text == "any" || Given(attribute)->text == "ANY")
      return OkStatus();
    ASSIGN_OR_RETURN(out_.parameters.emplace_back().type, ResolveRoutineType(context_, Given(attribute)->value));
    return OkStatus();
  }

  Status DefineAggregate() {
    RETURN_IF_ERROR(TakeAttributes({"basetype", "sfunc", "stype", "finalfunc", "combinefunc", "parallel"},
                                   {"initcond", "finalfunc_extra", "finalfunc_modify", "sspace", "sortop"}));
    for (const std::string needed : {"stype", "sfunc"})
      if (Given(needed) == nullptr) return Invalid("aggregate " + needed + " must be specified");
    RETURN_IF_ERROR(AddTypeGivenAs("basetype"));
    if (Given("parallel") != nullptr) out_.parallel = Given("parallel")->text;
    ASSIGN_OR_RETURN(out_.state_type, ResolveRoutineType(context_, Given("stype")->value));
    std::vector<Oid> types = out_.InputTypes();
    const bool is_open = IsPolymorphicType(out_.state_type);
    if (is_open && std::ranges::none_of(types, IsPolymorphicType))
      return Invalid("cannot determine transition data type");
    types.insert(types.begin(), out_.state_type);
    for (const Oid type : types)
      if (FindType(type)->kind == 'p' && !IsPolymorphicType(type))
        return UnsupportedError("an aggregate over type " + FormatType({type}));
    ASSIGN_OR_RETURN(const Support transition, FindSupport(Given("sfunc")->value.name.names, types));
    if (transition.result != out_.state_type)
      return context_.Error("42804", "return type of transition function " + Given("sfunc")->text + " is not " +
                                         FormatType({out_.state_type}));
    if (const auto initial = out_.Attribute("initcond")) {
      if (!is_open) RETURN_IF_ERROR(ParseBounded({out_.state_type}, *initial, context_.options().format).status());
    } else if (transition.strict &&
               (types.size() < 2 || (is_open ? types[1] != types[0] : !IsSameForm(types[1], types[0])))) {
      return Invalid(
          "must not omit initial value when transition function is strict and transition type is not compatible with "
          "input type");
    }
    out_.function = transition.oid;
    out_.result = out_.state_type;
    if (Given("combinefunc") != nullptr) {
      ASSIGN_OR_RETURN(const Support combine,
                       FindSupport(Given("combinefunc")->value.name.names, {types[0], types[0]}));
      out_.combine_function = combine.oid;
    }
    if (Given("finalfunc") == nullptr) return OkStatus();
    if (!out_.Attribute("finalfunc_extra")) types.resize(1);
    ASSIGN_OR_RETURN(const Support last, FindSupport(Given("finalfunc")->value.name.names, types));
    out_.final_function = last.oid;
    out_.result = last.result;
    return OkStatus();
  }

  Status DefineOperator() {
    RETURN_IF_ERROR(TakeAttributes({"leftarg", "rightarg", "function", "procedure"},
                                   {"commutator", "negator", "restrict", "join", "hashes", "merges"}));
    const auto* const function = Given("function") != nullptr ? Given("function") : Given("procedure");
    if (function == nullptr) return Invalid("operator function must be specified");
    RETURN_IF_ERROR(AddTypeGivenAs("leftarg"));
    RETURN_IF_ERROR(AddTypeGivenAs("rightarg"));
    if (out_.parameters.empty()) return Invalid("operator argument types must be specified");
    if (Given("rightarg") == nullptr) return Invalid("operator right argument type must be specified");
    ASSIGN_OR_RETURN(const Support support, FindSupport(function->value.name.names, out_.InputTypes()));
    out_.function = support.oid;
    out_.result = support.result;
    const bool compares = out_.name == "=" || out_.name == "<>" || out_.name == "<" || out_.name == ">" ||
                          out_.name == "<=" || out_.name == ">=";
    return compares && out_.result != oid::kBool
               ? UnsupportedError("a comparison operator that does not return boolean")
               : OkStatus();
  }

  Status DefineCast() {
    RETURN_IF_ERROR(TakeAttributes({}, {"context"}));
    const Oid source = out_.parameters[0].type;
    for (const Oid type : {source, out_.result}) {
      if (FindType(type)->kind == 'p')
        return context_.Error("42809", (type == source ? "source data type " : "target data type ") +
                                           FormatType({type}) + " is a pseudo-type");
    }
    if (source == out_.result) return context_.Error("42P17", "source data type and target data type are the same");
    if (context_.options().functions.FindCastRow(source, out_.result) != nullptr)
      return context_.Error("42710", "cast from type " + FormatType({source}) + " to type " +
                                         FormatType({out_.result}) + " already exists");
    if (create_.function.names.empty()) return OkStatus();
    Function function;
    if (const Function* const built_in = FindNamedBuiltIn(context_, create_.function)) {
      if (!built_in->evaluate || built_in->needs_argument_types || built_in->arguments.size() > 2)
        return UnsupportedError("a cast by function " + std::string(built_in->name));
      function = *built_in;
    } else {
      ASSIGN_OR_RETURN(const RoutinePtr routine, FindNamedRoutine(context_, create_.function));
      if (routine->returns_set || routine->kind != RoutineKind::kFunction)
        return context_.Error("42P17", "cast function must be a normal function");
      function = {.oid = routine->id, .arguments = routine->InputTypes(), .result = routine->result};
    }
    const std::vector<Oid>& arguments = function.arguments;
    if (arguments.empty() || arguments.size() > 3)
      return context_.Error("42P17", "cast function must take one to three arguments");
    if (IsPolymorphicType(arguments[0])) return UnsupportedError("a cast by a polymorphic function");
    if (!IsSameForm(source, arguments[0]))
      return context_.Error("42P17",
                            "argument of cast function must match or be binary-coercible from source data type");
    if (arguments.size() > 1 && arguments[1] != oid::kInt4)
      return context_.Error("42P17", "second argument of cast function must be type integer");
    if (arguments.size() > 2 && arguments[2] != oid::kBool)
      return context_.Error("42P17", "third argument of cast function must be type boolean");
    if (!IsSameForm(function.result, out_.result))
      return context_.Error("42P17",
                            "return data type of cast function must match or be binary-coercible to target data type");
    out_.function = function.oid;
    const RoutineUses* const uses = context_.options().routine_uses;
    const bool has_older_nodes = uses != nullptr && !uses->has_version_26;
    if (function.oid >= kFirstUserOid && arguments.size() == 1 && !has_older_nodes)
      out_.attributes.push_back(std::string(kAlwaysStoredAsCall) + "=call");
    return OkStatus();
  }

  Status DefineEventTrigger() {
    out_.body = create_.body.value_or("");
    if (out_.body == "table_rewrite") return UnsupportedError("event table_rewrite");
    const bool is_login = out_.body == "login";
    if (is_login) context_.NeedVersion26();
    if (is_login && !create_.attributes.empty())
      return context_.Error("0A000", "tag filtering is not supported for login event triggers");
    if (!is_login && out_.body != "ddl_command_start" && out_.body != "ddl_command_end" && out_.body != "sql_drop")
      return context_.Error("42601", "unrecognized event name \"" + out_.body + "\"");
    for (const CreateRoutine::Attribute& filter : create_.attributes) {
      if (filter.name != "tag") return context_.Error("42601", "unrecognized filter variable \"" + filter.name + "\"");
      std::string& tag = out_.attributes.emplace_back("tag=");
      for (const char c : filter.text) tag += c >= 'a' && c <= 'z' ? char(c - 'a' + 'A') : c;
    }
    ASSIGN_OR_RETURN(const RoutinePtr function, FindNamedRoutine(context_, create_.function));
    out_.function = function->id;
    return function->result == oid::kEventTrigger
               ? OkStatus()
               : context_.Error("42P17", "function " + function->name + " must return type event_trigger");
  }

  BindContext& context_;
  ExpressionBinder& expressions_;
  const CreateRoutine& create_;
  RoutineDescriptor out_;
};

bool ChangesOnlyVolatility(const RoutineCommand& command) {
  const auto* const alter = std::get_if<AlterRoutine>(&command.statement->action);
  if (alter == nullptr || !alter->options) return false;
  const ParsedRoutineOptions& options = *alter->options;
  return (options.volatility.starts_with('i') || options.volatility.starts_with('s')) && options.parallel.empty() &&
         options.cost.empty() && options.rows.empty() && !options.strict && !options.security_definer &&
         !options.leakproof && options.settings.empty();
}

Status AddRoutineTarget(BindContext& context, const ParsedRoutineName& name, const DropRoutines* drop,
                        RoutineCommand& out) {
  if (name.kind == RoutineKind::kTrigger || name.kind == RoutineKind::kRule) return OkStatus();
  const auto found = FindNamedRoutine(context, name);
  if (found.ok()) {
    if (drop != nullptr && name.kind == RoutineKind::kFunction && (*found)->kind == RoutineKind::kAggregate)
      return context.Error("42809", "\"" + (*found)->name + "\" is an aggregate function")
          .WithHint("Use DROP AGGREGATE to drop aggregate functions.");
    out.targets.push_back((*found)->id);
    return OkStatus();
  }
  const std::string_view state = found.status().sqlstate();
  const auto schemas = drop == nullptr ? ExtensionSchemas::kAny : ExtensionSchemas::kNone;
  if (const Function* const built_in = state == "42883" ? FindNamedBuiltIn(context, name, schemas) : nullptr) {
    if (ImmutableBitOf(built_in->oid) != 0 && ChangesOnlyVolatility(out)) {
      out.extension_function = built_in->oid;
      return OkStatus();
    }
    if (drop == nullptr) return UnsupportedError(out.statement->command + " for a built-in function");
    return context.Error("2BP01", "cannot drop function " + CallText({&name.names.back(), 1}, {built_in->arguments}) +
                                      " because it is required by the database system");
  }
  if (drop == nullptr || !drop->if_exists || (state != "42883" && state != "42704" && state != "3F000"))
    return found.status();
  std::string message(found.status().message());
  if (state == "42883") {  // the notice has the types as written
    message = RoutineKindName(name.kind) + " " + CallText(name.names, {});
    message.pop_back();
    for (const ParsedRoutineType& type : name.arguments.value_or(std::vector<ParsedRoutineType>())) {
      for (size_t i = 0; i < type.name.names.size(); ++i)
        message += (i > 0 ? "." : message.ends_with('(') ? "" : ",") + type.name.names[i];
      if (type.name.array_dimensions > 0) message += "[]";
    }
    message += ") does not exist";
  }
  out.missing.push_back(std::move(message));
  return OkStatus();
}

}  // namespace

StatusOr<RoutinePtr> FindNamedRoutine(BindContext& context, const ParsedRoutineName& name) {
  const RoutineResolver resolver(context);
  const CatalogReader& catalog = context.options().catalog;
  const std::string schema = name.names.size() > 1 ? name.names[name.names.size() - 2] : "";
  if (!schema.empty() && !catalog.FindSchema(schema))
    return context.Error("3F000", "schema \"" + schema + "\" does not exist");
  ASSIGN_OR_RETURN(const std::vector<Oid> types, ArgumentTypesOf(context, name));
  if (name.kind == RoutineKind::kSearchConfiguration) {
    ASSIGN_OR_RETURN(const AccessPtr access, context.options().catalog.FindAccess(context.runtime_context()));
    const SearchNames names(*access, catalog.database(), catalog.SearchPath());
    ASSIGN_OR_RETURN(const Oid found, names.Find(kRegconfig, name.names, context.options().role));
    if (found < kFirstUserOid) return UnsupportedError("changing a built-in text search configuration");
    return FindRoutine(*access, found);
  }
  if (resolver.routines() == nullptr) return NoSuchRoutine(name, types);
  if (name.kind == RoutineKind::kCast || name.kind == RoutineKind::kEventTrigger) {
    for (const RoutinePtr& routine : resolver.routines()->Named(name.names.empty() ? "" : name.names[0])) {
      if (routine->kind != name.kind || routine->database != catalog.database()) continue;
      if (types.empty() || (routine->parameters[0].type == types[0] && routine->result == types[1])) return routine;
    }
    return NoSuchRoutine(name, types);
  }
  ASSIGN_OR_RETURN(std::vector<RoutinePtr> found, resolver.Visible(name.names));
  const auto is_of_kind = [&](const RoutinePtr& routine) {
    return name.kind == routine->kind || name.kind == RoutineKind::kRoutine ||
           (name.kind == RoutineKind::kFunction && routine->kind == RoutineKind::kAggregate);
  };
  std::erase_if(found, [&](const RoutinePtr& routine) {
    if (!name.arguments) return !is_of_kind(routine);
    return routine->InputTypes() != types &&
           !(routine->kind == RoutineKind::kProcedure &&
             std::ranges::equal(routine->parameters, types, {}, &RoutineParameter::type));
  });
  if (found.empty()) return NoSuchRoutine(name, types);
  const std::string kind = RoutineKindName(name.kind);
  if (size_t(std::ranges::count(found, found[0]->InputTypes(), &RoutineDescriptor::InputTypes)) < found.size()) {
    return context.Error("42725", kind + " name \"" + name.names.back() + "\" is not unique")
        .WithHint("Specify the argument list to select the " + kind + " unambiguously.");
  }
  if (is_of_kind(found[0])) return found[0];
  const std::string text = CallText(name.names, {types});
  return context.Error("42809", name.kind == RoutineKind::kAggregate ? "function " + text + " is not an aggregate"
                                                                     : text + " is not a " + kind);
}

StatusOr<std::optional<BoundDdl>> BindRoutineStep(BindContext& context, ExpressionBinder& expressions,
                                                  const ParsedStatement& statement, SchemaSteps& steps) {
  if (steps.next++ > 0) return std::optional<BoundDdl>();
  context.mode().folds = false;
  const auto out = std::make_shared<RoutineCommand>(RoutineCommand{std::get<RoutineStatementPtr>(statement.node)});
  if (const auto* const create = RoutineActionOf<CreateRoutine>(statement.node)) {
    ASSIGN_OR_RETURN(out->made, RoutineDefiner(context, expressions, *create).Define(statement.text()));
    out->options = create->options;
  } else if (const auto* const trigger = RoutineActionOf<CreateTrigger>(statement.node)) {
    ASSIGN_OR_RETURN(out->trigger, BindTrigger(context, expressions, *trigger));
  } else if (RoutineActionOf<CreateRule>(statement.node) != nullptr) {
    ASSIGN_OR_RETURN(out->rule, DefineRule(context, expressions.catalog(), statement));
  } else if (const auto* const alter = RoutineActionOf<AlterRoutine>(statement.node)) {
    RETURN_IF_ERROR(AddRoutineTarget(context, alter->target, nullptr, *out));
    out->options = alter->options.value_or(ParsedRoutineOptions());
  } else if (const auto* const drop = RoutineActionOf<DropRoutines>(statement.node)) {
    for (const ParsedRoutineName& name : drop->targets) RETURN_IF_ERROR(AddRoutineTarget(context, name, drop, *out));
  }
  return std::optional(BoundDdl{.command = RoutineCommandPtr(out), .validations = {}});
}

Status CheckRoutineBody(const BinderOptions& options, const runtime::Context& context, RoutineDescriptor routine) {
  BindContext binding(options, context, "", {}, 0);
  routine.statements.clear();  // it is the text that is checked
  return CheckBody(binding, routine);
}

}  // namespace orrery::sql
