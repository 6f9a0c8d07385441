// sql_types.h and the forms of a statement, for the binder and the optimizer.
#pragma once

#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/parser/parser.h"
#include "precompiled/sql_types.h"
