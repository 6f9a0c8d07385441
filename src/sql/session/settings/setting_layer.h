// SettingLayer maps the names of parameters to values, and can return to the state at a Mark. A mark stores only the
// values that were replaced after it, so that many savepoints do not multiply many settings. Not thread-safe.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace orrery::sql {

class SettingLayer {
  // For each name that has changed between a mark and the next one, its value at the first.
  using Replaced = std::map<std::string, std::optional<std::string>, std::less<>>;
  struct History {
    std::list<Replaced> marks;
    uint64_t bytes = 0;
  };

 public:
  using Values = std::map<std::string, std::string, std::less<>>;

  // Marks may end in any order, and may outlive their layer.
  class Mark {
   public:
    explicit Mark(const SettingLayer& layer)
        : history_(layer.history_), place_(history_->marks.emplace(history_->marks.end())) {}
    ~Mark();
    Mark(const Mark&) = delete;
    Mark& operator=(const Mark&) = delete;

    // Returns whether a value has changed. Later marks then stand for the same state as this one.
    bool Restore(SettingLayer& layer) const;

   private:
    const std::shared_ptr<History> history_;
    const std::list<Replaced>::iterator place_;
  };

  // A mark that allocates nothing until a value changes. Those of a layer end in reverse order, and before the layer.
  class LazyMark {
   public:
    explicit LazyMark(SettingLayer& layer) : layer_(layer), outer_(std::exchange(layer.lazy_, this)) {}
    ~LazyMark() { layer_.lazy_ = outer_; }
    LazyMark(const LazyMark&) = delete;
    LazyMark& operator=(const LazyMark&) = delete;

    void BeforeChange() {
      if (outer_ != nullptr) outer_->BeforeChange();
      if (!mark_) mark_.emplace(layer_);
    }
    bool Restore() const { return mark_ && mark_->Restore(layer_); }

   private:
    SettingLayer& layer_;
    LazyMark* const outer_;
    std::optional<Mark> mark_;
  };

  // With the copy that a transaction takes.
  static uint64_t BytesOf(std::string_view name, size_t value_bytes) { return 2 * (name.size() + value_bytes + 128); }

  const Values& values() const { return values_; }
  uint64_t bytes() const { return bytes_; }
  uint64_t replaced_bytes() const { return history_->bytes; }
  // Without a value, the name is removed.
  void Put(std::string_view name, std::optional<std::string> value);
  void Assign(const Values& values);

 private:
  std::optional<std::string> Exchange(const std::string& name, std::optional<std::string> value);

  Values values_;
  uint64_t bytes_ = 0;
  LazyMark* lazy_ = nullptr;
  const std::shared_ptr<History> history_ = std::make_shared<History>();
};

}  // namespace orrery::sql
