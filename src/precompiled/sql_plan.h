// sql_types.h and the bound statement, for the binder and the optimizer. It has no KV headers.
#pragma once

#include "precompiled/sql_types.h"

#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/catalog/catalog.h"
