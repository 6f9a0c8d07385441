// sql.h, plans and the interface of the executor.
#pragma once

#include <cstdint>  // Debian's Abseil uses it without including it

#include "absl/container/flat_hash_set.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "precompiled/sql.h"
