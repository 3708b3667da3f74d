# For own_abseil_cmake_test.sh. The project's standard is older than Blixard's, which only linking raises.
cmake_minimum_required(VERSION 4.4)
project(own_abseil LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)
get_filename_component(root ../../../.. ABSOLUTE)

find_package(absl 20260107 REQUIRED)
add_subdirectory(${root} blixard)

add_executable(open_file open_file.cc)
target_link_libraries(open_file PRIVATE blixard::memory_optimization absl::status)

# Compiled with the headers in /usr/include.
add_library(with_debians_abseil OBJECT EXCLUDE_FROM_ALL open_file.cc)
target_compile_features(with_debians_abseil PRIVATE cxx_std_23)
target_include_directories(with_debians_abseil PRIVATE ${root})
add_executable(open_file_with_debians_abseil EXCLUDE_FROM_ALL)
target_link_libraries(open_file_with_debians_abseil PRIVATE with_debians_abseil blixard::memory_optimization)

file(GLOB sources ${root}/examples/cluster_daemon/*.cc)
list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
add_executable(cluster_daemon EXCLUDE_FROM_ALL ${sources})
target_link_libraries(cluster_daemon PRIVATE blixard::scheduler blixard::tcp blixard::allocation_hook)
