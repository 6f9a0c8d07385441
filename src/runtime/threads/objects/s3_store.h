// The ObjectStore of a bucket in an S3-compatible service. Every object is one request, or an upload in parts if it is
// large. What may pass is tried again for a while, within the context's deadline.
#pragma once

#include <memory>

#include "orrery/runtime/object_store.h"
#include "runtime/object_location.h"
#include "runtime/threads/objects/http_client.h"
#include "runtime/threads/objects/s3_credential_cache.h"
#include "runtime/threads/objects/s3_signer.h"

namespace orrery::runtime {

// InvalidArgument without credentials. `client` outlives it.
StatusOr<std::unique_ptr<ObjectStore>> OpenS3Store(HttpClient& client, BucketLocation location,
                                                   S3Credentials credentials);
// With credentials that are renewed. `credentials` outlives it, too.
std::unique_ptr<ObjectStore> OpenS3Store(HttpClient& client, BucketLocation location, S3CredentialCache& credentials);

}  // namespace orrery::runtime
