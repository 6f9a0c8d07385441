# Folders in the order of architecture.md's arrows. A folder appears here when it has something in it.
foreach(folder
    base runtime runtime/threads runtime/sim observability storage/engine storage/mvcc raft
    kv/api kv/hlc kv/concurrency kv/txn kv/replica kv/store kv/changes kv/client kv/cluster kv/placement jobs
    sql/types sql/parser sql/catalog sql/binder sql/optimizer sql/exec sql/session sql/pgwire
    backup cache checker workload
    services feeds replication replication/libpq cold monitoring backup_jobs audit
    server simulator cli)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
