orrery_library(cli_memory SOURCES memory.cc descriptors.cc)
orrery_library(cli_allocator SOURCES allocator.cc)
# What jemalloc tells the kernel goes through allocator.cc, which the linker would not look at again once it is past it.
target_link_options(orrery_cli_allocator INTERFACE LINKER:--wrap=madvise,-u,__wrap_madvise)
orrery_library(cli_program_pages SOURCES program_pages.cc)
# Each segment of the program begins a huge page (docs/design/performance.md, "Huge pages").
set(ORRERY_HUGE_SEGMENTS LINKER:-z,max-page-size=0x200000,-z,separate-loadable-segments CACHE INTERNAL "")
orrery_library(cli_words SOURCES dbctl_words.cc suggest.cc LIBS CLI11::CLI11)
orrery_library(cli_backup_words SOURCES backup_words.cc DEPS base sql_types)
orrery_library(cli_configuration SOURCES configuration.cc DEPS base cli_words LIBS CLI11::CLI11 nlohmann_json::nlohmann_json)
add_subdirectory(faults)
add_subdirectory(table_file)
# A separate library, because it changes with every commit.
orrery_library(cli_version SOURCES version.cc)
target_compile_definitions(orrery_cli_version PRIVATE
  ORRERY_VERSION="${PROJECT_VERSION}" ORRERY_COMMIT="${ORRERY_COMMIT}")
orrery_library(cli SOURCES start.cc first_password.cc join_certificate.cc demo.cc recover.cc usage.cc
  dr/recovery_mode.cc encryption/store_encryption.cc
  DEPS cli_version cli_memory cli_allocator cli_program_pages cli_configuration server runtime runtime_threads
    observability storage_engine replication_libpq
  LIBS CLI11::CLI11)

set(dbctl_sources dr/assess.cc dr/commands.cc dr/plan.cc dbctl_doctor.cc verify/receipt.cc
  dbctl_main.cc dbctl_account.cc dbctl_ask.cc dbctl_backup.cc dbctl_cache.cc dbctl_cert.cc
  schema_check/dbctl_check_schema.cc schema_check/dump_reader.cc
  migrate/cutover.cc migrate/migration.cc migrate/migration_setup.cc migrate/cluster_standby.cc
  migrate/migration_checks.cc migrate/migration_outcome.cc migrate/large_objects.cc migrate/standby.cc
  migrate/migration_sides.cc migrate/promotion.cc migrate/write_pause.cc migrate/later_definitions.cc
  operation/operation.cc operation/node_membership.cc extension/dbctl_extension.cc
  dbctl_events.cc dbctl_import.cc dbctl_job.cc api_client.cc table_printer.cc dbctl_settings.cc dbctl_sql.cc
  dbctl_user.cc dbctl_s3.cc dbctl_examples.cc dbctl_faults.cc dbctl_workload.cc dbctl_ranges.cc)
orrery_library(dbctl SOURCES ${dbctl_sources}
  DEPS cli server cli_words cli_backup_words cli_table_file api_messages cli_faults
  LIBS CLI11::CLI11 nlohmann_json::nlohmann_json)
target_include_directories(orrery_dbctl SYSTEM PRIVATE ${PostgreSQL_INCLUDE_DIRS})
orrery_library(dbserver SOURCES dbserver_main.cc ../simulator/command.cc DEPS cli server simulator cli_allocator
  LIBS CLI11::CLI11 nlohmann_json::nlohmann_json)

# The linker takes the first copy of a template's code, so the fully optimised objects precede all others, even main.
get_property(hot_objects GLOBAL PROPERTY ORRERY_HOT_OBJECTS)
add_executable(dbserver ${hot_objects})
add_executable(dbctl $<TARGET_OBJECTS:orrery_cli_table_file>)
foreach(program dbserver dbctl)
  target_link_libraries(${program} PRIVATE orrery_${program})
  orrery_annotate_grpc(${program})
endforeach()
target_link_options(dbserver PRIVATE ${ORRERY_HUGE_SEGMENTS})
if(JEMALLOC_LIBRARY)
  target_link_libraries(dbserver PRIVATE ${JEMALLOC_LIBRARY})
endif()
