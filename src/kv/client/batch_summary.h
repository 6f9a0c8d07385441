// Describes a batch for a statement's trace, without its keys and values.
#pragma once

#include <string>
#include <variant>

#include "orrery/kv/api/batch.h"

namespace orrery::kv {

inline std::string SummarizeBatch(const BatchRequest& batch) {
  size_t gets = 0, scans = 0, writes = 0, others = 0;
  bool ends = false;
  for (const Request& request : batch.requests) {
    if (std::holds_alternative<GetRequest>(request)) ++gets;
    else if (std::holds_alternative<ScanRequest>(request)) ++scans;
    else if (std::holds_alternative<EndTxnRequest>(request)) ends = true;
    else if (WritesRows(request)) ++writes;
    else ++others;
  }
  const auto count = [](size_t n, const char* noun) {
    return n == 0 ? "" : ", " + std::to_string(n) + " " + noun + (n == 1 ? "" : "s");
  };
  return (batch.header.range ? "range " + ToString(batch.header.range) : "several ranges") + count(gets, "get") +
         count(scans, "scan") + count(writes, "write") + count(others, "other request") +
         (ends ? ", end of transaction" : "");
}

}  // namespace orrery::kv
