# A separate library, because it uses real sockets. A simulation provides another ConnectToServer.
orrery_library(replication_libpq DEPS replication)
target_include_directories(orrery_replication_libpq SYSTEM PRIVATE ${PostgreSQL_INCLUDE_DIRS})
