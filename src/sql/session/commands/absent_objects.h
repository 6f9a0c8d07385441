// AbsentObjects runs DROP for kinds of objects that this server does not support. Scripts often drop an object with
// IF EXISTS before creating it, which yields a notice, as in PostgreSQL. It belongs to one session. Not thread-safe.
#pragma once

#include <string>

#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::sql {

struct SessionState;

class AbsentObjects {
 public:
  explicit AbsentObjects(SessionState& state) : state_(state) {}
  // 42704 without IF EXISTS. 0A000: it is built in.
  Status Drop(const DropAbsent& statement, ResultSink& sink);

 private:
  // kNotFound, unless it is built in.
  static Status Missing(const DropAbsent& statement, const DropAbsent::Object& object);

  SessionState& state_;
};

}  // namespace orrery::sql
