// SizeEstimates: engines that can tell roughly how kMvcc is spread over its keys. Ask by dynamic_cast from a Reader.
// An estimate may decide how work is divided, but never its result.
#pragma once

#include <cstdint>
#include <string_view>

namespace orrery::storage {

class SizeEstimates {
 public:
  virtual ~SizeEstimates() = default;
  // Of the files' parts between these engine keys. 0 if it is not known.
  virtual uint64_t EstimateBytes(std::string_view lower, std::string_view upper) const = 0;
};

}  // namespace orrery::storage
