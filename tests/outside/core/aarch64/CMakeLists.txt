# For aarch64_test.sh: the example, which fetches Blixard, and the tests of code that depends on the architecture.
cmake_minimum_required(VERSION 4.4)
project(aarch64 LANGUAGES CXX)
get_filename_component(root ../../../.. ABSOLUTE)

add_subdirectory(${root}/examples/cluster_daemon example)

find_package(GTest CONFIG REQUIRED)
set(tests
  memory_optimization/allocation_tracker_test  # the hook's counters
  memory_optimization/column_kernels_test      # Highway
  memory_optimization/object_pool_threads_test # spinning
  memory_optimization/schedules/litmus_test    # fibers
  memory_optimization/text_buckets_test        # matching tags
  raft/core/checksum_test                      # ISA-L
  scheduler/filters_and_scores_test            # vectorized scores
  seed)
set(schedules execution execution_memory explore fiber memory_model policy site)
list(TRANSFORM schedules PREPEND memory_optimization/schedules/)
list(APPEND tests ${schedules})
list(TRANSFORM tests REPLACE ".+" "${root}/tests/\\0.cc")
add_executable(sample_tests ${tests})
target_link_libraries(sample_tests PRIVATE blixard::raft blixard::scheduler blixard::allocation_hook GTest::gmock_main)
