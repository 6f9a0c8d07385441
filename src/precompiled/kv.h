// base.h and the contracts that every file of the key-value layers reads.
#pragma once

#include "orrery/kv/api/batch.h"
#include "orrery/storage/mvcc.h"
#include "precompiled/base.h"
