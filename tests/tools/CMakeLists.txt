# The tools' own tests: Debian's python3, no packages of its own.
add_test(NAME tools_bench COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/bench_test.py)
set_tests_properties(tools_bench PROPERTIES TIMEOUT 60 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

# Real servers in the smallest form of each benchmark; skipped, and listed as such, where a peer is not installed (./dev test installs all).
if(TARGET dbserver AND TARGET dbctl)
  add_test(NAME bench_smoke COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/bench_smoke.py)
  set_tests_properties(bench_smoke PROPERTIES LABELS cluster TIMEOUT 300 COST 300 SKIP_RETURN_CODE 77
    ENVIRONMENT "ORRERY_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};PYTHONDONTWRITEBYTECODE=1")
endif()
add_test(NAME release_profile COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/check_profile.py)
add_test(NAME bill_of_materials
  COMMAND bash -c "./sbom.py 1 $(./linked_packages.sh)" WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}/tools/dev)
set_tests_properties(bill_of_materials PROPERTIES
  PASS_REGULAR_EXPRESSION "pkg:deb/debian/libboost[0-9.]+-dev@" FAIL_REGULAR_EXPRESSION "boost-defaults")
add_test(NAME postgresql_page COMMAND ${CMAKE_SOURCE_DIR}/tools/write_differences.py --check)

foreach(name lint_records dev_commands)
  add_test(NAME ${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py)
  set_tests_properties(${name} PROPERTIES TIMEOUT 300 ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR}/tools/dev)
endforeach()
