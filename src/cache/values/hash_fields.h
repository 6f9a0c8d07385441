// Fields of hashes in a namespace, as the commands of hashes read and write them. Functions of one request.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cache/values/collections.h"

namespace orrery::cache {

struct Field {
  std::string name;
  std::optional<std::string> value;  // nothing: it is not there
};

// All that are there, by name.
StatusOr<std::vector<Field>> ReadFieldsOf(Call& call, const Target& target);
// These, there or not.
StatusOr<std::vector<Field>> ReadFieldsOf(Call& call, const Target& target, std::span<const std::string_view> names);

// What there is of the fields goes in, what it makes of them comes out, and is written. False: nothing is. It may be
// called again.
using FieldsChange = std::function<StatusOr<bool>(std::span<Field> fields)>;
Status ChangeFieldsOf(Call& call, const Target& target, std::span<const std::string_view> names, IfNone if_none,
                      const FieldsChange& change);

}  // namespace orrery::cache
