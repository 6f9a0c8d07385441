// name[i]: the byte at i, from 0, as "char". NULL beyond the type's 64 bytes, zero behind the end of the name.
#pragma once

#include "orrery/sql/types/functions.h"

namespace orrery::sql {

const Function& NameByte();
const Function& PointCoordinate();  // likewise point[0] and point[1]

}  // namespace orrery::sql
