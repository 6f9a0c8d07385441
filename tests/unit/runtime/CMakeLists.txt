# Two kinds of programs, since a process is either in the world of threads or in that of the simulation.
orrery_test(runtime_threads DEPS base runtime runtime_threads
  SOURCES frame_test.cc threads_sync_test.cc threads_files_test.cc threads_network_test.cc
          threads_streams_test.cc threads_transport_test.cc threads_lanes_test.cc threads_keepalive_test.cc
          threads_tls_test.cc threads_rpc_test.cc threads_waker_test.cc threads_alarm_test.cc client_hello_test.cc
          wire_compression_test.cc)
target_sources(runtime_threads_test PRIVATE grpc_annotations.cc)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")
  foreach(symbol grpc_call_start_batch grpc_completion_queue_next gpr_mu_lock gpr_mu_unlock gpr_cv_wait
      _ZN4absl7debian35Mutex4LockEv _ZN4absl7debian35Mutex6UnlockEv)
    target_link_options(runtime_threads_test PRIVATE LINKER:--wrap=${symbol})
  endforeach()
endif()
# Its waits are real: the machine to itself.
set_tests_properties(runtime_threads PROPERTIES RUN_SERIAL ON)
orrery_test(runtime_objects DEPS base runtime runtime_threads
  SOURCES object_location_test.cc folder_store_test.cc s3_credentials_test.cc s3_signer_test.cc s3_store_test.cc)
orrery_test(runtime_sim DEPS base runtime runtime_sim
  SOURCES sim_loop_test.cc sim_world_test.cc sim_streams_test.cc sim_determinism_test.cc sim_objects_test.cc)
