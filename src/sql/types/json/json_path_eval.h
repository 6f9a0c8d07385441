// JsonPathRun: what a jsonpath finds in a jsonb (PostgreSQL documentation, section 9.16.2). One use, one thread.
#pragma once

#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/jsonb.h"
#include "orrery/sql/types/numeric.h"
#include "sql/types/json/json_path.h"
#include "sql/types/json/json_path_time.h"

namespace orrery::sql {

class JsonPathRun {
 public:
  // An item of a sequence: JSON, or a date or time, which JSON has only as a string.
  struct Item {
    Jsonb json;
    const PathTime* time = nullptr;
  };
  using Items = std::vector<Item>;
  using NamedItem = std::pair<std::string_view, Item>;
  enum class Faults : uint8_t { kRaised, kSilent };
  enum class Zones : uint8_t { kRefused, kUsed };  // whether comparisons may need the session's time zone

  // All must outlive it.
  JsonPathRun(EvalContext& context, const JsonPath& path, const Jsonb& root, const Jsonb& variables, Faults faults,
              Zones zones)
      : context_(context),
        path_(path),
        root_(root),
        variables_(variables),
        raises_(faults == Faults::kRaised),
        uses_zones_(zones == Zones::kUsed),
        lenient_(path.is_lax),
        current_{root} {}

  // Variables in addition to those of the constructor. They must outlive the run.
  void set_named_items(std::span<const NamedItem> items) { named_items_ = items; }

  // kError: nothing is known, and that is no error of the statement.
  enum class Found : uint8_t { kSome, kNone, kError };
  StatusOr<Found> Query(Items* items);  // null: whether there is any
  Datum ToDatum(const Item& item) const;
  void Write(const Item& item, JsonbWriter& out) const;

 private:
  // A path of many ** may go over a value again and again.
  static constexpr int64_t kStepsMax = 100'000'000;
  static constexpr size_t kItemsMax = 4'000'000;
  enum class Truth : uint8_t { kFalse, kTrue, kUnknown };

  // `unwraps`: an array stands for its elements, as lax paths have it.
  Found Execute(const PathNode& node, const Item& item, Items* out, bool unwraps);
  Found Execute(const PathNode& node, const Item& item, Items* out) { return Execute(node, item, out, path_.is_lax); }
  Found Next(const PathNode& node, const Item& item, Items* out);
  Found Elements(const PathNode* node, const Item& array, Items* out, bool unwraps);
  struct Levels {
    uint32_t first = 1, last = 1;
    bool lenient = false;
  };
  Found Descend(const PathNode* node, const Jsonb& container, Items* out, uint32_t level, const Levels& levels,
                bool unwraps);
  Found Key(const PathNode& node, const Item& item, Items* out, bool unwraps);
  Found AnyDepth(const PathNode& node, const Item& item, Items* out);
  Found Indexes(const PathNode& node, const Item& item, Items* out);
  Found IndexOf(const PathNode& node, const Item& item, int64_t& index);
  Found Method(const PathNode& node, const Item& item, Items* out, bool unwraps);
  Found NumberMethod(const PathNode& node, const Item& item, Items* out);
  Found Double(const PathNode& node, const Item& item, Items* out);
  Found Datetime(const PathNode& node, const Item& item, Items* out);
  Found Keyvalue(const PathNode& node, const Item& item, Items* out);
  Found Variable(const PathNode& node, Items* out);
  Found Arithmetic(const PathNode& node, const Item& item, Items* out);
  Found Sign(const PathNode& node, const Item& item, Items* out);
  Found Unwrapped(const PathNode& node, const Item& item, Items* out);

  // json_path_conversions.cc
  Found Convert(const PathNode& node, const Item& item, Items* out);
  Found ConvertToDecimal(const PathNode& node, const std::string& text, Items* out);
  Found ConvertToTime(const PathNode& node, const Item& item, Items* out);
  Found InvalidArgument(const PathNode& node, const std::string& text);

  Truth Test(const PathNode& node, const Item& item);
  Truth TestPairs(const PathNode& node, const Item& item);
  Truth TestPair(const PathNode& node, const Item& left, const Item* right);
  Truth Compare(PathOp op, const Item& left, const Item& right);
  Truth Matches(const PathNode& node, const Item& item);
  Found Silently(const PathNode& node, const Item& item, bool unwraps, Items* out);

  Found Add(const Item& item, Items* out);
  Found Fault(std::string_view sqlstate, const std::string& message);  // silent where faults are
  Found Fatal(Status status);                                          // never silent
  Item Made(JsonKind kind, std::string bytes);
  Item MadeNumber(const Numeric& value);

  EvalContext& context_;
  const JsonPath& path_;
  const Jsonb root_;
  const Jsonb variables_;
  std::span<const NamedItem> named_items_;
  bool raises_;
  const bool uses_zones_;
  bool lenient_;             // structures that do not fit are no faults
  Item current_;             // @
  int64_t array_size_ = -1;  // for `last`
  int64_t steps_ = 0;
  Status status_;
  std::deque<std::string> made_;  // values that the path computed
  std::deque<PathTime> times_;
};

// A statement that has the same path for many rows parses it once.
StatusOr<std::shared_ptr<const JsonPath>> CachedJsonPath(EvalContext& context, std::string_view text);

}  // namespace orrery::sql
