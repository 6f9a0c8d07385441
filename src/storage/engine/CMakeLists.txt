orrery_library(storage_engine DEPS base runtime LIBS RocksDB::rocksdb ${LZ4_LIBRARY})
target_link_libraries(orrery_storage_engine PRIVATE absl::flat_hash_map absl::flat_hash_set absl::inlined_vector)

# RocksDB's checksums are made by crc32c.cc, which the linker would not look for once it is past this library.
set(rocksdb_crc32c _ZN7rocksdb6crc32c6ExtendEjPKcm)
target_link_options(orrery_storage_engine INTERFACE LINKER:--wrap=${rocksdb_crc32c},-u,__wrap_${rocksdb_crc32c})
