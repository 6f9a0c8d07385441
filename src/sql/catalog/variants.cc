// The variants of schema changes, compiled once.
#include "orrery/base/out_of_line_impl.h"
#include "orrery/sql/catalog/ddl/ddl.h"

namespace orrery {

template class OutOfLine<sql::AlterActionVariant>;
template class OutOfLine<sql::DdlCommandVariant>;

}  // namespace orrery
