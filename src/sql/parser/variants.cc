// The variant of parsed statements, compiled once.
#include "orrery/base/out_of_line_impl.h"
#include "orrery/sql/parser/parsed_statement.h"

namespace orrery {

// A parsed statement cannot be copied.
template OutOfLine<sql::ParsedNodeVariant>::OutOfLine();
template OutOfLine<sql::ParsedNodeVariant>::OutOfLine(OutOfLine&&) noexcept;
template sql::ParsedNode& OutOfLine<sql::ParsedNodeVariant>::operator=(OutOfLine&&) noexcept;
template OutOfLine<sql::ParsedNodeVariant>::~OutOfLine();

}  // namespace orrery
