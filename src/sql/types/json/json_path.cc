#include "sql/types/json/json_path.h"

#include <charconv>

#include "orrery/sql/types/json_text.h"
#include "orrery/sql/types/numeric.h"
#include "sql/types/json/json_path_lexer.h"

namespace orrery::sql {

std::string_view NameOf(PathOp op) {
  constexpr std::string_view kNames[] = {
      "||",         "&&",         "==",     "!=",      "<",      "<=",       ">",        ">=",        "starts with",
      "+",          "-",          "*",      "/",       "%",      "+",        "-",        "!",         "exists",
      "is unknown", "like_regex", "null",   "true",    "false",  "string",   "numeric",  "variable",  "$",
      "@",          "last",       "key",    "*",       "[*]",    "[]",       "**",       "?",         "type",
      "size",       "abs",        "floor",  "ceiling", "double", "datetime", "keyvalue", "bigint",    "integer",
      "boolean",    "decimal",    "number", "string",  "date",   "time",     "time_tz",  "timestamp", "timestamp_tz"};
  return kNames[size_t(op)];
}

bool IsPredicate(PathOp op) { return op <= PathOp::kStartsWith || (op >= PathOp::kNot && op <= PathOp::kLikeRegex); }

RegexOptions RegexOptionsOf(uint8_t flags) {
  RegexOptions options;
  options.ignore_case = (flags & kPathIgnoreCase) != 0;
  options.literal = (flags & kPathLiteral) != 0;
  options.dot_stops_at_newline = !options.literal && (flags & kPathDotAll) == 0;
  options.lines = !options.literal && (flags & kPathLines) != 0;
  return options;
}

namespace {

// By precedence: each method parses what binds at least as tightly as its name says.
class JsonPathParser {
 public:
  explicit JsonPathParser(std::string_view text) : text_(text), lexer_(text) {}

  Status Run(JsonPath& out) {
    RETURN_IF_ERROR(lexer_.Advance());
    if (lexer_.token() == PathToken::kEnd) {
      return Status(Code::kInvalidArgument, "22P02",
                    "invalid input syntax for type jsonpath: \"" + std::string(text_) + "\"");
    }
    if (lexer_.IsWord("strict") || lexer_.IsWord("lax")) {
      out.is_lax = lexer_.IsWord("lax");
      RETURN_IF_ERROR(lexer_.Advance());
    }
    ASSIGN_OR_RETURN(out.root, Disjunction());
    return lexer_.token() == PathToken::kEnd ? OkStatus() : lexer_.SyntaxError();
  }

 private:
  using Node = StatusOr<PathNodePtr>;

  // Counts levels, so that what walks over the tree has an end.
  class Level {
   public:
    explicit Level(size_t& depth) : depth_(depth) { ++depth_; }
    ~Level() { --depth_; }

   private:
    size_t& depth_;
  };

  static PathNodePtr Make(PathOp op) {
    auto node = std::make_unique<PathNode>();
    node->op = op;
    return node;
  }
  static PathNodePtr MakeText(PathOp op, std::string_view text) {
    PathNodePtr node = Make(op);
    node->text = text;
    return node;
  }
  // Sides of one operator that is written many times make a deep tree to the left.
  StatusOr<PathNodePtr> Binary(PathOp op, PathNodePtr left, PathNodePtr right, size_t& chain) const {
    if (++chain + depth_ > kJsonDepthMax) return JsonTooDeep();
    PathNodePtr node = Make(op);
    node->args.push_back(std::move(left));
    node->args.push_back(std::move(right));
    return node;
  }

  bool IsValue(const PathNode& node) const { return !IsPredicate(node.op) || node.next; }
  Status WantPredicate(const PathNode& node) const { return IsValue(node) ? lexer_.SyntaxError() : OkStatus(); }
  Status WantValue(const PathNode& node) const { return IsValue(node) ? OkStatus() : lexer_.SyntaxError(); }

  Node Disjunction() { return Logical("||", PathOp::kOr); }
  Node Logical(std::string_view sign, PathOp op) {
    const Level level(depth_);
    if (depth_ > kJsonDepthMax) return JsonTooDeep();
    const auto side = [&] { return op == PathOp::kOr ? Logical("&&", PathOp::kAnd) : Comparison(); };
    ASSIGN_OR_RETURN(PathNodePtr left, side());
    for (size_t chain = 0; lexer_.Is(sign);) {
      RETURN_IF_ERROR(WantPredicate(*left));
      RETURN_IF_ERROR(lexer_.Advance());
      ASSIGN_OR_RETURN(PathNodePtr right, side());
      RETURN_IF_ERROR(WantPredicate(*right));
      ASSIGN_OR_RETURN(left, Binary(op, std::move(left), std::move(right), chain));
    }
    return left;
  }

  Node Comparison() {
    if (lexer_.Is("!")) return Negation();
    ASSIGN_OR_RETURN(PathNodePtr left, Sum());
    size_t chain = 0;
    for (PathOp op = PathOp::kEqual; op <= PathOp::kGreaterOrEqual; op = PathOp(uint8_t(op) + 1)) {
      if (!lexer_.Is(NameOf(op))) continue;
      RETURN_IF_ERROR(WantValue(*left));
      RETURN_IF_ERROR(lexer_.Advance());
      ASSIGN_OR_RETURN(PathNodePtr right, Sum());
      RETURN_IF_ERROR(WantValue(*right));
      return Binary(op, std::move(left), std::move(right), chain);
    }
    if (lexer_.IsWord("starts")) return StartsWith(std::move(left));
    if (lexer_.IsWord("like_regex")) return LikeRegex(std::move(left));
    return left;
  }

  Node Negation() {
    RETURN_IF_ERROR(lexer_.Advance());
    if (!lexer_.Is("(") && !lexer_.IsWord("exists")) return lexer_.SyntaxError();
    PathNodePtr node = Make(PathOp::kNot);
    ASSIGN_OR_RETURN(PathNodePtr arg, lexer_.Is("(") ? Parenthesis() : Exists());
    RETURN_IF_ERROR(WantPredicate(*arg));
    node->args.push_back(std::move(arg));
    return node;
  }

  Node StartsWith(PathNodePtr left) {
    RETURN_IF_ERROR(WantValue(*left));
    RETURN_IF_ERROR(lexer_.Advance());
    if (!lexer_.IsWord("with")) return lexer_.SyntaxError();
    RETURN_IF_ERROR(lexer_.Advance());
    if (lexer_.token() != PathToken::kString && lexer_.token() != PathToken::kVariable) return lexer_.SyntaxError();
    PathNodePtr right =
        MakeText(lexer_.token() == PathToken::kString ? PathOp::kString : PathOp::kVariable, lexer_.value());
    RETURN_IF_ERROR(lexer_.Advance());
    size_t chain = 0;
    return Binary(PathOp::kStartsWith, std::move(left), std::move(right), chain);
  }

  Node LikeRegex(PathNodePtr left) {
    RETURN_IF_ERROR(WantValue(*left));
    RETURN_IF_ERROR(lexer_.Advance());
    if (lexer_.token() != PathToken::kString) return lexer_.SyntaxError();
    PathNodePtr node = MakeText(PathOp::kLikeRegex, lexer_.value());
    node->args.push_back(std::move(left));
    RETURN_IF_ERROR(lexer_.Advance());
    if (lexer_.IsWord("flag")) RETURN_IF_ERROR(Flags(*node));
    RETURN_IF_ERROR(ParseRegex(node->text, RegexOptionsOf(node->flags)).status());
    return node;
  }

  Status Flags(PathNode& pattern) {
    RETURN_IF_ERROR(lexer_.Advance());
    if (lexer_.token() != PathToken::kString) return lexer_.SyntaxError();
    constexpr std::string_view kFlags = "ismxq";
    for (const char c : lexer_.value()) {
      const size_t flag = kFlags.find(c);
      if (flag == std::string_view::npos) {
        return Status(Code::kInvalidArgument, "42601", "invalid input syntax for type jsonpath")
            .WithDetail("Unrecognized flag character \"" + std::string(1, c) + "\" in LIKE_REGEX predicate.");
      }
      pattern.flags |= uint8_t(1 << flag);
    }
    if ((pattern.flags & kPathExpanded) != 0 && (pattern.flags & kPathLiteral) == 0) {
      return Status(Code::kUnimplemented, "0A000",
                    "XQuery \"x\" flag (expanded regular expressions) is not implemented");
    }
    return lexer_.Advance();
  }

  Node Sum() { return Arithmetic(PathOp::kAdd, PathOp::kSubtract); }
  Node Arithmetic(PathOp first, PathOp last) {
    const bool is_sum = first == PathOp::kAdd;
    const auto side = [&] { return is_sum ? Arithmetic(PathOp::kMultiply, PathOp::kModulo) : Unary(); };
    ASSIGN_OR_RETURN(PathNodePtr left, side());
    for (size_t chain = 0;;) {
      PathOp op = first;
      while (op <= last && !lexer_.Is(NameOf(op))) op = PathOp(uint8_t(op) + 1);
      if (op > last) return left;
      RETURN_IF_ERROR(WantValue(*left));
      RETURN_IF_ERROR(lexer_.Advance());
      ASSIGN_OR_RETURN(PathNodePtr right, side());
      RETURN_IF_ERROR(WantValue(*right));
      ASSIGN_OR_RETURN(left, Binary(op, std::move(left), std::move(right), chain));
    }
  }

  Node Unary() {
    const bool is_minus = lexer_.Is("-");
    if (!is_minus && !lexer_.Is("+")) return Accessors();
    const Level level(depth_);
    if (depth_ > kJsonDepthMax) return JsonTooDeep();
    RETURN_IF_ERROR(lexer_.Advance());
    ASSIGN_OR_RETURN(PathNodePtr arg, Unary());
    RETURN_IF_ERROR(WantValue(*arg));
    if (arg->op == PathOp::kNumber && !arg->next) {
      if (is_minus) arg->text = Numeric::Unpack(arg->text).Negated().Pack();
      return arg;
    }
    PathNodePtr node = Make(is_minus ? PathOp::kMinus : PathOp::kPlus);
    node->args.push_back(std::move(arg));
    return node;
  }

  // (…), which may also be a predicate; then `is unknown` may follow.
  Node Parenthesis() {
    RETURN_IF_ERROR(lexer_.Advance());
    ASSIGN_OR_RETURN(PathNodePtr inner, Disjunction());
    if (!lexer_.Is(")")) return lexer_.SyntaxError();
    RETURN_IF_ERROR(lexer_.Advance());
    return inner;
  }

  Node Exists() {
    RETURN_IF_ERROR(lexer_.Advance());
    if (!lexer_.Is("(")) return lexer_.SyntaxError();
    PathNodePtr node = Make(PathOp::kExists);
    ASSIGN_OR_RETURN(PathNodePtr arg, Parenthesis());
    RETURN_IF_ERROR(WantValue(*arg));
    node->args.push_back(std::move(arg));
    return node;
  }

  Node Primary() {
    if (lexer_.IsWord("exists")) return Exists();
    PathNodePtr node;
    if (lexer_.token() == PathToken::kString) node = MakeText(PathOp::kString, lexer_.value());
    else if (lexer_.token() == PathToken::kVariable) node = MakeText(PathOp::kVariable, lexer_.value());
    else if (lexer_.Is("$")) node = Make(PathOp::kRoot);
    else if (lexer_.IsWord("null")) node = Make(PathOp::kNull);
    else if (lexer_.IsWord("true")) node = Make(PathOp::kTrue);
    else if (lexer_.IsWord("false")) node = Make(PathOp::kFalse);
    if (lexer_.Is("@")) {
      if (filters_ == 0) return Status(Code::kInvalidArgument, "42601", "@ is not allowed in root expressions");
      node = Make(PathOp::kCurrent);
    } else if (lexer_.IsWord("last")) {
      if (subscripts_ == 0) {
        return Status(Code::kInvalidArgument, "42601", "LAST is allowed only in array subscripts");
      }
      node = Make(PathOp::kLast);
    } else if (lexer_.token() == PathToken::kInteger || lexer_.token() == PathToken::kDecimal) {
      ASSIGN_OR_RETURN(const Numeric value, Numeric::Parse(lexer_.value()));
      node = MakeText(PathOp::kNumber, value.Pack());
    }
    if (!node) return lexer_.SyntaxError();
    RETURN_IF_ERROR(lexer_.Advance());
    return node;
  }

  Node Accessors() {
    const bool is_inner = lexer_.Is("(");
    ASSIGN_OR_RETURN(PathNodePtr first, is_inner ? Parenthesis() : Primary());
    if (is_inner && lexer_.IsWord("is")) {
      RETURN_IF_ERROR(WantPredicate(*first));
      RETURN_IF_ERROR(lexer_.Advance());
      if (!lexer_.IsWord("unknown")) return lexer_.SyntaxError();
      RETURN_IF_ERROR(lexer_.Advance());
      PathNodePtr test = Make(PathOp::kIsUnknown);
      test->args.push_back(std::move(first));
      return test;
    }
    PathNode* last = first.get();
    while (last->next) last = last->next.get();
    for (size_t chain = depth_; lexer_.Is(".") || lexer_.Is("[") || lexer_.Is("?"); last = last->next.get()) {
      if (++chain > kJsonDepthMax) return JsonTooDeep();
      ASSIGN_OR_RETURN(last->next, lexer_.Is(".") ? Member() : lexer_.Is("[") ? Subscripts() : Filter());
    }
    return first;
  }

  Node Filter() {
    RETURN_IF_ERROR(lexer_.Advance());
    if (!lexer_.Is("(")) return lexer_.SyntaxError();
    PathNodePtr node = Make(PathOp::kFilter);
    ++filters_;
    ASSIGN_OR_RETURN(PathNodePtr condition, Parenthesis());
    --filters_;
    RETURN_IF_ERROR(WantPredicate(*condition));
    node->args.push_back(std::move(condition));
    return node;
  }

  Node Subscripts() {
    RETURN_IF_ERROR(lexer_.Advance());
    PathNodePtr node = Make(PathOp::kIndexes);
    if (lexer_.Is("*")) {
      node->op = PathOp::kAnyArray;
      RETURN_IF_ERROR(lexer_.Advance());
    } else {
      ++subscripts_;
      while (true) {
        ASSIGN_OR_RETURN(PathNodePtr from, Sum());
        RETURN_IF_ERROR(WantValue(*from));
        PathNodePtr to;
        if (lexer_.IsWord("to")) {
          RETURN_IF_ERROR(lexer_.Advance());
          ASSIGN_OR_RETURN(to, Sum());
          RETURN_IF_ERROR(WantValue(*to));
        }
        node->args.push_back(std::move(from));
        node->args.push_back(std::move(to));
        if (!lexer_.Is(",")) break;
        RETURN_IF_ERROR(lexer_.Advance());
      }
      --subscripts_;
    }
    if (!lexer_.Is("]")) return lexer_.SyntaxError();
    RETURN_IF_ERROR(lexer_.Advance());
    return node;
  }

  // What follows a point.
  Node Member() {
    RETURN_IF_ERROR(lexer_.Advance());
    if (lexer_.Is("*")) {
      RETURN_IF_ERROR(lexer_.Advance());
      return Make(PathOp::kAnyKey);
    }
    if (lexer_.Is("**")) return AnyDepth();
    if (lexer_.token() != PathToken::kName && lexer_.token() != PathToken::kString) return lexer_.SyntaxError();
    PathOp method = PathOp::kKey;
    for (uint8_t op = uint8_t(PathOp::kType); op <= uint8_t(PathOp::kTimestampTz); ++op) {
      if (lexer_.IsWord(NameOf(PathOp(op)))) method = PathOp(op);
    }
    PathNodePtr node = MakeText(PathOp::kKey, lexer_.value());
    RETURN_IF_ERROR(lexer_.Advance());
    if (!lexer_.Is("(")) return node;
    if (method == PathOp::kKey) return lexer_.SyntaxError();
    node = Make(method);
    RETURN_IF_ERROR(lexer_.Advance());
    if (method == PathOp::kDatetime && lexer_.token() == PathToken::kString) {
      node->args.push_back(MakeText(PathOp::kString, lexer_.value()));
      RETURN_IF_ERROR(lexer_.Advance());
    }
    if (!lexer_.Is(")") && (method == PathOp::kDecimal || method >= PathOp::kTime)) RETURN_IF_ERROR(Modifiers(*node));
    if (!lexer_.Is(")")) return lexer_.SyntaxError();
    RETURN_IF_ERROR(lexer_.Advance());
    return node;
  }

  // The precision of a time, or the precision and scale of .decimal().
  Status Modifiers(PathNode& method) {
    const bool is_decimal = method.op == PathOp::kDecimal;
    while (true) {
      const bool is_negative = lexer_.Is("-");
      if (is_decimal && (is_negative || lexer_.Is("+"))) RETURN_IF_ERROR(lexer_.Advance());
      if (lexer_.token() != PathToken::kInteger) return lexer_.SyntaxError();
      ASSIGN_OR_RETURN(const Numeric value, Numeric::Parse(lexer_.value()));
      method.args.push_back(MakeText(PathOp::kNumber, (is_negative ? value.Negated() : value).Pack()));
      RETURN_IF_ERROR(lexer_.Advance());
      if (!is_decimal || !lexer_.Is(",")) break;
      RETURN_IF_ERROR(lexer_.Advance());
    }
    if (method.args.size() <= 2) return OkStatus();
    return Status(Code::kInvalidArgument, "42601", "invalid input syntax for type jsonpath")
        .WithDetail(".decimal() can only have an optional precision[,scale].");
  }

  Node AnyDepth() {
    RETURN_IF_ERROR(lexer_.Advance());
    PathNodePtr node = Make(PathOp::kAnyDepth);
    node->last = PathNode::kLastLevel;
    if (!lexer_.Is("{")) return node;
    RETURN_IF_ERROR(lexer_.Advance());
    RETURN_IF_ERROR(TreeLevel(node->first));
    node->last = node->first;
    if (lexer_.IsWord("to")) {
      RETURN_IF_ERROR(lexer_.Advance());
      RETURN_IF_ERROR(TreeLevel(node->last));
    }
    if (!lexer_.Is("}")) return lexer_.SyntaxError();
    RETURN_IF_ERROR(lexer_.Advance());
    return node;
  }

  Status TreeLevel(uint32_t& level) {
    level = PathNode::kLastLevel;
    if (!lexer_.IsWord("last")) {
      const std::string& digits = lexer_.value();
      if (lexer_.token() != PathToken::kInteger) return lexer_.SyntaxError();
      const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), level);
      if (error != std::errc()) return lexer_.SyntaxError();
    }
    return lexer_.Advance();
  }

  std::string_view text_;
  JsonPathLexer lexer_;
  size_t depth_ = 0;
  int filters_ = 0;
  int subscripts_ = 0;
};

int PriorityOf(PathOp op) {
  if (op == PathOp::kOr) return 0;
  if (op == PathOp::kAnd) return 1;
  if (op <= PathOp::kStartsWith) return 2;
  if (op <= PathOp::kSubtract) return 3;
  if (op <= PathOp::kModulo) return 4;
  return op <= PathOp::kMinus ? 5 : 6;
}

enum class Brackets : uint8_t { kNone, kAround };

// As PostgreSQL prints it.
class JsonPathPrinter {
 public:
  explicit JsonPathPrinter(std::string& out) : out_(out) {}

  void Print(const PathNode& node, Brackets brackets) {
    One(node, brackets);
    for (const PathNode* at = node.next.get(); at; at = at->next.get()) One(*at, Brackets::kAround);
  }

 private:
  void Side(const PathNode& side, const PathNode& of) {
    Print(side, PriorityOf(side.op) <= PriorityOf(of.op) ? Brackets::kAround : Brackets::kNone);
  }
  void Inner(std::string_view before, const PathNode& node, std::string_view after) {
    out_ += before;
    Print(node, Brackets::kNone);
    out_ += after;
  }
  void Operator(const PathNode& node, Brackets brackets) {
    if (brackets == Brackets::kAround) out_ += '(';
    if (node.args.size() == 1 && node.op != PathOp::kLikeRegex) out_ += NameOf(node.op);
    Side(*node.args[0], node);
    if (node.args.size() == 2) {
      out_ += " " + std::string(NameOf(node.op)) + " ";
      Side(*node.args[1], node);
    }
    if (node.op == PathOp::kLikeRegex) Pattern(node);
    if (brackets == Brackets::kAround) out_ += ')';
  }
  void Pattern(const PathNode& node) {
    out_ += " like_regex ";
    AppendJsonString(node.text, out_);
    if (node.flags == 0) return;
    out_ += " flag \"";
    for (size_t i = 0; i < 5; ++i) {
      if ((node.flags >> i & 1) != 0) out_ += "ismxq"[i];
    }
    out_ += '"';
  }
  void Levels(const PathNode& node) {
    const auto text = [](uint32_t level) {
      return level == PathNode::kLastLevel ? std::string("last") : std::to_string(level);
    };
    out_ += ".**";
    if (node.first == 0 && node.last == PathNode::kLastLevel) return;
    out_ += "{" + text(node.first);
    if (node.first != node.last) out_ += " to " + text(node.last);
    out_ += '}';
  }
  void Indexes(const PathNode& node) {
    out_ += '[';
    for (size_t i = 0; i < node.args.size(); i += 2) {
      if (i > 0) out_ += ',';
      Print(*node.args[i], Brackets::kNone);
      if (node.args[i + 1]) Inner(" to ", *node.args[i + 1], "");
    }
    out_ += ']';
  }

  void One(const PathNode& node, Brackets brackets) {
    switch (node.op) {
      case PathOp::kString: return AppendJsonString(node.text, out_);
      case PathOp::kVariable: out_ += '$'; return AppendJsonString(node.text, out_);
      case PathOp::kKey: out_ += '.'; return AppendJsonString(node.text, out_);
      case PathOp::kNumber: {
        const std::string number = Numeric::Unpack(node.text).ToString();
        out_ += node.next ? "(" + number + ")" : number;
        return;
      }
      case PathOp::kNot: return Inner("!(", *node.args[0], ")");
      case PathOp::kExists: return Inner("exists (", *node.args[0], ")");
      case PathOp::kIsUnknown: return Inner("(", *node.args[0], ") is unknown");
      case PathOp::kFilter: return Inner("?(", *node.args[0], ")");
      case PathOp::kAnyKey: out_ += ".*"; return;
      case PathOp::kIndexes: return Indexes(node);
      case PathOp::kAnyDepth: return Levels(node);
      default: break;
    }
    if (node.op >= PathOp::kType) return Method(node);
    if (!node.args.empty()) return Operator(node, brackets);
    out_ += NameOf(node.op);
  }

  void Method(const PathNode& node) {
    out_ += "." + std::string(NameOf(node.op)) + "(";
    for (size_t i = 0; i < node.args.size(); ++i) Inner(i == 0 ? "" : ",", *node.args[i], "");
    out_ += ')';
  }

  std::string& out_;
};

}  // namespace

std::string JsonPath::ToString() const {
  std::string out = is_lax ? "" : "strict ";
  JsonPathPrinter(out).Print(*root, Brackets::kAround);
  return out;
}

StatusOr<std::shared_ptr<const JsonPath>> ParseJsonPath(std::string_view text) {
  auto out = std::make_shared<JsonPath>();
  RETURN_IF_ERROR(JsonPathParser(text).Run(*out));
  return std::shared_ptr<const JsonPath>(std::move(out));
}

}  // namespace orrery::sql
