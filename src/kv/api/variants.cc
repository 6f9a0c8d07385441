// The variants of requests, responses and errors, and their codecs, compiled once.
#include "orrery/base/out_of_line_impl.h"
#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/errors.h"

namespace orrery {

template class OutOfLine<kv::RequestVariant>;
template class OutOfLine<kv::ResponseVariant>;
template class OutOfLine<kv::KvErrorVariant>;
template struct wire::internal::OutOfLineCodec<kv::RequestVariant>;
template struct wire::internal::OutOfLineCodec<kv::ResponseVariant>;
template struct wire::internal::OutOfLineCodec<kv::KvErrorVariant>;

}  // namespace orrery
