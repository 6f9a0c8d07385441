// sql.h, DDL commands and the state of a catalog transaction.
#pragma once

#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/parser/parser.h"
#include "precompiled/sql.h"
#include "sql/catalog/writers/descriptor_writer.h"
