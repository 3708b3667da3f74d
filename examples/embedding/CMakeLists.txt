# The same programs with CMake. They need the package libblixard-dev (docs/building.md), then:
#   cmake -B build && cmake --build build && ctest --test-dir build
cmake_minimum_required(VERSION 4.4)
project(embedding LANGUAGES CXX)
find_package(GTest REQUIRED)
find_package(blixard REQUIRED)
enable_testing()

# embedding_test(NAME PARTS...)
function(embedding_test name)
  add_executable(${name} ${name}.cc)
  target_link_libraries(${name} PRIVATE ${ARGN} GTest::gtest_main)
  add_test(NAME ${name} COMMAND ${name})
endfunction()

embedding_test(request_log_test blixard::memory_optimization blixard::allocation_hook)
embedding_test(replicated_counter_test blixard::raft blixard::raft_testing)
embedding_test(connected_replicas_test blixard::raft_testing blixard::transport)
embedding_test(rack_test blixard::scheduler)
embedding_test(embedded_service_test blixard::service)

add_executable(place_vm ../place_vm/place_vm.cc)
target_link_libraries(place_vm PRIVATE blixard::client)

add_executable(service_embed ../service_embed/service_embed.cc)
target_link_libraries(service_embed PRIVATE blixard::service blixard::agent)
