find_library(ZSTD_LIBRARY zstd REQUIRED)
orrery_library(backup DEPS base runtime observability kv_api kv_client jobs sql_types sql_catalog
  LIBS OpenSSL::Crypto ${ZSTD_LIBRARY})
