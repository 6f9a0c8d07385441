// SharedBytes: an immutable byte string whose copies share it. A bulk load's log entries are megabytes, and each stands in the log, in
// its cache, among what is to be applied and in a message for every follower.
// Thread-safe as any immutable value: different objects may share bytes across threads.
#pragma once

#include <concepts>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace orrery {

class SharedBytes {
 public:
  SharedBytes() = default;
  // Implicit: it stands where a string would.
  SharedBytes(std::string bytes)
      : size_(bytes.size()), bytes_(bytes.empty() ? nullptr : std::make_shared<const std::string>(std::move(bytes))) {}
  SharedBytes(const char* bytes) : SharedBytes(std::string(bytes)) {}

  operator std::string_view() const { return bytes_ ? std::string_view(*bytes_) : std::string_view(); }
  size_t size() const { return bytes_ ? size_ : 0; }
  bool empty() const { return bytes_ == nullptr; }

  friend bool operator==(const SharedBytes& a, const SharedBytes& b) { return std::string_view(a) == std::string_view(b); }
  friend bool operator==(const SharedBytes& a, const std::convertible_to<std::string_view> auto& b) { return std::string_view(a) == b; }

 private:
  size_t size_ = 0;  // here, too: logs count their entries long after these were touched
  std::shared_ptr<const std::string> bytes_;  // null: none
};

}  // namespace orrery
