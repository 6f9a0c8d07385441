// RedisCall: one call of orrery.redis(), as the session hands it to the node's Redis port. Not thread-safe.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "orrery/sql/session/client_session.h"

namespace orrery::sql {

class CatalogTxn;

class RedisCall {
 public:
  virtual ~RedisCall() = default;
  // The command and its arguments; never empty.
  virtual std::span<const std::string_view> words() const = 0;
  virtual std::string user() const = 0;  // current_user
  virtual uint32_t role() const = 0;     // its ID
  virtual std::string database() const = 0;
  // As UseForCommands in front_end.h. The flag must outlive the calls of Run.
  virtual void WatchRemovals(const bool& is_removing) = 0;
  // The tables as the caller's transaction sees them.
  virtual StatusOr<CatalogTxn*> Tables() = 0;
  // Runs a statement as a volatile function would: in the caller's transaction and with its privileges. Returns the
  // number of rows returned or changed. After an error, the call must end with that error.
  virtual StatusOr<uint64_t> Run(std::string_view text, const BindParameters& parameters, ResultSink& sink) = 0;
};

}  // namespace orrery::sql
