#include "sql/session/settings/setting_layer.h"

#include <iterator>
#include <utility>

namespace orrery::sql {

SettingLayer::Mark::~Mark() {
  if (place_ != history_->marks.begin()) {
    // The older value of a name stays. The smaller map moves, so that releasing nested marks is not quadratic.
    Replaced& older = *std::prev(place_);
    const bool is_swapped = older.size() < place_->size();
    if (is_swapped) older.swap(*place_);
    older.merge(*place_);
    for (auto& [name, value] : *place_)
      if (is_swapped) value.swap(older.find(name)->second);
  }
  for (const auto& [name, value] : *place_) history_->bytes -= BytesOf(name, value ? value->size() : 0);
  history_->marks.erase(place_);
}

bool SettingLayer::Mark::Restore(SettingLayer& layer) const {
  bool has_changed = false;
  for (auto later = history_->marks.end(); later != place_;) {
    for (const auto& [name, value] : std::exchange(*--later, {})) {
      history_->bytes -= BytesOf(name, value ? value->size() : 0);
      has_changed |= layer.Exchange(name, value) != value;
    }
  }
  return has_changed;
}

void SettingLayer::Put(std::string_view name, std::optional<std::string> value) {
  if (lazy_ != nullptr) lazy_->BeforeChange();
  if (!value && !values_.contains(name)) return;
  const std::string key(name);
  std::optional<std::string> before = Exchange(key, std::move(value));
  if (history_->marks.empty() || history_->marks.back().contains(key)) return;
  history_->bytes += BytesOf(key, before ? before->size() : 0);
  history_->marks.back().emplace(key, std::move(before));
}

void SettingLayer::Assign(const Values& values) {
  while (!values_.empty()) Put(values_.begin()->first, std::nullopt);
  for (const auto& [name, value] : values) Put(name, value);
}

std::optional<std::string> SettingLayer::Exchange(const std::string& name, std::optional<std::string> value) {
  std::optional<std::string> before;
  if (auto node = values_.extract(name)) {
    before = std::move(node.mapped());
    bytes_ -= BytesOf(name, before->size());
  }
  if (value) {
    bytes_ += BytesOf(name, value->size());
    values_.emplace(name, *std::move(value));
  }
  return before;
}

}  // namespace orrery::sql
