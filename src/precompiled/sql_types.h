// base.h and the contracts that every file about values reads.
#pragma once

#include "orrery/sql/types/functions.h"
#include "precompiled/base.h"
