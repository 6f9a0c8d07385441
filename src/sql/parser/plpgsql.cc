// A recursive-descent parser for PL/pgSQL.
#include "orrery/sql/parser/plpgsql.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/parser/parser.h"
#include "sql/parser/plpgsql_reader.h"

namespace orrery::sql {

namespace {

class PlParser {
 public:
  PlParser(std::string_view body, const PlSignature& signature) : in_(body, signature), signature_(signature) {}

  StatusOr<PlProgram> Run() {
    while (in_.Take("#")) CompilerOption();
    PlStatement block;
    Block(Label(), block);
    in_.Take(";");
    if (!in_.AtEnd()) in_.FailHere();
    RETURN_IF_ERROR(in_.status());
    in_.program().block = std::move(block);
    return std::move(in_.program());
  }

 private:
  using Kind = PlStatement::Kind;
  using Returns = PlSignature::Returns;
  static constexpr int kNestingMax = 200;
  struct Enclosing {
    std::string label;
    bool is_loop = false;
    int outer_scope = kPlNone;
  };

  static void Set(PlStatement& out, Kind kind, std::string_view name) {
    out.kind = kind;
    out.name = name;
  }
  static PlVariable OfType(std::string name, const char* type) {
    PlVariable out{.name = std::move(name), .typing = PlVariable::Typing::kNamed};
    out.type.names = {"pg_catalog", type};
    return out;
  }
  PlVariable& Variable(int number) { return in_.program().variables[number]; }

  void CompilerOption() {
    if (!in_.Take("variable_conflict")) return in_.Fail(UnsupportedError("compiler option #" + in_.Peek().text));
    if (in_.Take("error")) in_.program().conflict = VariableConflict::kError;
    else if (in_.Take("use_variable")) in_.program().conflict = VariableConflict::kUseVariable;
    else if (in_.Take("use_column")) in_.program().conflict = VariableConflict::kUseColumn;
    else in_.FailHere();
  }

  // ---- blocks and declarations

  std::string Label() {
    if (!in_.Take("<<")) return "";
    std::string label = in_.TakeName();
    in_.Expect(">>");
    return label;
  }

  void Enter(const std::string& label, bool is_loop, PlStatement& out) {
    out.depth = int(enclosing_.size());
    enclosing_.push_back({label, is_loop, in_.scope()});
    in_.AddName(label, kPlNone);
  }

  void Leave() {
    const Enclosing left = std::move(enclosing_.back());
    enclosing_.pop_back();
    in_.set_scope(left.outer_scope);
    if (!in_.Peek().is_name() || in_.At({"if", "loop", "case", "end"})) return;
    const std::string label = in_.TakeName();
    if (left.label.empty()) in_.Fail("end label \"" + label + "\" specified for unlabeled block");
    if (label != left.label) in_.Fail("end label \"" + label + "\" differs from block's label \"" + left.label + "\"");
  }

  void Block(const std::string& label, PlStatement& out) {
    Set(out, Kind::kBlock, "statement block");
    Enter(label, false, out);
    std::set<std::string> declared;
    for (const bool declares = in_.At({"declare"}); declares && in_.ok() && !in_.At({"begin"});) {
      if (in_.Take("declare")) continue;
      if (!declared.insert(in_.Peek().text).second) in_.FailHere("duplicate declaration");
      Declaration(out);
      in_.Expect(";");
    }
    out.line = in_.Peek().line;
    in_.Expect("begin");
    out.body = Statements();
    if (in_.Take("exception")) Handlers(out);
    in_.Expect("end");
    Leave();
  }

  void Declaration(PlStatement& block) {
    PlVariable variable;
    variable.line = in_.Peek().line;
    variable.name = in_.TakeName();
    if (in_.Take("alias")) {
      in_.Expect("for");
      const std::vector<std::string> name = in_.TakeDottedName();
      const PlProgram::Found found = in_.program().Find(in_.scope(), name);
      if (found.parts != name.size()) return in_.Fail("variable \"" + name.back() + "\" does not exist", "42704");
      return in_.AddName(variable.name, found.variable);
    }
    if (in_.At({"cursor", "scroll"}) || (in_.At({"no"}) && in_.Peek(1).Is("scroll")))
      return CursorDeclaration(variable.name, block);
    variable.is_constant = in_.Take("constant");
    DataType({";", "collate", "not", ":=", "=", "default"}, variable);
    if (in_.Take("collate")) {
      variable.collation = in_.TakeDottedName();
      if (variable.collation.empty()) in_.Fail("COLLATE requires the name of a collation");
    }
    variable.not_null = in_.Take("not");
    if (variable.not_null) in_.Expect("null");
    if (in_.Take(":=") || in_.Take("=") || in_.Take("default")) variable.default_value = in_.TakeExpression({";"});
    else if (variable.not_null)
      in_.Fail("variable \"" + variable.name + "\" must have a default value, since it's declared NOT NULL", "22004");
    block.variables.push_back(in_.AddVariable(std::move(variable)));
  }

  void DataType(PlReader::Words ends, PlVariable& variable) {
    const size_t start = in_.position();
    variable.type.names = in_.TakeDottedName();
    if (in_.Take("%")) {
      variable.typing = in_.At({"rowtype"}) ? PlVariable::Typing::kOfRelation : PlVariable::Typing::kOfColumn;
      if (!in_.Take("rowtype")) in_.Expect("type");
      if (in_.Take("array")) variable.type.array_dimensions = 1;
      while (in_.Take("[")) {
        if (!in_.At({"]"})) in_.TakeText({"]"});  // the size, which no array type has
        in_.Expect("]");
        variable.type.array_dimensions = 1;
      }
      return;
    }
    in_.Seek(start);
    const std::string text = in_.TakeText(ends);
    const auto cast = ParseExpression("CAST(NULL AS " + text + ")");
    if (!cast.ok()) return in_.Fail(cast.status());
    if ((*cast)->type.empty()) return in_.Fail("invalid type name \"" + text + "\"");
    variable.typing = PlVariable::Typing::kNamed;
    variable.type = (*cast)->type;
    variable.type.position = -1;
  }

  std::string Scrolling() {
    if (!in_.Take("no")) return in_.Take("scroll") ? "SCROLL" : "";
    in_.Expect("scroll");
    return "NO SCROLL";
  }

  int CursorQuery(const std::string& scrolling) {
    const bool is_query = !in_.At({"insert", "update", "delete", "explain", "show"});
    return in_.AddQuery(in_.TakeText({";"}), is_query ? "DECLARE c " + scrolling + " CURSOR FOR " : "");
  }

  void CursorDeclaration(const std::string& name, PlStatement& block) {
    PlVariable cursor = OfType(name, "refcursor");
    const std::string scrolling = Scrolling();
    in_.Expect("cursor");
    const int outer = in_.scope();
    in_.AddName(name, kPlNone);
    if (in_.Take("(")) {
      do {
        PlVariable argument{.name = in_.TakeName()};
        DataType({",", ")"}, argument);
        cursor.cursor_arguments.push_back(in_.AddVariable(std::move(argument)));
      } while (in_.Take(","));
      in_.Expect(")");
    }
    if (!in_.Take("is")) in_.Expect("for");
    cursor.cursor_query = CursorQuery(scrolling);
    in_.set_scope(outer);
    block.variables.push_back(in_.AddVariable(std::move(cursor)));
  }

  // Never empty.
  std::vector<std::string> Condition() {
    if (in_.Take("sqlstate")) {
      const std::string code = in_.TakeString();
      if (!IsSqlstate(code)) in_.Fail("invalid SQLSTATE code at or near \"'" + code + "'\"");
      return {code};
    }
    const std::string name = in_.TakeName();
    std::vector<std::string> codes = SqlstatesOfCondition(name);
    if (!codes.empty()) return codes;
    in_.Fail("unrecognized exception condition \"" + name + "\"", "42704");
    return {""};
  }

  void Handlers(PlStatement& out) {
    out.variable = in_.AddVariable(OfType("sqlstate", "text"));
    in_.AddVariable(OfType("sqlerrm", "text"));
    Variable(out.variable).is_constant = Variable(out.variable + 1).is_constant = true;
    do {
      in_.Expect("when");
      PlBranch& handler = out.branches.emplace_back();
      do {
        if (in_.Take("others")) handler.sqlstates.emplace_back();
        else std::ranges::copy(Condition(), std::back_inserter(handler.sqlstates));
      } while (in_.Take("or"));
      in_.Expect("then");
      handler.body = Statements();
    } while (in_.At({"when"}));
  }

  // ---- statements

  bool AtAssignment() const {
    const PlToken& next = in_.Peek(1);
    if (next.Is(".")) return in_.Peek(2).is_name();
    return next.Is(":=") || next.Is("=") || next.Is("[");
  }

  PlStatements Statements() {
    PlStatements out;
    if (++nesting_ > kNestingMax) in_.Fail("stack depth limit exceeded", "54001");
    while (!in_.AtEnd() && (AtAssignment() || !in_.At({"end", "else", "elsif", "elseif", "when", "exception"}))) {
      if (!in_.Take("null")) Statement(out.emplace_back());
      in_.Expect(";");
    }
    --nesting_;
    return out;
  }

  void Statement(PlStatement& out) {
    const std::string label = Label();
    out.line = in_.Peek().line;
    if (in_.At({"declare", "begin"})) return Block(label, out);
    if (in_.At({"loop", "while", "for", "foreach"})) return Loop(label, out);
    if (!label.empty()) return in_.FailHere();
    if (AtAssignment()) return Assignment(out);
    if (in_.Take("if")) return If(out);
    if (in_.Take("case")) return Case(out);
    if (in_.At({"exit", "continue"})) return Exit(out);
    if (in_.Take("return")) return Return(out);
    if (in_.Take("raise")) return Raise(out);
    if (in_.Take("execute")) return Execute(out);
    if (in_.Take("get")) return Diagnostics(out);
    if (in_.Take("open")) return Open(out);
    if (in_.At({"fetch", "move"})) return Fetch(out);
    if (in_.Take("assert")) {
      Set(out, Kind::kAssert, "ASSERT");
      out.query = in_.TakeExpression({";", ","});
      if (in_.Take(",")) out.arguments = {in_.TakeExpression({";"})};
    } else if (in_.Take("perform")) {
      Set(out, Kind::kPerform, "PERFORM");
      out.query = in_.AddQuery("SELECT " + (in_.At({";"}) ? "" : in_.TakeText({";"})));
    } else if (in_.At({"call", "do"})) {
      Set(out, Kind::kCall, in_.At({"do"}) ? "DO" : "CALL");
      out.query = in_.AddQuery(in_.TakeText({";"}));
    } else if (in_.Take("close")) {
      Set(out, Kind::kClose, "CLOSE");
      out.variable = CursorVariable();
    } else if (in_.At({"commit", "rollback"})) {
      Set(out, Kind::kEndTransaction, in_.Next().Is("commit") ? "COMMIT" : "ROLLBACK");
      if (!in_.Take("and")) return;
      out.flag = !in_.Take("no");
      in_.Expect("chain");
    } else {
      Sql(out);
    }
  }

  // Consumes a variable and at most one field. `written` receives those parts of the name.
  PlTarget Target(std::vector<std::string>* written = nullptr) {
    const size_t start = in_.position();
    std::vector<std::string> name = in_.TakeDottedName();
    const PlProgram::Found found = in_.program().Find(in_.scope(), name);
    if (found.variable == kPlNone) {
      in_.Fail("\"" + name[0] + (name.size() > 1 ? "." + name[1] : "") + "\" is not a known variable");
      return {};
    }
    if (Variable(found.variable).is_constant)
      in_.Fail("variable \"" + Variable(found.variable).name + "\" is declared CONSTANT", "22005");
    name.resize(std::min(name.size(), found.parts + 1));
    in_.Seek(start + 2 * name.size() - 1);
    if (written != nullptr) *written = name;
    return {found.variable, name.size() > found.parts ? name.back() : ""};
  }

  void Targets(PlStatement& out) {
    do {
      out.targets.push_back(Target());
    } while (in_.Take(","));
  }

  void Into(PlStatement& out) {
    if (!out.targets.empty()) in_.FailHere("INTO specified more than once");
    in_.Expect("into");
    out.flag = in_.Take("strict");
    Targets(out);
  }

  void Assignment(PlStatement& out) {
    Set(out, Kind::kAssign, "assignment");
    std::vector<std::string> name;
    out.targets = {Target(&name)};
    const std::string steps = in_.At({"[", "."}) ? in_.TakeText({":=", "="}) : "";
    if (!in_.Take(":=")) in_.Expect("=");
    std::string value = in_.TakeText({";"});
    // As in any assignment, the value may have the clauses of a query.
    if (!steps.empty() && !ParseExpression(value).ok() && Parse("SELECT " + value).ok())
      value = "(SELECT " + value + "\n)";
    out.query = steps.empty() ? in_.AddExpression(value) : in_.AddQuery(value, "UPDATE t SET v" + steps + " = ");
    in_.program().queries[out.query].is_expression = true;
    if (!steps.empty()) in_.program().queries[out.query].assigned = std::move(name);
  }

  void Branch(int condition, PlStatement& out) {
    if (condition != kPlNone) in_.Expect("then");
    out.branches.push_back({.condition = condition, .body = Statements()});
  }

  void If(PlStatement& out) {
    Set(out, Kind::kIf, "IF");
    do {
      Branch(in_.TakeExpression({"then"}), out);
    } while (in_.Take("elsif") || in_.Take("elseif"));
    if (in_.Take("else")) Branch(kPlNone, out);
    in_.Expect("end");
    in_.Expect("if");
  }

  void Case(PlStatement& out) {
    Set(out, Kind::kCase, "CASE");
    const int outer = in_.scope();
    if (!in_.At({"when"})) {
      out.query = in_.TakeExpression({"when"});
      out.variable = in_.AddVariable({.name = "CASE operand"});
    }
    do {
      in_.Expect("when");
      const std::string text = in_.TakeText({"then"});
      Branch(in_.AddExpression(out.query == kPlNone ? text : "\"CASE operand\" IN (" + text + ")"), out);
    } while (in_.At({"when"}));
    if (in_.Take("else")) Branch(kPlNone, out);
    in_.Expect("end");
    in_.Expect("case");
    in_.set_scope(outer);
  }

  void Loop(const std::string& label, PlStatement& out) {
    Enter(label, true, out);
    Set(out, Kind::kLoop, in_.At({"while"}) ? "WHILE" : "LOOP");
    if (in_.Take("while")) out.query = in_.TakeExpression({"loop"});
    else if (in_.Take("for")) For(out);
    else if (in_.Take("foreach")) ForEach(out);
    in_.Expect("loop");
    out.body = Statements();
    in_.Expect("end");
    in_.Expect("loop");
    Leave();
  }

  // What follows IN decides whether the loop declares its variable, so the targets are read last.
  void For(PlStatement& out) {
    const size_t targets = in_.position();
    const std::string name = in_.TakeDottedName()[0];
    while (in_.Take(",")) in_.TakeDottedName();
    const bool is_single = in_.position() == targets + 1;
    in_.Expect("in");
    const int cursor = in_.Peek().is_name() ? in_.program().Find(in_.scope(), {&in_.Peek().text, 1}).variable : kPlNone;
    if (cursor != kPlNone && Variable(cursor).cursor_query != kPlNone) {
      Set(out, Kind::kForCursor, "FOR over cursor");
      if (!is_single) return in_.Fail("cursor FOR loop must have only one target variable");
      out.variable = CursorVariable();
      CursorArguments(out);
      out.targets = {{in_.AddVariable(OfType(name, "record"))}};
      return;
    }
    if (in_.Take("execute")) {
      Set(out, Kind::kForQuery, "FOR over EXECUTE statement");
      Dynamic("loop", out);
    } else {
      out.flag = in_.Take("reverse");
      const std::string first = in_.TakeText({"loop", ".."});
      if (in_.Take("..")) {
        Set(out, Kind::kForInteger, "FOR with integer loop variable");
        if (!is_single) return in_.Fail("integer FOR loop must have only one target variable");
        out.arguments = {in_.AddExpression(first), in_.TakeExpression({"loop", "by"})};
        if (in_.Take("by")) out.arguments.push_back(in_.TakeExpression({"loop"}));
        out.variable = in_.AddVariable(OfType(name, "int4"));
        return;
      }
      if (out.flag) return in_.Fail("cannot specify REVERSE in query FOR loop");
      Set(out, Kind::kForQuery, "FOR over SELECT rows");
      out.query = in_.AddQuery(first);
    }
    if (is_single && in_.program().Find(in_.scope(), {&name, 1}).variable == kPlNone)
      return in_.Fail("loop variable of loop over rows must be a record variable or list of scalar variables",
                      out.is_dynamic ? "42804" : "42601");
    const size_t end = in_.position();
    in_.Seek(targets);
    Targets(out);
    in_.Seek(end);
  }

  void ForEach(PlStatement& out) {
    Set(out, Kind::kForEach, "FOREACH over array");
    Targets(out);
    if (in_.Take("slice")) {
      const std::string_view digits = in_.Peek().text;
      if (std::from_chars(digits.begin(), digits.end(), out.number).ec != std::errc() || out.number < 0) in_.FailHere();
      in_.Next();
    }
    in_.Expect("in");
    in_.Expect("array");
    out.query = in_.TakeExpression({"loop"});
  }

  void Exit(PlStatement& out) {
    out.flag = in_.Next().Is("continue");
    Set(out, Kind::kExit, out.flag ? "CONTINUE" : "EXIT");
    const std::string label = in_.At({"when", ";"}) ? "" : in_.TakeName();
    if (in_.Take("when")) out.query = in_.TakeExpression({";"});
    for (out.number = int(enclosing_.size()) - 1; out.number >= 0; --out.number) {
      const Enclosing& candidate = enclosing_[out.number];
      if (label.empty() ? !candidate.is_loop : candidate.label != label) continue;
      if (out.flag && !candidate.is_loop) in_.Fail("block label \"" + label + "\" cannot be used in CONTINUE");
      return;
    }
    if (!label.empty())
      in_.Fail("there is no label \"" + label + "\" attached to any block or loop enclosing this statement");
    in_.Fail(out.flag ? "CONTINUE cannot be used outside a loop"
                      : "EXIT cannot be used outside a loop, unless it has a label");
  }

  void Return(PlStatement& out) {
    const Returns returns = signature_.returns;
    const bool is_variable = in_.program().Find(in_.scope(), {&in_.Peek().text, 1}).variable != kPlNone;
    const bool has_keyword = !is_variable || returns == Returns::kSet;
    if (has_keyword && in_.Take("next")) Set(out, Kind::kReturnNext, "RETURN NEXT");
    else if (has_keyword && in_.Take("query")) Set(out, Kind::kReturnQuery, "RETURN QUERY");
    else Set(out, Kind::kReturn, "RETURN");
    const std::string name(out.name);
    if (out.kind != Kind::kReturn && returns != Returns::kSet)
      return in_.Fail("cannot use " + name + " in a non-SETOF function", "42804");
    if (out.kind == Kind::kReturnQuery) {
      if (in_.Take("execute")) return Dynamic(";", out);
      out.query = in_.AddQuery(in_.TakeText({";"}));
    } else if (!signature_.has_outputs && (returns == Returns::kValue || out.kind == Kind::kReturnNext)) {
      out.query = in_.TakeExpression({";"});
    } else if (!in_.At({";"})) {
      if (returns == Returns::kProcedure) return in_.Fail("RETURN cannot have a parameter in a procedure");
      const char* const kind = returns == Returns::kSet && out.kind == Kind::kReturn ? "returning set"
                               : signature_.has_outputs                              ? "with OUT parameters"
                                                                                     : "returning void";
      in_.Fail(name + " cannot have a parameter in function " + kind, "42804");
    }
  }

  void Raise(PlStatement& out) {
    Set(out, Kind::kRaise, "RAISE");
    out.flag = in_.At({";"});
    if (out.flag) return;
    out.word = in_.At({"exception", "warning", "notice", "info", "log", "debug"}) ? in_.Next().text : "exception";
    if (in_.Peek().kind == PlToken::Kind::kString) {
      const std::string& format = out.format.emplace(in_.TakeString());
      while (in_.Take(",")) out.arguments.push_back(in_.TakeExpression({";", ",", "using"}));
      size_t wanted = 0;
      for (size_t i = 0; i < format.size(); ++i) {
        if (format[i] == '%' && format[++i] != '%') ++wanted;
      }
      if (wanted < out.arguments.size()) in_.Fail("too many parameters specified for RAISE");
      if (wanted > out.arguments.size()) in_.Fail("too few parameters specified for RAISE");
    } else if (!in_.At({"using"})) {
      out.condition = in_.Peek().text;
      out.sqlstate = Condition()[0];
      if (out.condition == "sqlstate") out.condition = out.sqlstate;
    }
    if (!in_.Take("using")) return;
    do {
      if (!in_.At({"errcode", "message", "detail", "hint", "column", "constraint", "datatype", "table", "schema"}))
        in_.FailHere("unrecognized RAISE statement option");
      const std::string name = in_.Next().text;
      if (!in_.Take(":=")) in_.Expect("=");
      out.options.push_back({name, in_.TakeExpression({";", ","})});
    } while (in_.Take(","));
  }

  void Using(std::string_view end, PlStatement& out) {
    if (!in_.Take("using")) return;
    do {
      out.arguments.push_back(in_.TakeExpression({end, ",", "into"}));
    } while (in_.Take(","));
  }

  void Dynamic(std::string_view end, PlStatement& out) {
    out.is_dynamic = true;
    out.query = in_.TakeExpression({end, "using", "into"});
    Using(end, out);
  }

  void Execute(PlStatement& out) {
    Set(out, Kind::kSql, "EXECUTE");
    Dynamic(";", out);
    if (in_.At({"into"})) Into(out);
    if (out.arguments.empty()) Using(";", out);
  }

  void Sql(PlStatement& out) {
    Set(out, Kind::kSql, "SQL statement");
    const bool creates = in_.At({"create"});
    std::string text;
    size_t begin = in_.Peek().begin;
    int depth = 0;  // of parentheses, and of BEGIN ATOMIC and the CASE expressions in it
    int blocks = 0;
    bool names_table = false;
    while (in_.ok() && (depth + blocks > 0 || !in_.At({";"}))) {
      if (in_.AtEnd()) return in_.FailHere("unexpected end of function definition");
      if (in_.At({"into"}) && !names_table && !creates) {
        const size_t into = in_.Peek().begin;
        Into(out);
        text += in_.Text(begin, into) + std::string(in_.Peek().begin - into, ' ');
        begin = in_.Peek().begin;
        continue;
      }
      if (in_.At({"("})) ++depth;
      if (in_.At({")"}) && depth > 0) --depth;
      if ((creates && in_.At({"begin"}) && in_.Peek(1).Is("atomic")) || (blocks > 0 && in_.At({"case"}))) ++blocks;
      if (blocks > 0 && in_.At({"end"})) --blocks;
      names_table = in_.At({"insert", "merge"});
      in_.Next();
    }
    text += in_.Text(begin, in_.Peek().begin);
    text.erase(text.find_last_not_of(" \t\r\n") + 1);
    out.query = in_.AddQuery(text);
  }

  void Diagnostics(PlStatement& out) {
    out.flag = !in_.Take("current") && in_.Take("stacked");
    Set(out, Kind::kDiagnostics, out.flag ? "GET STACKED DIAGNOSTICS" : "GET DIAGNOSTICS");
    in_.Expect("diagnostics");
    do {
      out.targets.push_back(Target());
      if (!in_.Take(":=")) in_.Expect("=");
      const bool is_of_error = in_.At({"returned_sqlstate", "message_text", "pg_exception_detail", "pg_exception_hint",
                                       "pg_exception_context", "column_name", "constraint_name", "pg_datatype_name",
                                       "table_name", "schema_name"});
      if (!is_of_error && !in_.At({"row_count", "pg_context", "pg_routine_oid"}))
        in_.FailHere("unrecognized GET DIAGNOSTICS item");
      if (is_of_error != out.flag && !in_.At({"pg_context"}))
        in_.Fail("diagnostics item " + in_.Text(in_.Peek().begin, in_.Peek().end) + " is not allowed in GET " +
                 (out.flag ? "STACKED" : "CURRENT") + " DIAGNOSTICS");
      out.options.push_back({in_.Next().text});
    } while (in_.Take(","));
  }

  // ---- cursors

  int CursorVariable() {
    const std::vector<std::string> name = in_.TakeDottedName();
    const PlProgram::Found found = in_.program().Find(in_.scope(), name);
    if (found.parts != name.size()) in_.Fail("\"" + name.back() + "\" is not a known variable");
    return found.variable;
  }

  void CursorArguments(PlStatement& out) {
    if (!in_.ok()) return;
    const std::vector<int> declared = Variable(out.variable).cursor_arguments;
    const std::string cursor = "cursor \"" + Variable(out.variable).name + "\"";
    if (in_.Take("(") == declared.empty())
      return in_.Fail(cursor + (declared.empty() ? " has no arguments" : " has arguments"));
    out.arguments.assign(declared.size(), kPlNone);
    for (size_t i = 0; i < declared.size() && in_.ok(); ++i) {
      size_t position = i;
      if (in_.Peek(1).Is(":=")) {
        const std::string name = in_.TakeName();
        in_.Next();
        position = size_t(std::ranges::find(declared, name, [&](int argument) { return Variable(argument).name; }) -
                          declared.begin());
        if (position == declared.size()) return in_.Fail(cursor + " has no argument named \"" + name + "\"");
      }
      if (out.arguments[position] != kPlNone)
        return in_.Fail("value for parameter \"" + Variable(declared[position]).name + "\" of " + cursor +
                        " specified more than once");
      out.arguments[position] = in_.TakeExpression({",", ")"});
      const bool is_last = i + 1 == declared.size();
      if (in_.Next().Is(")") != is_last)
        in_.Fail((is_last ? "too many arguments for " : "not enough arguments for ") + cursor);
    }
  }

  void Open(PlStatement& out) {
    Set(out, Kind::kOpen, "OPEN");
    out.variable = CursorVariable();
    if (!in_.ok() || Variable(out.variable).cursor_query != kPlNone) return CursorArguments(out);
    out.word = Scrolling();
    in_.Expect("for");
    if (in_.Take("execute")) return Dynamic(";", out);
    out.query = CursorQuery(out.word);
  }

  // Returns whether the direction may yield several rows.
  bool Direction(PlStatement& out) {
    using To = ParsedFetch::Direction;
    ParsedFetch& fetch = out.fetch;
    if (in_.At({"first", "last", "absolute"})) fetch.direction = To::kAbsolute;
    if (in_.At({"prior", "backward"})) fetch.direction = To::kBackward;
    if (in_.At({"relative"})) fetch.direction = To::kRelative;
    if (in_.At({"last"})) fetch.count = -1;
    if (in_.Take("next") || in_.Take("prior") || in_.Take("first") || in_.Take("last")) return false;
    const bool is_single = in_.Take("absolute") || in_.Take("relative");
    if (!is_single && !in_.Take("forward")) in_.Take("backward");
    if (!is_single && in_.At({"from", "in"})) return false;
    if (!is_single && in_.Take("all")) fetch.count = ParsedFetch::kAll;
    else out.query = in_.TakeExpression({"from", "in"});
    return !is_single;
  }

  void Fetch(PlStatement& out) {
    out.fetch.move = in_.Next().Is("move");
    out.fetch.direction = ParsedFetch::Direction::kForward;
    out.fetch.count = 1;
    Set(out, Kind::kFetch, out.fetch.move ? "MOVE" : "FETCH");
    if (const PlToken& after = in_.Peek(1); !after.Is("into") && !after.Is(";") && !after.Is(".")) {
      if (Direction(out) && !out.fetch.move) in_.Fail("FETCH statement cannot return multiple rows", "0A000");
      if (!in_.Take("in")) in_.Expect("from");
    }
    out.variable = CursorVariable();
    if (out.fetch.move) return;
    in_.Expect("into");
    Targets(out);
  }

  PlReader in_;
  const PlSignature& signature_;
  std::vector<Enclosing> enclosing_;
  int nesting_ = 0;
};

}  // namespace

StatusOr<PlProgram> ParsePlpgsql(std::string_view body, const PlSignature& signature) {
  return PlParser(body, signature).Run();
}

}  // namespace orrery::sql
