// sql.h for tests.
#pragma once

#include "gtest/gtest.h"
#include "precompiled/sql.h"
