// The output of `dbctl verify`, and its receipts: the totals of all tables at one or two times, as JSON.
#pragma once

#include <string>
#include <vector>

#include "orrery/audit/report.h"
#include "orrery/base/status_or.h"

namespace orrery::cli {

struct ReceiptOptions {
  std::string written;  // files; either may be empty
  std::string against;
  std::string database;  // only this one of the receipt is compared, with `as_database` if that is given
  std::string as_database;
};

// The states of `options.against`; none without that file.
StatusOr<std::vector<audit::State>> ReadReceipt(const ReceiptOptions& options);

// Compares the report with `expected`, prints it, and writes its receipt. Returns the exit status.
int ShowVerification(audit::Report report, const std::vector<audit::State>& expected, const ReceiptOptions& options,
                     const std::string& format);

}  // namespace orrery::cli
