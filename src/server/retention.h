// Retention says which versions of a range must be kept, by its tables' history and the protections of one moment.
// Immutable.
#pragma once

#include <memory>
#include <set>
#include <vector>

#include "orrery/kv/client/protection.h"
#include "orrery/sql/catalog/history.h"

namespace orrery::server {

// Whatever a table says, so that a transaction has time to protect its snapshot.
inline constexpr Duration kHistoryMin = 30s;

class Retention {
 public:
  using Tables = std::shared_ptr<const std::vector<sql::TableHistory>>;  // as ListHistories returns them

  // `now` was taken before the protections were read. `usual` is the history of tables that state none.
  Retention(Tables tables, const std::vector<kv::Protection>& protections, Timestamp now, Duration usual);

  Timestamp KeptSince(const kv::Span& range) const;

 private:
  struct Protected {
    Timestamp since;
    std::set<DescriptorId> tables;  // with their descendants; empty: everything
  };

  Tables tables_;
  Timestamp now_;
  Duration usual_;
  std::vector<Protected> protected_;
};

}  // namespace orrery::server
