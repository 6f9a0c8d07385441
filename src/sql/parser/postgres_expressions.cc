// Expressions of PostgreSQL's raw parse tree (src/include/nodes/parsenodes.h and primnodes.h of PostgreSQL 17).
#include <charconv>

#include "orrery/sql/parser/cursor_words.h"
#include "orrery/sql/parser/type_modifiers.h"
#include "orrery/sql/types/special_form.h"
#include "sql/parser/postgres_forms.h"
#include "sql/parser/postgres_query_tree.h"

namespace orrery::sql {

std::vector<std::string> Strings(const ::List* list) {
  std::vector<std::string> out;
  for (int i = 0; i < list_length(list); ++i) {
    const auto* node = static_cast<const ::Node*>(list_nth(list, i));
    out.push_back(node && IsA(node, String) ? Text(strVal(node)) : "");
  }
  return out;
}

ParsedExprPtr PostgresQueryTree::Expression(const ::Node* node) {
  if (!node || !state_.status().ok()) return nullptr;
  const auto level = state_.EnterExpression();
  ParsedExprPtr out = state_.TooDeep() ? nullptr : ExpressionOfKind(node);
  if (!out || !state_.status().ok()) return nullptr;  // an operand that has failed is null
  out->in_routine = state_.limits().in_routine;
  out->is_stored = state_.limits().is_stored;
  return out;
}

void PostgresQueryTree::Expressions(const ::List* list, std::vector<ParsedExprPtr>& out) {
  out.reserve(out.size() + size_t(list_length(list)));
  for (int i = 0; i < list_length(list) && state_.status().ok(); ++i)
    out.push_back(Expression(static_cast<const ::Node*>(list_nth(list, i))));
}

ParsedExprPtr PostgresQueryTree::Make(P::Kind kind, int location, const ::List* args) {
  auto out = std::make_unique<P>(kind, location);
  Expressions(args, out->args);
  return out;
}

ParsedExprPtr PostgresQueryTree::ExpressionOfKind(const ::Node* node) {
  switch (nodeTag(node)) {
    case T_A_Const: return Constant(As<::A_Const>(node));
    case T_ColumnRef: return ColumnReference(As<::ColumnRef>(node));
    case T_ParamRef: return Parameter(As<::ParamRef>(node));
    case T_A_Expr: return Operator(As<::A_Expr>(node));
    case T_BoolExpr: return Boolean(As<::BoolExpr>(node));
    case T_BooleanTest: return Test(As<::BooleanTest>(node));
    case T_TypeCast: return Cast(As<::TypeCast>(node));
    case T_FuncCall: return Function(As<::FuncCall>(node));
    case T_CaseExpr: return Case(As<::CaseExpr>(node));
    case T_SubLink: return Sublink(As<::SubLink>(node));
    case T_SQLValueFunction: return Keyword(As<::SQLValueFunction>(node));
    case T_A_Indirection: return Indirection(As<::A_Indirection>(node));
    case T_NullTest: {
      const auto* test = As<::NullTest>(node);
      auto out = std::make_unique<P>(test->nulltesttype == IS_NULL ? P::Kind::kIsNull : P::Kind::kIsNotNull,
                                     test->location);
      out->args.push_back(Expression(reinterpret_cast<const ::Node*>(test->arg)));
      return out;
    }
    case T_CollateClause: {
      const auto* collate = As<::CollateClause>(node);
      auto out = std::make_unique<P>(P::Kind::kCollate, collate->location);
      out->args.push_back(Expression(collate->arg));
      out->names = Strings(collate->collname);
      return out;
    }
    case T_CoalesceExpr: {
      const auto* coalesce = As<::CoalesceExpr>(node);
      return Make(P::Kind::kCoalesce, coalesce->location, coalesce->args);
    }
    case T_MinMaxExpr: {
      const auto* minmax = As<::MinMaxExpr>(node);
      return Make(minmax->op == IS_GREATEST ? P::Kind::kGreatest : P::Kind::kLeast, minmax->location, minmax->args);
    }
    case T_RowExpr: return Make(P::Kind::kRow, As<::RowExpr>(node)->location, As<::RowExpr>(node)->args);
    case T_A_ArrayExpr:
      return Make(P::Kind::kArray, As<::A_ArrayExpr>(node)->location, As<::A_ArrayExpr>(node)->elements);
    case T_SetToDefault: return std::make_unique<P>(P::Kind::kDefault, As<::SetToDefault>(node)->location);
    case T_GroupingFunc:
      return Make(P::Kind::kGrouping, As<::GroupingFunc>(node)->location, As<::GroupingFunc>(node)->args);
    case T_XmlExpr: return Xml(As<::XmlExpr>(node));
    case T_XmlSerialize: return Xml(As<::XmlSerialize>(node));
    case T_CurrentOfExpr: {
      auto out = std::make_unique<P>(P::Kind::kKeyword);
      out->text = kCurrentOf;
      out->names = {Text(As<::CurrentOfExpr>(node)->cursor_name)};
      return out;
    }
    case T_MultiAssignRef: return state_.Unsupported("multiple-column assignment from a subquery");
    default: return PostgresForms(state_, *this).Json(node);
  }
}

ParsedExprPtr PostgresQueryTree::Constant(const ::A_Const* node) {
  if (node->isnull) return std::make_unique<P>(P::Kind::kNull, node->location);
  auto out = std::make_unique<P>(P::Kind::kInteger, node->location);
  switch (nodeTag(&node->val)) {
    case T_Integer: out->integer = node->val.ival.ival; break;
    case T_Float:
      out->kind = P::Kind::kDecimal;
      out->text = Text(node->val.fval.fval);
      break;
    case T_Boolean:
      out->kind = P::Kind::kBoolean;
      out->integer = node->val.boolval.boolval;
      break;
    case T_String:
      out->kind = P::Kind::kString;
      out->text = Text(node->val.sval.sval);
      break;
    default:  // B'101' comes as b101
      out->kind = P::Kind::kString;
      out->text = Text(node->val.bsval.bsval);
      out->type.names = {"pg_catalog", "bit"};
  }
  return out;
}

ParsedExprPtr PostgresQueryTree::Parameter(const ::ParamRef* node) {
  auto out = std::make_unique<P>(P::Kind::kParameter, node->location);
  out->integer = node->number;
  if (node->number < 1 || node->number > 65535)
    return state_.Fail(Status(Code::kInvalidArgument, "42P02", "there is no parameter $" + std::to_string(node->number))
                           .WithPosition(CharacterPosition(state_.query(), node->location)));
  if (node->number > parameter_count_) parameter_count_ = node->number;
  return out;
}

ParsedExprPtr PostgresQueryTree::ColumnReference(const ::ColumnRef* node) {
  auto out = std::make_unique<P>(P::Kind::kColumn, node->location);
  for (int i = 0; i < list_length(node->fields); ++i) {
    const auto* field = static_cast<const ::Node*>(list_nth(node->fields, i));
    if (IsA(field, A_Star)) out->kind = P::Kind::kStar;
    else out->names.push_back(Text(strVal(field)));
  }
  return out;
}

ParsedExprPtr PostgresQueryTree::Boolean(const ::BoolExpr* node) {
  const P::Kind kind = node->boolop == AND_EXPR  ? P::Kind::kAnd
                       : node->boolop == OR_EXPR ? P::Kind::kOr
                                                 : P::Kind::kNot;
  return Make(kind, node->location, node->args);
}

ParsedExprPtr PostgresQueryTree::Test(const ::BooleanTest* node) {
  auto out = std::make_unique<P>(P::Kind::kBooleanTest, node->location);
  switch (node->booltesttype) {
    case IS_TRUE: out->test = P::Test::kTrue; break;
    case IS_NOT_TRUE: out->test = P::Test::kNotTrue; break;
    case IS_FALSE: out->test = P::Test::kFalse; break;
    case IS_NOT_FALSE: out->test = P::Test::kNotFalse; break;
    case IS_UNKNOWN: out->test = P::Test::kUnknown; break;
    case IS_NOT_UNKNOWN: out->test = P::Test::kNotUnknown; break;
  }
  out->args.push_back(Expression(reinterpret_cast<const ::Node*>(node->arg)));
  return out;
}

static ParsedExprPtr BuiltInCall(const std::string& name, ParsedExprPtr argument, int location) {
  auto out = std::make_unique<ParsedExpr>(ParsedExpr::Kind::kFunction, location);
  out->names = {"pg_catalog", name};
  out->args.push_back(std::move(argument));
  return out;
}

ParsedExprPtr PostgresQueryTree::Xml(const ::XmlExpr* node) {
  const char* name = "xml_is_document";
  switch (node->op) {
    case IS_DOCUMENT: break;
    case IS_XMLPARSE: name = node->xmloption == XMLOPTION_DOCUMENT ? "xmlparse_document" : "xmlparse_content"; break;
    default: return PostgresForms(state_, *this).Xml(node);
  }
  return BuiltInCall(name, Expression(static_cast<const ::Node*>(list_nth(node->args, 0))), node->location);
}

ParsedExprPtr PostgresQueryTree::Xml(const ::XmlSerialize* node) {
  const std::string type = node->typeName->arrayBounds != nullptr ? "" : Strings(node->typeName->names).back();
  if (node->indent || (type != "text" && type != "varchar" && type != "bpchar"))
    return PostgresForms(state_, *this).XmlSerialize(node);
  const char* const name = node->xmloption == XMLOPTION_DOCUMENT ? "xmlserialize_document" : "xmlserialize_content";
  ParsedExprPtr text = BuiltInCall(name, Expression(node->expr), node->location);
  auto out = std::make_unique<P>(P::Kind::kCast, node->location);
  out->type = TypeName(node->typeName);
  if (type == "text") return text;
  if (!out->type.modifiers.empty()) {  // a value that is too long is an error, whereas the cast would truncate it
    text = BuiltInCall(type + "in", BuiltInCall("textout", std::move(text), -1), node->location);
    text->args.push_back(std::make_unique<P>(P::Kind::kInteger));
    text->args.emplace_back(std::make_unique<P>(P::Kind::kInteger))->integer = int64_t{out->type.modifiers[0]} + 4;
  }
  out->args.push_back(std::move(text));
  return out;
}

ParsedExprPtr PostgresQueryTree::Cast(const ::TypeCast* node) {
  auto out = std::make_unique<P>(P::Kind::kCast, node->location);
  out->args.push_back(Expression(node->arg));
  out->type = TypeName(node->typeName);
  return out;
}

// Returns nullopt unless the modifier is a constant or a name.
static std::optional<int32_t> TypeModifier(const ::Node* node) {
  if (IsA(node, ColumnRef)) {
    const ::List* const fields = As<::ColumnRef>(node)->fields;
    if (list_length(fields) == 1 && IsA(linitial(fields), String)) return kNonIntegerModifier;
  }
  const auto* const constant = As<::A_Const>(node);
  if (!IsA(node, A_Const) || constant->isnull) return std::nullopt;
  if (IsA(&constant->val, Integer)) return constant->val.ival.ival;
  if (IsA(&constant->val, Float)) return kNonIntegerModifier;
  if (!IsA(&constant->val, String)) return std::nullopt;
  const std::string_view text = constant->val.sval.sval;
  int32_t number = kNonIntegerModifier;
  return std::from_chars(text.begin(), text.end(), number).ptr == text.end() ? number : kNonIntegerModifier;
}

ParsedTypeName PostgresQueryTree::TypeName(const ::TypeName* node) {
  ParsedTypeName out;
  if (!node) return out;
  out.names = Strings(node->names);
  out.position = node->location;
  out.array_dimensions = list_length(node->arrayBounds);
  if (node->setof) state_.Unsupported("SETOF", node->location);
  if (node->pct_type) state_.Unsupported("%TYPE", node->location);
  for (int i = 0; i < list_length(node->typmods); ++i) {
    const std::optional<int32_t> modifier = TypeModifier(Element<::Node>(node->typmods, i));
    if (!modifier) {
      state_.SyntaxError("type modifiers must be simple constants or identifiers", node->location);
      return out;
    }
    out.modifiers.push_back(*modifier);
  }
  return out;
}

ParsedExprPtr PostgresQueryTree::Operator(const ::A_Expr* node) {
  P::Kind kind = P::Kind::kOperator;
  bool negated = false;
  switch (node->kind) {
    case AEXPR_OP:
    case AEXPR_LIKE:
    case AEXPR_ILIKE:
    case AEXPR_SIMILAR: break;
    case AEXPR_OP_ANY:
    case AEXPR_OP_ALL: kind = P::Kind::kAnyArray; break;
    case AEXPR_NOT_DISTINCT: negated = true; [[fallthrough]];
    case AEXPR_DISTINCT: kind = P::Kind::kDistinctFrom; break;
    case AEXPR_NULLIF: kind = P::Kind::kNullIf; break;
    case AEXPR_IN:
      kind = P::Kind::kIn;
      negated = Strings(node->name).at(0) == "<>";
      break;
    default: return Between(node);
  }
  auto out = std::make_unique<P>(kind, node->location);
  out->negated = negated;
  if (kind == P::Kind::kOperator || kind == P::Kind::kAnyArray) out->names = Strings(node->name);
  if (node->kind == AEXPR_OP_ALL) out->subquery_kind = P::SubqueryKind::kAll;
  if (node->kind == AEXPR_OP_ANY) out->subquery_kind = P::SubqueryKind::kAny;
  if (node->lexpr) out->args.push_back(Expression(node->lexpr));
  if (node->kind == AEXPR_IN) Expressions(reinterpret_cast<const ::List*>(node->rexpr), out->args);
  else out->args.push_back(Expression(node->rexpr));
  return out;
}

ParsedExprPtr PostgresQueryTree::Between(const ::A_Expr* node) {
  auto out = std::make_unique<P>(P::Kind::kBetween, node->location);
  out->negated = node->kind == AEXPR_NOT_BETWEEN || node->kind == AEXPR_NOT_BETWEEN_SYM;
  out->symmetric = node->kind == AEXPR_BETWEEN_SYM || node->kind == AEXPR_NOT_BETWEEN_SYM;
  out->args.push_back(Expression(node->lexpr));
  Expressions(reinterpret_cast<const ::List*>(node->rexpr), out->args);
  return out;
}

ParsedExprPtr PostgresQueryTree::Function(const ::FuncCall* node) {
  auto out = std::make_unique<P>(P::Kind::kFunction, node->location);
  out->variadic = node->func_variadic;
  out->names = Strings(node->funcname);
  out->integer = node->funcformat == COERCE_SQL_SYNTAX ? 1 : 0;  // whether it was written with keywords
  out->star = node->agg_star;
  out->distinct = node->agg_distinct;
  out->within_group = node->agg_within_group;
  for (int i = 0; i < list_length(node->args); ++i) {
    const auto* arg = static_cast<const ::Node*>(list_nth(node->args, i));
    if (IsA(arg, NamedArgExpr)) {
      const auto* named = As<::NamedArgExpr>(arg);
      out->arg_names.resize(size_t(i));
      out->arg_names.push_back(Text(named->name));
      out->args.push_back(Expression(reinterpret_cast<const ::Node*>(named->arg)));
      continue;
    }
    out->args.push_back(Expression(arg));
    if (!out->arg_names.empty() && out->args.back())
      return state_.SyntaxError("positional argument cannot follow named argument", out->args.back()->position);
  }
  out->order_by = SortItems(node->agg_order);
  out->filter = Expression(node->agg_filter);
  if (node->over) out->over = std::make_unique<ParsedWindow>(Window(node->over));
  if (state_.limits().is_stored && out->names.size() == 1) {  // there, the name cannot mean a user's function
    if (const std::optional<SpecialForm> form = FormOfPlainCall(out->names[0], out->args.size()))
      out->text = form->Encode();
  }
  return out;
}

// parsenodes.h: FRAMEOPTION_…
ParsedWindow PostgresQueryTree::Window(const ::WindowDef* node) {
  using Bound = ParsedWindow::Bound;
  ParsedWindow out;
  out.name = Text(node->name);
  out.position = node->location;
  out.base = Text(node->refname);
  Expressions(node->partitionClause, out.partition_by);
  out.order_by = SortItems(node->orderClause);
  const int options = node->frameOptions;
  out.has_frame = (options & FRAMEOPTION_NONDEFAULT) != 0;
  if (options & FRAMEOPTION_ROWS) out.mode = ParsedWindow::Mode::kRows;
  if (options & FRAMEOPTION_GROUPS) out.mode = ParsedWindow::Mode::kGroups;
  if (options & FRAMEOPTION_EXCLUDE_CURRENT_ROW) out.exclude = ParsedWindow::Exclude::kCurrentRow;
  if (options & FRAMEOPTION_EXCLUDE_GROUP) out.exclude = ParsedWindow::Exclude::kGroup;
  if (options & FRAMEOPTION_EXCLUDE_TIES) out.exclude = ParsedWindow::Exclude::kTies;
  out.start = options & FRAMEOPTION_START_UNBOUNDED_PRECEDING ? Bound::kUnboundedPreceding
              : options & FRAMEOPTION_START_OFFSET_PRECEDING  ? Bound::kPreceding
              : options & FRAMEOPTION_START_OFFSET_FOLLOWING  ? Bound::kFollowing
                                                              : Bound::kCurrentRow;
  out.end = options & FRAMEOPTION_END_UNBOUNDED_FOLLOWING ? Bound::kUnboundedFollowing
            : options & FRAMEOPTION_END_OFFSET_PRECEDING  ? Bound::kPreceding
            : options & FRAMEOPTION_END_OFFSET_FOLLOWING  ? Bound::kFollowing
                                                          : Bound::kCurrentRow;
  out.start_offset = Expression(node->startOffset);
  out.end_offset = Expression(node->endOffset);
  return out;
}

ParsedExprPtr PostgresQueryTree::Case(const ::CaseExpr* node) {
  auto out = std::make_unique<P>(P::Kind::kCase, node->location);
  out->args.push_back(Expression(reinterpret_cast<const ::Node*>(node->arg)));
  for (int i = 0; i < list_length(node->args); ++i) {
    const auto* when = static_cast<const ::CaseWhen*>(list_nth(node->args, i));
    out->args.push_back(Expression(reinterpret_cast<const ::Node*>(when->expr)));
    if (out->args.back()) out->args.back()->when_position = when->location;
    out->args.push_back(Expression(reinterpret_cast<const ::Node*>(when->result)));
  }
  out->args.push_back(Expression(reinterpret_cast<const ::Node*>(node->defresult)));
  return out;
}

ParsedExprPtr PostgresQueryTree::Sublink(const ::SubLink* node) {
  auto out = std::make_unique<P>(P::Kind::kSubquery, node->location);
  switch (node->subLinkType) {
    case EXISTS_SUBLINK: out->subquery_kind = P::SubqueryKind::kExists; break;
    case EXPR_SUBLINK: out->subquery_kind = P::SubqueryKind::kScalar; break;
    case ARRAY_SUBLINK: out->subquery_kind = P::SubqueryKind::kArray; break;
    case ANY_SUBLINK: out->subquery_kind = P::SubqueryKind::kAny; break;
    case ALL_SUBLINK: out->subquery_kind = P::SubqueryKind::kAll; break;
    default: return state_.Unsupported("this kind of subquery", node->location);
  }
  if (node->testexpr) out->args.push_back(Expression(node->testexpr));
  out->names = Strings(node->operName);  // empty for IN
  if (out->names.empty()) out->names.push_back("=");
  out->subquery = Select(node->subselect);
  return out;
}

ParsedExprPtr PostgresQueryTree::Keyword(const ::SQLValueFunction* node) {
  static constexpr const char* kNames[] = {
      "current_date",    "current_time",   "current_time",  "current_timestamp", "current_timestamp",
      "localtime",       "localtime",      "localtimestamp", "localtimestamp",   "current_role",
      "current_user",    "user",           "session_user",  "current_catalog",   "current_schema"};
  static_assert(SVFOP_CURRENT_DATE == 0 && SVFOP_CURRENT_SCHEMA == 14);
  auto out = std::make_unique<P>(P::Kind::kKeyword, node->location);
  out->text = kNames[node->op];
  out->integer = node->typmod;
  return out;
}

// The run of brackets that begins at `next` of the list; leaves `next` at its last.
ParsedExprPtr PostgresQueryTree::Subscripts(const ::List* steps, int& next, ParsedExprPtr of) {
  auto out = std::make_unique<P>(P::Kind::kSubscript, of->position);
  out->args.push_back(std::move(of));
  const int first = next;
  int end = first;
  for (; end < list_length(steps); ++end) {
    const auto* step = static_cast<const ::Node*>(list_nth(steps, end));
    if (!IsA(step, A_Indices)) break;
    out->slice = out->slice || As<::A_Indices>(step)->is_slice;
  }
  for (; next < end; ++next) {
    const auto* indices = As<::A_Indices>(static_cast<const ::Node*>(list_nth(steps, next)));
    if (out->slice && !indices->is_slice) {
      out->args.push_back(std::make_unique<P>(P::Kind::kInteger, out->position));
      out->args.back()->integer = 1;
    } else if (out->slice) {
      out->args.push_back(Expression(indices->lidx));
    }
    out->args.push_back(Expression(indices->uidx));
  }
  --next;
  return out;
}

ParsedExprPtr PostgresQueryTree::Indirection(const ::A_Indirection* node) {
  ParsedExprPtr out = Expression(node->arg);
  for (int i = 0; i < list_length(node->indirection) && out; ++i) {
    const auto* step = static_cast<const ::Node*>(list_nth(node->indirection, i));
    if (IsA(step, A_Indices)) {
      out = Subscripts(node->indirection, i, std::move(out));
      continue;
    }
    if (!IsA(step, String)) {  // (c).*
      auto star = std::make_unique<P>(P::Kind::kStar, out->position);
      star->args.push_back(std::move(out));
      return star;
    }
    auto field = std::make_unique<P>(P::Kind::kField, out->position);
    field->text = Text(strVal(step));
    field->args.push_back(std::move(out));
    out = std::move(field);
  }
  return out;
}

std::vector<ParsedSortItem> PostgresQueryTree::SortItems(const ::List* list) {
  std::vector<ParsedSortItem> out;
  for (int i = 0; i < list_length(list) && state_.status().ok(); ++i) {
    const auto* sort = static_cast<const ::SortBy*>(list_nth(list, i));
    ParsedSortItem& item = out.emplace_back();
    item.position = sort->location;
    if (sort->sortby_dir == SORTBY_ASC) item.direction = ParsedDirection::kAscending;
    if (sort->sortby_dir == SORTBY_DESC) item.direction = ParsedDirection::kDescending;
    if (sort->sortby_dir == SORTBY_USING) {
      const std::string by = Strings(sort->useOp).back();
      if (by != "<" && by != ">") {
        state_.Fail(Status(Code::kInvalidArgument, "42809", "operator " + by + " is not a valid ordering operator")
                        .WithHint("Ordering operators must be \"<\" or \">\" members of btree operator families.")
                        .WithPosition(CharacterPosition(state_.query(), sort->location)));
        return out;
      }
      item.direction = by == "<" ? ParsedDirection::kAscending : ParsedDirection::kDescending;
    }
    if (sort->sortby_nulls == SORTBY_NULLS_FIRST) item.nulls = ParsedNulls::kFirst;
    if (sort->sortby_nulls == SORTBY_NULLS_LAST) item.nulls = ParsedNulls::kLast;
    item.expr = Expression(sort->node);
  }
  return out;
}

}  // namespace orrery::sql
