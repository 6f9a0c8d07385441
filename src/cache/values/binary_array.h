// BinaryArray builds a parameter: an array of one dimension in PostgreSQL's binary format. Not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/sql/types/oid.h"

namespace orrery::cache {

class BinaryArray {
 public:
  explicit BinaryArray(sql::Oid element_type) : element_type_(element_type) {}

  // `element` is in the binary format of its type. Nothing stands for NULL.
  void Add(std::optional<std::string_view> element) {
    AppendNumber(bytes_, element ? uint32_t(element->size()) : UINT32_MAX);
    bytes_ += element.value_or("");
    has_null_ = has_null_ || !element;
    ++count_;
  }
  bool empty() const { return count_ == 0; }
  // Call it once. The result lives as long as this object.
  std::string_view Finish() {
    std::string header;
    for (const uint32_t number : {empty() ? 0U : 1U, has_null_ ? 1U : 0U, uint32_t(element_type_)})
      AppendNumber(header, number);
    if (!empty()) {
      AppendNumber(header, count_);
      AppendNumber(header, 1);  // the lower bound
    }
    return bytes_.insert(0, header);
  }

 private:
  static void AppendNumber(std::string& out, uint32_t number) {
    for (int shift = 24; shift >= 0; shift -= 8) out += char(number >> shift);
  }

  const sql::Oid element_type_;
  std::string bytes_;
  uint32_t count_ = 0;
  bool has_null_ = false;
};

}  // namespace orrery::cache
