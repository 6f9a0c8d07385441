// sql_types.h, the catalog and the KV client, for the layers that read and write tables.
#pragma once

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/catalog.h"
#include "precompiled/sql_types.h"
