cmake_minimum_required(VERSION 3.25)
project(cluster_daemon LANGUAGES CXX)

set(BLIXARD_GIT_URL "" CACHE STRING "Blixard's repository; empty for the installed package")
set(BLIXARD_GIT_TAG main CACHE STRING "Its branch, tag or commit")
if(BLIXARD_GIT_URL)
  include(FetchContent)
  FetchContent_Declare(blixard GIT_REPOSITORY ${BLIXARD_GIT_URL} GIT_TAG ${BLIXARD_GIT_TAG})
  FetchContent_MakeAvailable(blixard)
else()
  find_package(blixard REQUIRED)
endif()

file(GLOB sources CONFIGURE_DEPENDS *.cc)
add_executable(cluster_daemon ${sources})
target_link_libraries(cluster_daemon PRIVATE blixard::memory_optimization blixard::raft
                      blixard::scheduler blixard::tcp blixard::allocation_hook)
