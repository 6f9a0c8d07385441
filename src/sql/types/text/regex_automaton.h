// A language as an automaton over text, made deterministic while it runs. One direction each: forwards it finds
// where matches end, backwards where they begin. Not thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/work_limits.h"
#include "sql/types/text/regex_syntax.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {

// The text that is searched, and what is known about it.
struct RegexSubject {
  std::string_view text;
  // For each look-around of the pattern: whether it holds, by byte offset.
  std::vector<std::vector<bool>> looks;
  // Work that may still be done for this text, in steps of about a nanosecond.
  int64_t budget = 0;
};

class RegexAutomaton {
 public:
  enum class Direction : uint8_t { kForward, kBackward };
  // Floating: a match may start anywhere on the way, not only where Scan does.
  enum class Start : uint8_t { kAnchored, kFloating };

  // 2201B if the language needs too many states. `regex` and `alphabet` outlive the automaton.
  static StatusOr<std::unique_ptr<RegexAutomaton>> Make(const RegexExpr& language, Direction direction, Start start,
                                                        const ParsedRegex& regex, const Alphabet& alphabet);

  // Calls accept(position) for each position from `from` to `limit` (both included; backwards, `limit` is the
  // smaller) up to which the text matches. Ends early when accept returns false, when no match can follow, or when
  // the subject's budget is used up. `idle`, if given, is where the automaton last had no match under way.
  template <class F>
  void Scan(RegexSubject& subject, size_t from, size_t limit, F&& accept, size_t* idle = nullptr);

 private:
  struct Instruction {
    enum class Kind : uint8_t { kSet, kSplit, kAssert, kLook, kMatch };
    Kind kind = Kind::kMatch;
    RegexAssertion assertion = RegexAssertion::kLineStart;
    size_t set = 0;  // or the look-around
    uint32_t next = 0;
    uint32_t other = 0;  // kSplit
  };
  enum class Neighbour : uint8_t { kNone, kNewline, kWord, kOther };  // a character beside a position
  struct State {
    std::vector<uint32_t> kernel;  // instructions that wait for the next character, before empty moves
    Neighbour behind = Neighbour::kNone;
    bool is_idle = false;         // nothing but the start of a match waits
    std::vector<uint32_t> edges;  // by symbol: 2 * (state + 1) + accepts; 0: not known yet
  };
  static constexpr uint32_t kDead = 0;  // the state that matches nothing

  RegexAutomaton(Direction direction, Start start, const ParsedRegex& regex, const Alphabet& alphabet)
      : forward_(direction == Direction::kForward),
        floating_(start == Start::kFloating),
        regex_(regex),
        alphabet_(alphabet) {}

  // Code that matches `expr` and goes on at `next`; its first instruction. Emits backwards.
  uint32_t Emit(const RegexExpr& expr, uint32_t next);
  uint32_t EmitConcat(const RegexExpr& expr, uint32_t next);
  uint32_t EmitRepeat(const RegexExpr& expr, uint32_t next);
  uint32_t Add(Instruction instruction);

  Neighbour NeighbourOf(uint32_t character_class) const;
  bool Holds(RegexAssertion assertion, Neighbour behind, Neighbour ahead) const;
  uint32_t Intern(std::vector<uint32_t> kernel, Neighbour behind);
  uint32_t Symbol(const RegexSubject& subject, size_t position, uint32_t character_class);
  // The edge of `state`, which gets another number if states had to be forgotten.
  uint32_t ComputeEdge(RegexSubject& subject, uint32_t& state, uint32_t symbol, uint32_t character_class,
                       size_t position);
  // Follows empty moves from the kernel; true if a match ends here. What reads the character goes to `kernel`.
  bool Step(RegexSubject& subject, const State& from, uint32_t character_class, size_t position,
            std::vector<uint32_t>& kernel);
  uint32_t StartState(const RegexSubject& subject, size_t from);
  void Forget();

  const bool forward_;
  const bool floating_;
  const ParsedRegex& regex_;
  const Alphabet& alphabet_;
  std::vector<Instruction> code_;
  uint32_t entry_ = 0;
  bool looks_beside_ = false;  // has assertions
  bool looks_around_ = false;
  bool too_large_ = false;

  std::vector<State> states_;
  std::array<uint32_t, 4> starts_{};  // start states by neighbour; 0: not made yet
  std::map<std::pair<std::vector<uint32_t>, Neighbour>, uint32_t> known_states_;
  std::map<std::pair<uint32_t, std::vector<bool>>, uint32_t> symbols_;  // with look-arounds
  size_t remembered_ = 0;                                               // words that states hold
  std::vector<uint32_t> marks_;                                         // by instruction: the last step that came by
  uint32_t mark_ = 0;
  std::vector<uint32_t> pending_;
};

template <class F>
void RegexAutomaton::Scan(RegexSubject& subject, size_t from, size_t limit, F&& accept, size_t* idle) {
  const std::string_view text = subject.text;
  const uint32_t edge_class = uint32_t(alphabet_.size());
  uint32_t state = StartState(subject, from);
  size_t at = from;
  subject.budget -= 100;
  SpendWork(100);
  while (subject.budget > 0) {
    if (idle != nullptr && states_[state].is_idle) *idle = at;
    // The character ahead in the direction of the scan, beyond the limit, too: assertions see it.
    uint32_t character_class = edge_class;
    size_t length = 0;
    if (forward_ && at < text.size()) {
      const auto byte = uint8_t(text[at]);
      length = byte < 0x80 ? 1 : Utf8CharBytes(text.substr(at));
      character_class = alphabet_.ClassOf(byte < 0x80 ? byte : Utf8CodePoint(text.substr(at, length)));
    } else if (!forward_ && at > 0) {
      length = 1;
      while (length < at && (uint8_t(text[at - length]) & 0xC0) == 0x80) ++length;
      character_class = alphabet_.ClassOf(Utf8CodePoint(text.substr(at - length, length)));
    }
    const uint32_t symbol = looks_around_ ? Symbol(subject, at, character_class) : character_class;
    uint32_t edge = symbol < states_[state].edges.size() ? states_[state].edges[symbol] : 0;
    if (edge == 0) edge = ComputeEdge(subject, state, symbol, character_class, at);
    if ((edge & 1) != 0 && !accept(at)) return;
    state = edge / 2 - 1;
    if (state == kDead || at == limit || length == 0) return;
    at = forward_ ? at + length : at - length;
    if (--subject.budget % 256 == 0) SpendWork(1024);
  }
}

}  // namespace orrery::sql
