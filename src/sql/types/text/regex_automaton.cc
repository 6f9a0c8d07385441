#include "sql/types/text/regex_automaton.h"

#include <algorithm>

#include "orrery/base/work_limits.h"

namespace orrery::sql {
namespace {

constexpr size_t kCodeMax = 50'000;                 // instructions of one automaton
constexpr size_t kRememberedMax = size_t(1) << 18;  // words that the states of one automaton may hold

}  // namespace

StatusOr<std::unique_ptr<RegexAutomaton>> RegexAutomaton::Make(const RegexExpr& language, Direction direction,
                                                               Start start, const ParsedRegex& regex,
                                                               const Alphabet& alphabet) {
  std::unique_ptr<RegexAutomaton> automaton(new RegexAutomaton(direction, start, regex, alphabet));
  const uint32_t begin = automaton->Emit(language, automaton->Add({}));
  // An entry of its own, which no loop comes back to: it tells whether a match is under way.
  automaton->entry_ = automaton->Add({.kind = Instruction::Kind::kSplit, .next = begin, .other = begin});
  if (automaton->too_large_) return RegexError("regular expression is too complex");
  automaton->marks_.resize(automaton->code_.size());
  automaton->Forget();
  return automaton;
}

uint32_t RegexAutomaton::Add(Instruction instruction) {
  if (code_.size() >= kCodeMax) {
    too_large_ = true;
    return 0;
  }
  code_.push_back(instruction);
  return uint32_t(code_.size() - 1);
}

uint32_t RegexAutomaton::Emit(const RegexExpr& expr, uint32_t next) {
  using Kind = Instruction::Kind;
  if (too_large_) return 0;
  switch (expr.kind) {
    case RegexExpr::Kind::kEmpty: return next;
    case RegexExpr::Kind::kSet: return Add({.kind = Kind::kSet, .set = expr.set, .next = next});
    case RegexExpr::Kind::kConcat: return EmitConcat(expr, next);
    case RegexExpr::Kind::kAlternate: {
      uint32_t entry = Emit(*expr.children.back(), next);
      for (size_t i = expr.children.size() - 1; i-- > 0;) {
        const uint32_t branch = Emit(*expr.children[i], next);
        entry = Add({.kind = Kind::kSplit, .next = branch, .other = entry});
      }
      return entry;
    }
    case RegexExpr::Kind::kRepeat: return EmitRepeat(expr, next);
    case RegexExpr::Kind::kAssert:
      looks_beside_ = true;
      return Add({.kind = Kind::kAssert, .assertion = expr.assertion, .next = next});
    case RegexExpr::Kind::kLook:
      looks_around_ = true;
      return Add({.kind = Kind::kLook, .set = expr.look, .next = next});
  }
  return next;
}

uint32_t RegexAutomaton::EmitConcat(const RegexExpr& expr, uint32_t next) {
  // Concatenations lean to the right; taken apart here, they need no deep stack.
  std::vector<const RegexExpr*> items;
  const RegexExpr* rest = &expr;
  for (; rest->kind == RegexExpr::Kind::kConcat; rest = rest->children.back().get()) {
    for (size_t i = 0; i + 1 < rest->children.size(); ++i) items.push_back(rest->children[i].get());
  }
  items.push_back(rest);
  if (forward_) std::reverse(items.begin(), items.end());
  for (const RegexExpr* const item : items) next = Emit(*item, next);
  return next;
}

uint32_t RegexAutomaton::EmitRepeat(const RegexExpr& expr, uint32_t next) {
  const RegexExpr& child = *expr.children[0];
  uint32_t entry = next;
  if (expr.max == kRepeatForever) {
    entry = Add({.kind = Instruction::Kind::kSplit, .other = next});
    const uint32_t body = Emit(child, entry);
    if (too_large_) return 0;
    code_[entry].next = body;
  } else {
    for (int i = expr.min; i < expr.max; ++i) {
      const uint32_t body = Emit(child, entry);
      entry = Add({.kind = Instruction::Kind::kSplit, .next = body, .other = next});
    }
  }
  for (int i = 0; i < expr.min; ++i) entry = Emit(child, entry);
  return entry;
}

RegexAutomaton::Neighbour RegexAutomaton::NeighbourOf(uint32_t character_class) const {
  if (character_class == alphabet_.size()) return Neighbour::kNone;
  if (alphabet_.Contains(ParsedRegex::kNewlineSet, character_class)) return Neighbour::kNewline;
  return alphabet_.Contains(ParsedRegex::kWordSet, character_class) ? Neighbour::kWord : Neighbour::kOther;
}

bool RegexAutomaton::Holds(RegexAssertion assertion, Neighbour behind, Neighbour ahead) const {
  const Neighbour left = forward_ ? behind : ahead;
  const Neighbour right = forward_ ? ahead : behind;
  const bool word_left = left == Neighbour::kWord;
  const bool word_right = right == Neighbour::kWord;
  switch (assertion) {
    case RegexAssertion::kLineStart: return left == Neighbour::kNone || (regex_.lines && left == Neighbour::kNewline);
    case RegexAssertion::kLineEnd: return right == Neighbour::kNone || (regex_.lines && right == Neighbour::kNewline);
    case RegexAssertion::kTextStart: return left == Neighbour::kNone;
    case RegexAssertion::kTextEnd: return right == Neighbour::kNone;
    case RegexAssertion::kWordStart: return !word_left && word_right;
    case RegexAssertion::kWordEnd: return word_left && !word_right;
    case RegexAssertion::kWordBorder: return word_left != word_right;
    case RegexAssertion::kNoWordBorder: return word_left == word_right;
  }
  return false;
}

void RegexAutomaton::Forget() {
  states_.clear();
  known_states_.clear();
  starts_ = {};
  remembered_ = 0;
  Intern({}, Neighbour::kNone);  // kDead
}

uint32_t RegexAutomaton::Intern(std::vector<uint32_t> kernel, Neighbour behind) {
  if (!looks_beside_ || kernel.empty()) behind = Neighbour::kNone;
  const auto [it, fresh] = known_states_.try_emplace({kernel, behind}, uint32_t(states_.size()));
  if (fresh) {
    remembered_ += 2 * kernel.size() + alphabet_.size() + 32;
    const bool is_idle = kernel.size() == 1 && kernel[0] == entry_;
    states_.push_back({.kernel = std::move(kernel), .behind = behind, .is_idle = is_idle});
  }
  return it->second;
}

uint32_t RegexAutomaton::StartState(const RegexSubject& subject, size_t from) {
  uint32_t behind = uint32_t(alphabet_.size());
  const std::string_view text = subject.text;
  if (looks_beside_ && forward_ && from > 0) {
    size_t length = 1;
    while (length < from && (uint8_t(text[from - length]) & 0xC0) == 0x80) ++length;
    behind = alphabet_.ClassOf(Utf8CodePoint(text.substr(from - length, length)));
  } else if (looks_beside_ && !forward_ && from < text.size()) {
    behind = alphabet_.ClassOf(Utf8CodePoint(text.substr(from, Utf8CharBytes(text.substr(from)))));
  }
  uint32_t& start = starts_[size_t(NeighbourOf(behind))];
  if (start == kDead) {
    const NoUnwinding cached_states;
    start = Intern({entry_}, NeighbourOf(behind));
  }
  return start;
}

uint32_t RegexAutomaton::Symbol(const RegexSubject& subject, size_t position, uint32_t character_class) {
  std::vector<bool> holds;
  for (const std::vector<bool>& look : subject.looks) holds.push_back(look[position]);
  return symbols_.try_emplace({character_class, std::move(holds)}, uint32_t(symbols_.size())).first->second;
}

bool RegexAutomaton::Step(RegexSubject& subject, const State& from, uint32_t character_class, size_t position,
                          std::vector<uint32_t>& kernel) {
  bool accepts = false;
  const Neighbour ahead = NeighbourOf(character_class);
  const bool at_edge = character_class == alphabet_.size();
  if (++mark_ == 0) {
    std::fill(marks_.begin(), marks_.end(), 0);
    mark_ = 1;
  }
  pending_ = from.kernel;
  while (!pending_.empty()) {
    const uint32_t pc = pending_.back();
    pending_.pop_back();
    if (marks_[pc] == mark_) continue;
    marks_[pc] = mark_;
    subject.budget -= 5;
    const Instruction& i = code_[pc];
    switch (i.kind) {
      case Instruction::Kind::kSet:
        if (!at_edge && alphabet_.Contains(i.set, character_class)) kernel.push_back(i.next);
        break;
      case Instruction::Kind::kSplit:
        pending_.push_back(i.next);
        pending_.push_back(i.other);
        break;
      case Instruction::Kind::kAssert:
        if (Holds(i.assertion, from.behind, ahead)) pending_.push_back(i.next);
        break;
      case Instruction::Kind::kLook:
        if (subject.looks[i.set][position]) pending_.push_back(i.next);
        break;
      case Instruction::Kind::kMatch: accepts = true; break;
    }
  }
  return accepts;
}

uint32_t RegexAutomaton::ComputeEdge(RegexSubject& subject, uint32_t& state, uint32_t symbol, uint32_t character_class,
                                     size_t position) {
  SpendWork(code_.size());
  const NoUnwinding cached_states;  // they outlive the call
  if (remembered_ > kRememberedMax) {
    const State kept = std::move(states_[state]);
    Forget();
    state = Intern(kept.kernel, kept.behind);
  }
  std::vector<uint32_t> kernel;
  const bool accepts = Step(subject, states_[state], character_class, position, kernel);
  subject.budget -= 200;
  if (floating_) kernel.push_back(entry_);
  std::sort(kernel.begin(), kernel.end());
  kernel.erase(std::unique(kernel.begin(), kernel.end()), kernel.end());
  const uint32_t next = Intern(std::move(kernel), NeighbourOf(character_class));
  std::vector<uint32_t>& edges = states_[state].edges;
  if (edges.size() <= symbol) edges.resize(std::max<size_t>(symbol + 1, looks_around_ ? 0 : alphabet_.size() + 1));
  edges[symbol] = 2 * (next + 1) + (accepts ? 1 : 0);
  return edges[symbol];
}

}  // namespace orrery::sql
