// The variant of bound statements, compiled once.
#include "orrery/base/out_of_line_impl.h"
#include "orrery/sql/binder/bound_statement.h"

namespace orrery {

template class OutOfLine<sql::BoundNodeVariant>;

}  // namespace orrery
