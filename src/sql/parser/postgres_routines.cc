// Statements about routines and triggers in PostgreSQL's raw parse tree.
#include <charconv>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/parser/parsed_routines.h"
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {

namespace {

std::optional<RoutineKind> RoutineKindOf(::ObjectType type) {
  switch (type) {
    case OBJECT_FUNCTION: return RoutineKind::kFunction;
    case OBJECT_PROCEDURE: return RoutineKind::kProcedure;
    case OBJECT_ROUTINE: return RoutineKind::kRoutine;
    case OBJECT_AGGREGATE: return RoutineKind::kAggregate;
    case OBJECT_OPERATOR: return RoutineKind::kOperator;
    case OBJECT_CAST: return RoutineKind::kCast;
    case OBJECT_TRIGGER: return RoutineKind::kTrigger;
    case OBJECT_RULE: return RoutineKind::kRule;
    case OBJECT_EVENT_TRIGGER: return RoutineKind::kEventTrigger;
    case OBJECT_TSCONFIGURATION: return RoutineKind::kSearchConfiguration;
    default: return std::nullopt;
  }
}

class RoutineConverter {
 public:
  using Result = std::optional<ParsedNode>;
  RoutineConverter(ConversionState& state, PostgresQueryTree& queries) : state_(state), queries_(queries) {}

  Result Convert(const ::Node* node) {
    switch (nodeTag(node)) {
      case T_CreateFunctionStmt: return Function(As<::CreateFunctionStmt>(node));
      case T_DefineStmt: return Define(As<::DefineStmt>(node));
      case T_CreateCastStmt: return Cast(As<::CreateCastStmt>(node));
      case T_CreateTrigStmt: return Trigger(As<::CreateTrigStmt>(node));
      case T_CreateEventTrigStmt: return EventTrigger(As<::CreateEventTrigStmt>(node));
      case T_AlterTSConfigurationStmt: return Mapping(As<::AlterTSConfigurationStmt>(node));
      case T_DropStmt: return Drop(As<::DropStmt>(node));
      case T_DoStmt: return Do(As<::DoStmt>(node));
      case T_CallStmt: return Make("CALL", CallProcedure{queries_.Expression(AsNode(As<::CallStmt>(node)->funccall))});
      case T_GrantStmt: return GrantOnLargeObjects(As<::GrantStmt>(node));
      case T_AlterOwnerStmt: {
        const auto* const alter = As<::AlterOwnerStmt>(node);
        if (alter->objectType != OBJECT_LARGEOBJECT) return Alter(node);
        return Make("ALTER LARGE OBJECT",
                    AlterLargeObjects{.objects = {LargeObjectOf(alter->object)}, .roles = {RoleOf(alter->newowner)}});
      }
      default: return Alter(node);
    }
  }

 private:
  static const ::Node* AsNode(const void* node) { return static_cast<const ::Node*>(node); }
  static Result Make(std::string command, decltype(RoutineStatement::action) action) {
    return ParsedNode(
        std::make_shared<const RoutineStatement>(RoutineStatement{std::move(command), std::move(action)}));
  }

  ParsedRoutineType TypeOf(const ::TypeName* node) {
    if (node == nullptr) return {};
    ::TypeName plain = *node;
    plain.setof = plain.pct_type = false;
    return {queries_.TypeName(&plain), node->pct_type};
  }

  ParsedRoutineName NameOf(RoutineKind kind, const ::Node* node) {
    ParsedRoutineName out{.kind = kind};
    const ::List* types = As<::List>(node);
    if (kind == RoutineKind::kSearchConfiguration) return {kind, Strings(As<::List>(node))};
    if (kind == RoutineKind::kEventTrigger) {
      out.names = {ValueText(node)};
      return out;
    }
    if (kind == RoutineKind::kTrigger || kind == RoutineKind::kRule) {
      const std::vector<std::string> names = Strings(As<::List>(node));
      out.names = {names.back()};
      out.table.name = names[names.size() - 2];
      if (names.size() > 2) out.table.schema = names[names.size() - 3];
      return out;
    }
    if (kind != RoutineKind::kCast) {
      const auto* const routine = As<::ObjectWithArgs>(node);
      out.names = Strings(routine->objname);
      if (routine->args_unspecified) return out;
      types = routine->objargs;
    }
    auto& arguments = out.arguments.emplace();
    for (int i = 0; i < list_length(types); ++i) arguments.push_back(TypeOf(Element<::TypeName>(types, i)));
    return out;
  }

  void Parameters(const ::List* list, CreateRoutine& out) {
    for (int i = 0; i < list_length(list); ++i) {
      const auto* const node = Element<::FunctionParameter>(list, i);
      ParsedRoutineParameter& parameter = out.parameters.emplace_back();
      parameter.name = Text(node->name);
      parameter.type = TypeOf(node->argType);
      if (node->argType->setof) state_.Fail({Code::kInvalidArgument, "42P13", "functions cannot accept set arguments"});
      if (node->mode == FUNC_PARAM_OUT) parameter.mode = ParameterMode::kOut;
      if (node->mode == FUNC_PARAM_INOUT) parameter.mode = ParameterMode::kInOut;
      if (node->mode == FUNC_PARAM_VARIADIC) parameter.mode = ParameterMode::kVariadic;
      if (node->mode == FUNC_PARAM_TABLE) parameter.mode = ParameterMode::kTable;
      if (node->defexpr != nullptr) parameter.default_value = queries_.Expression(node->defexpr);
    }
  }

  static ParsedRoutineOptions::Setting SettingOf(const ::VariableSetStmt* node) {
    ParsedRoutineOptions::Setting out{Text(node->name), std::nullopt, node->kind == VAR_SET_CURRENT};
    if (node->kind != VAR_SET_VALUE) return out;
    std::string& value = out.value.emplace();
    for (int i = 0; i < list_length(node->args); ++i) value += (i > 0 ? ", " : "") + SettingText(node, i);
    return out;
  }

  void Options(const ::List* list, CreateRoutine& routine) {
    ParsedRoutineOptions& out = routine.options;
    std::set<std::string> seen;
    for (int i = 0; i < list_length(list); ++i) {
      const auto* const option = Element<::DefElem>(list, i);
      const std::string name = Text(option->defname);
      if (name != "set" && !seen.insert(name).second)
        state_.SyntaxError("conflicting or redundant options", option->location);
      if (name == "as") routine.body = Strings(As<::List>(option->arg))[0];
      else if (name == "language") routine.language = ValueText(option->arg);
      else if (name == "volatility") out.volatility = ValueText(option->arg);
      else if (name == "parallel") out.parallel = ValueText(option->arg);
      else if (name == "cost") out.cost = ValueText(option->arg);
      else if (name == "rows") out.rows = ValueText(option->arg);
      else if (name == "strict") out.strict = As<::Boolean>(option->arg)->boolval;
      else if (name == "security") out.security_definer = As<::Boolean>(option->arg)->boolval;
      else if (name == "leakproof") out.leakproof = As<::Boolean>(option->arg)->boolval;
      else if (name == "set") out.settings.push_back(SettingOf(As<::VariableSetStmt>(option->arg)));
      else state_.Unsupported("function attribute " + name, option->location);
    }
  }

  Result Function(const ::CreateFunctionStmt* node) {
    CreateRoutine out;
    out.kind = node->is_procedure ? RoutineKind::kProcedure : RoutineKind::kFunction;
    out.replace = node->replace;
    out.names = Strings(node->funcname);
    Parameters(node->parameters, out);
    out.result = TypeOf(node->returnType);
    out.returns_set = node->returnType != nullptr && node->returnType->setof;
    out.has_standard_body = node->sql_body != nullptr;
    Options(node->options, out);
    return Make(node->is_procedure ? "CREATE PROCEDURE" : "CREATE FUNCTION", std::move(out));
  }

  Result Define(const ::DefineStmt* node) {
    const auto kind = RoutineKindOf(node->kind);
    if (!kind) return std::nullopt;
    CreateRoutine out;
    out.kind = *kind;
    out.replace = node->replace;
    out.names = Strings(node->defnames);
    if (list_length(node->args) == 2) {
      Parameters(Element<::List>(node->args, 0), out);
      if (Element<::Integer>(node->args, 1)->ival >= 0) state_.Unsupported("a user-defined ordered-set aggregate");
    }
    for (int i = 0; i < list_length(node->definition); ++i) {
      const auto* const option = Element<::DefElem>(node->definition, i);
      CreateRoutine::Attribute& attribute = out.attributes.emplace_back();
      attribute.name = Text(option->defname);
      if (option->arg == nullptr) attribute.value.name.names = {"true"};
      else if (IsA(option->arg, TypeName)) attribute.value = TypeOf(As<::TypeName>(option->arg));
      else if (IsA(option->arg, List)) attribute.value.name.names = Strings(As<::List>(option->arg));
      else attribute.value.name.names = {ValueText(option->arg)};
      attribute.text = attribute.value.name.names.back();
    }
    return Make(WithKind("CREATE", node->kind), std::move(out));
  }

  Result Cast(const ::CreateCastStmt* node) {
    CreateRoutine out;
    out.kind = RoutineKind::kCast;
    out.parameters.emplace_back().type = TypeOf(node->sourcetype);
    out.result = TypeOf(node->targettype);
    if (node->func != nullptr) out.function = NameOf(RoutineKind::kFunction, AsNode(node->func));
    else if (!node->inout) state_.Unsupported("CREATE CAST … WITHOUT FUNCTION");
    const char* const context = node->context == COERCION_IMPLICIT     ? "i"
                                : node->context == COERCION_ASSIGNMENT ? "a"
                                                                       : "e";
    out.attributes.push_back({"context", {}, context});
    return Make("CREATE CAST", std::move(out));
  }

  Result EventTrigger(const ::CreateEventTrigStmt* node) {
    CreateRoutine out;
    out.kind = RoutineKind::kEventTrigger;
    out.names = {Text(node->trigname)};
    out.body = Text(node->eventname);
    out.function.names = Strings(node->funcname);
    out.function.arguments.emplace();
    for (int i = 0; i < list_length(node->whenclause); ++i) {
      const auto* const filter = Element<::DefElem>(node->whenclause, i);
      for (const std::string& value : Strings(As<::List>(filter->arg)))
        out.attributes.push_back({Text(filter->defname), {}, value});
    }
    return Make("CREATE EVENT TRIGGER", std::move(out));
  }

  Result Trigger(const ::CreateTrigStmt* node) {
    constexpr int kBeforeBit = 2;
    CreateTrigger out;
    out.replace = node->replace;
    out.name = Text(node->trigname);
    out.table = queries_.TableName(node->relation);
    out.function = Strings(node->funcname);
    out.arguments = Strings(node->args);
    if (node->timing != 0) out.timing = node->timing == kBeforeBit ? TriggerTiming::kBefore : TriggerTiming::kInsteadOf;
    out.events = uint32_t(node->events);
    out.for_each_row = node->row;
    out.columns = Strings(node->columns);
    if (node->whenClause != nullptr) out.when = queries_.Expression(node->whenClause);
    for (int i = 0; i < list_length(node->transitionRels); ++i) {
      const auto* const transition = Element<::TriggerTransition>(node->transitionRels, i);
      if (!transition->isTable) state_.Unsupported("ROW variable naming in the REFERENCING clause");
      out.transitions.push_back({Text(transition->name), transition->isNew});
    }
    out.is_constraint = node->isconstraint;
    out.deferrable = node->deferrable;
    out.initially_deferred = node->initdeferred;
    if (node->constrrel != nullptr) state_.Unsupported("CREATE CONSTRAINT TRIGGER … FROM");
    if (out.is_constraint && out.replace) state_.Unsupported("CREATE OR REPLACE CONSTRAINT TRIGGER");
    return Make("CREATE TRIGGER", std::move(out));
  }

  Result Drop(const ::DropStmt* node) {
    const auto kind = RoutineKindOf(node->removeType);
    if (!kind) return std::nullopt;
    DropRoutines out{.targets = {}, .if_exists = node->missing_ok, .cascade = node->behavior == DROP_CASCADE};
    for (int i = 0; i < list_length(node->objects); ++i)
      out.targets.push_back(NameOf(*kind, Element<::Node>(node->objects, i)));
    return Make(WithKind("DROP", node->removeType), std::move(out));
  }

  uint32_t LargeObjectOf(const ::Node* number) {
    const std::string text(ValueText(number));
    uint32_t object = 0;
    const auto read = std::from_chars(text.data(), text.data() + text.size(), object);
    if (read.ec != std::errc() || read.ptr != text.data() + text.size())
      state_.Fail(Status(Code::kInvalidArgument, "22P02", "invalid input syntax for type oid: \"" + text + "\""));
    return object;
  }

  Result GrantOnLargeObjects(const ::GrantStmt* node) {
    if (node->objtype != OBJECT_LARGEOBJECT) return std::nullopt;
    if (node->grant_option || node->grantor != nullptr)
      state_.Unsupported("GRANT OPTION or GRANTED BY for a large object");
    AlterLargeObjects out{node->is_grant ? AlterLargeObjects::Kind::kGrant : AlterLargeObjects::Kind::kRevoke};
    out.select = out.update = node->privileges == nullptr;
    for (int i = 0; i < list_length(node->privileges); ++i) {
      const auto* const privilege = Element<::AccessPriv>(node->privileges, i);
      const std::string name = Text(privilege->priv_name);
      if ((name != "select" && name != "update") || privilege->cols != nullptr)
        state_.Fail(Status(Code::kInvalidArgument, "0LP01", "invalid privilege type " + name + " for large object"));
      (name == "select" ? out.select : out.update) = true;
    }
    for (int i = 0; i < list_length(node->objects); ++i)
      out.objects.push_back(LargeObjectOf(Element<::Node>(node->objects, i)));
    for (int i = 0; i < list_length(node->grantees); ++i)
      out.roles.push_back(RoleOf(Element<::RoleSpec>(node->grantees, i)));
    return Make(node->is_grant ? "GRANT" : "REVOKE", std::move(out));
  }

  Result Do(const ::DoStmt* node) {
    DoBlock out;
    std::set<std::string> seen;
    for (int i = 0; i < list_length(node->args); ++i) {
      const auto* const option = Element<::DefElem>(node->args, i);
      if (!seen.insert(Text(option->defname)).second)
        state_.SyntaxError("conflicting or redundant options", option->location);
      (Text(option->defname) == "as" ? out.body : out.language) = ValueText(option->arg);
    }
    if (!seen.contains("as")) state_.SyntaxError("no inline code specified", -1);
    return Make("DO", std::move(out));
  }

  Result Altered(::ObjectType type, const ::Node* object, AlterRoutine change) {
    const auto kind = RoutineKindOf(type);
    if (!kind) return std::nullopt;
    if (object != nullptr) change.target = NameOf(*kind, object);
    std::string command = change.comment ? "COMMENT" : WithKind("ALTER", type);
    return Make(std::move(command), std::move(change));
  }

  Result Mapping(const ::AlterTSConfigurationStmt* node) {
    using enum ParsedMappingChange::Kind;
    ParsedMappingChange change{.kind = node->replace    ? kReplace
                                       : node->override ? kAlter
                                                        : kAdd,
                               .tokens = Strings(node->tokentype),
                               .if_exists = node->missing_ok};
    if (node->kind == ALTER_TSCONFIG_DROP_MAPPING) change.kind = kDrop;
    for (int i = 0; i < list_length(node->dicts); ++i)
      change.dictionaries.push_back(Strings(Element<::List>(node->dicts, i)));
    return Altered(OBJECT_TSCONFIGURATION, AsNode(node->cfgname), {.target = {}, .mapping = std::move(change)});
  }

  Result Alter(const ::Node* node) {
    if (IsA(node, RenameStmt)) {
      const auto* const rename = As<::RenameStmt>(node);
      AlterRoutine out{.target = {}, .new_name = Text(rename->newname)};
      if (rename->renameType == OBJECT_TRIGGER || rename->renameType == OBJECT_RULE)
        out.target = {rename->renameType == OBJECT_RULE ? RoutineKind::kRule : RoutineKind::kTrigger,
                      {Text(rename->subname)},
                      {},
                      queries_.TableName(rename->relation)};
      return Altered(rename->renameType, rename->object, std::move(out));
    }
    if (IsA(node, AlterOwnerStmt)) {
      const auto* const alter = As<::AlterOwnerStmt>(node);
      return Altered(alter->objectType, alter->object, {.target = {}, .owner = RoleOf(alter->newowner)});
    }
    if (IsA(node, AlterObjectSchemaStmt)) {
      const auto* const alter = As<::AlterObjectSchemaStmt>(node);
      return Altered(alter->objectType, alter->object, {.target = {}, .new_schema = Text(alter->newschema)});
    }
    if (IsA(node, CommentStmt)) {
      const auto* const comment = As<::CommentStmt>(node);
      return Altered(comment->objtype, comment->object, {.target = {}, .comment = Text(comment->comment)});
    }
    if (IsA(node, AlterFunctionStmt)) {
      const auto* const alter = As<::AlterFunctionStmt>(node);
      CreateRoutine given;
      Options(alter->actions, given);
      return Altered(alter->objtype, AsNode(alter->func), {.target = {}, .options = given.options});
    }
    if (!IsA(node, AlterEventTrigStmt)) return std::nullopt;
    const auto* const alter = As<::AlterEventTrigStmt>(node);
    const auto firing = TriggerFiring(std::string_view("ODRA").find(alter->tgenabled));
    return Altered(OBJECT_EVENT_TRIGGER, nullptr,
                   {.target = {RoutineKind::kEventTrigger, {Text(alter->trigname)}}, .firing = firing});
  }

  ConversionState& state_;
  PostgresQueryTree& queries_;
};

}  // namespace

std::optional<ParsedNode> ConvertRoutineStatement(const ::Node* node, ConversionState& state,
                                                  PostgresQueryTree& queries) {
  return RoutineConverter(state, queries).Convert(node);
}

ParsedNode PostgresTree::RuleToCreate(const ::RuleStmt* node) {
  if (node->event == CMD_SELECT)
    return ParsedUnsupported{
        UnsupportedError("CREATE RULE … ON SELECT").WithHint("Use CREATE OR REPLACE VIEW instead.")};
  CreateRule out{node->replace, Text(node->rulename), queries_.TableName(node->relation)};
  if (node->event != CMD_INSERT) out.event = node->event == CMD_UPDATE ? TriggerEvent::kUpdate : TriggerEvent::kDelete;
  out.is_instead = node->instead;
  if (node->whereClause != nullptr) {
    const ::SelectStmt query{.type = T_SelectStmt, .whereClause = node->whereClause};
    out.condition = Nested(reinterpret_cast<const ::Node*>(&query));
  }
  for (int i = 0; i < list_length(node->actions); ++i)
    out.commands.push_back(Nested(Element<::Node>(node->actions, i)));
  return std::make_shared<const RoutineStatement>(RoutineStatement{"CREATE RULE", std::move(out)});
}

}  // namespace orrery::sql
