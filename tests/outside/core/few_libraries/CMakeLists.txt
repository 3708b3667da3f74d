# For few_libraries_cmake_test.sh: one program each for pools, Raft and the scheduler.
cmake_minimum_required(VERSION 4.4)
project(few_libraries LANGUAGES CXX)
get_filename_component(root ../../../.. ABSOLUTE)
add_subdirectory(${root} blixard)

add_executable(object_pool ${root}/examples/memory/object_pool.cc)
target_link_libraries(object_pool PRIVATE blixard::memory_optimization)

add_executable(counter ${root}/examples/quickstart/counter.cc)
target_link_libraries(counter PRIVATE blixard::raft blixard::tcp)

add_executable(scheduler_embed ${root}/examples/scheduler_embed/scheduler_embed.cc)
target_link_libraries(scheduler_embed PRIVATE blixard::scheduler)
