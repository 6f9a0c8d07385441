# Two kinds of programs, since a process is either in the world of threads or in that of the simulation.
orrery_test(runtime_threads DEPS base runtime runtime_threads
  SOURCES frame_test.cc threads_sync_test.cc threads_files_test.cc threads_network_test.cc
          threads_streams_test.cc threads_transport_test.cc threads_lanes_test.cc threads_keepalive_test.cc
          threads_tls_test.cc threads_rpc_test.cc threads_waker_test.cc threads_alarm_test.cc client_hello_test.cc
          wire_compression_test.cc name_cache_test.cc link_table_test.cc)
orrery_annotate_grpc(runtime_threads_test)
# Its waits are real: the machine to itself.
set_tests_properties(runtime_threads PROPERTIES RUN_SERIAL ON)
orrery_test(runtime_objects DEPS base runtime runtime_threads
  SOURCES object_location_test.cc folder_store_test.cc s3_credentials_test.cc s3_signer_test.cc s3_store_test.cc)
orrery_test(runtime_sim DEPS base runtime runtime_sim
  SOURCES sim_loop_test.cc sim_world_test.cc sim_streams_test.cc sim_determinism_test.cc sim_objects_test.cc)
