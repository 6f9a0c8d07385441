// DROP of kinds of objects that this server has none of. Scripts say it before they make one, with IF EXISTS: as in
// PostgreSQL that is a notice.
#pragma once

#include <string>

#include "sql/session/session.h"

namespace orrery::sql {

class Session::AbsentObjects {
 public:
  explicit AbsentObjects(Session& session) : session_(session) {}
  // 42704, 42883 or 42P01 without IF EXISTS. 0A000: it is built in.
  Status Drop(const DropAbsent& statement, ResultSink& sink);

 private:
  // kNotFound, unless it is built in.
  Status Missing(const DropAbsent& statement, const DropAbsent::Object& object);
  Status MissingOnTable(const DropAbsent& statement, const DropAbsent::Object& object);
  Status MissingRoutine(const DropAbsent& statement, const DropAbsent::Object& object);

  Session& session_;
};

}  // namespace orrery::sql
