// KeyRuns: makes spans of the keys that a large batch locks in their order. What a statement leaves on a million
// rows is then a few spans, each of which is resolved at once; noted one by one they would be condensed to more and
// smaller ones.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "orrery/base/knobs.h"
#include "orrery/kv/api/index_of_key.h"
#include "orrery/kv/api/key_span.h"

namespace orrery::kv {

// Calls add(start, end) for each span, or point with an empty end. Not thread-safe.
template <class Add>
class KeyRuns {
 public:
  KeyRuns(size_t key_count, Add add) : joins_(key_count >= Knob("client.joined_lock_keys_min")), add_(std::move(add)) {}
  void Note(const KeySpan& span) {
    if (!joins_ || !span.end.empty()) return add_(span.start, span.end);
    if (!first_.empty() && span.start > last_ && IndexOfKey(span.start) == IndexOfKey(first_)) {
      last_ = span.start;
      return;
    }
    Finish();
    first_ = last_ = span.start;
  }
  void Finish() {
    if (first_.empty()) return;
    if (first_ == last_) {
      add_(first_, std::string_view());
    } else {
      add_(first_, std::string(last_) + '\0');
    }
    first_ = {};
  }

 private:
  const bool joins_;
  const Add add_;
  std::string_view first_;  // of the present run; empty: none
  std::string_view last_;
};

}  // namespace orrery::kv
