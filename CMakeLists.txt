# Blixard's core, for add_subdirectory and FetchContent (docs/building.md). Bazel is the project's own build, and
# tools/check_cmake keeps this file in step with it.
cmake_minimum_required(VERSION 4.4)
project(blixard LANGUAGES CXX)

option(BLIXARD_CHECKED_POOLS "Check every use of an object pool" OFF)

if(NOT TARGET absl::status)
  find_package(absl REQUIRED)
endif()
find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)

# The include directories of the dependencies. The compiler searches them before the system's.
get_target_property(blixard_includes absl::status INTERFACE_INCLUDE_DIRECTORIES)

# Sets ${name} to the parent project's target if there is one, and else to the system's library. An OPTIONAL dependency
# is empty if pkg-config does not find it. Any other missing library fails only the builds that need it.
function(blixard_dependency name module parents_target)
  if(TARGET ${parents_target})
    set(${name} ${parents_target} PARENT_SCOPE)
    return()
  endif()
  pkg_check_modules(blixard_${name} QUIET IMPORTED_TARGET ${module})
  if(blixard_${name}_FOUND)
    set(${name} PkgConfig::blixard_${name} PARENT_SCOPE)
    set(blixard_includes ${blixard_includes} ${blixard_${name}_INCLUDE_DIRS} PARENT_SCOPE)
  elseif("OPTIONAL" IN_LIST ARGN)
    set(${name} "" PARENT_SCOPE)
  else()
    set(${name} -l${name} PARENT_SCOPE)
  endif()
endfunction()

# glog 0.7 has no pkg-config file by default. If it shares a prefix with another dependency, its headers hide those of
# the system's glog, so the library must come from that prefix too.
function(blixard_find_glog_beside_other_dependencies)
  list(REMOVE_ITEM blixard_includes ${CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES})
  list(TRANSFORM blixard_includes APPEND /..)
  list(PREPEND CMAKE_PREFIX_PATH ${blixard_includes})
  find_package(glog CONFIG QUIET NO_CMAKE_SYSTEM_PATH NO_SYSTEM_ENVIRONMENT_PATH NO_CMAKE_PACKAGE_REGISTRY)
endfunction()

blixard_dependency(fmt fmt fmt::fmt OPTIONAL)
blixard_dependency(hwy libhwy hwy::hwy)
blixard_dependency(isal libisal ISAL::isal)
blixard_dependency(lz4 liblz4 LZ4::lz4 OPTIONAL)
blixard_dependency(mimalloc mimalloc mimalloc)
blixard_dependency(xxhash libxxhash xxHash::xxhash)
blixard_dependency(zstd libzstd zstd::libzstd OPTIONAL)
if(NOT TARGET glog::glog)
  blixard_find_glog_beside_other_dependencies()
endif()
blixard_dependency(glog libglog glog::glog)

# Compiles the sources of a directory as one translation unit, apart from the `units` of its BUILD.bazel.
function(blixard_group_units directory)
  file(GLOB_RECURSE files ${directory}/*.cc)
  string(MAKE_C_IDENTIFIER ${directory} group)
  set_source_files_properties(${files} PROPERTIES UNITY_GROUP ${group})
  file(READ ${directory}/BUILD.bazel rules)
  string(REGEX MATCHALL "units = \\[([ \n]*\\[[^]]*\\],?)*[ \n]*\\]" attributes "${rules}")
  string(REGEX MATCHALL "\"[^]]*\"" units "${attributes}")
  foreach(unit IN LISTS units)
    string(REGEX MATCHALL "[a-z0-9_*/]+" patterns "${unit}")
    list(TRANSFORM patterns REPLACE ".+" "${directory}/\\0.cc")
    file(GLOB files ${patterns})
    string(MAKE_C_IDENTIFIER "${patterns}" group)
    set_source_files_properties(${files} PROPERTIES UNITY_GROUP ${group})
  endforeach()
endfunction()

# A library of the sources below DIRECTORIES, without those that match the regular expression EXCLUDE.
function(blixard_library name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" EXCLUDE "DIRECTORIES;FILES;LINK;OPTIONS")
  foreach(directory IN LISTS arg_DIRECTORIES)
    blixard_group_units(${directory})
    list(APPEND arg_FILES ${directory}/*.cc)
  endforeach()
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} ${arg_FILES})
  if(arg_EXCLUDE)
    list(FILTER sources EXCLUDE REGEX ${arg_EXCLUDE})
  endif()
  set(target blixard_${name})
  add_library(${target} STATIC ${sources})
  set_target_properties(${target} PROPERTIES
    EXCLUDE_FROM_ALL $<NOT:$<BOOL:${PROJECT_IS_TOP_LEVEL}>> UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  target_compile_features(${target} PUBLIC cxx_std_23)
  target_compile_definitions(${target} PUBLIC
    BLIXARD_CHECKED_POOLS=$<BOOL:${BLIXARD_CHECKED_POOLS}> BLIXARD_DYNAMIC_TLS GLOG_USE_GLOG_EXPORT
    _GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1) # see .bazelrc
  # Without contraction, scores and plans do not depend on the machine. The parent's warnings are not for our files.
  target_compile_options(${target} PRIVATE -ffp-contract=off -fexceptions -w -Wno-psabi ${arg_OPTIONS})
  target_include_directories(${target} SYSTEM PUBLIC ${PROJECT_SOURCE_DIR})
  target_link_libraries(${target} PUBLIC ${arg_LINK})
endfunction()

set(hook beneath entries environment flame_graph hook)
list(TRANSFORM hook REPLACE ".+" "memory_optimization/tracker/allocation_\\0.cc")
set(excluded grpc_slice ${hook})
if(NOT fmt)
  message(STATUS "Blixard: building without bytes_format.h, because pkg-config finds no fmt")
  list(APPEND excluded bytes/bytes_format)
endif()
if(NOT lz4 OR NOT zstd)
  message(STATUS "Blixard: building without CompressedCache, because pkg-config finds no liblz4 or no libzstd")
  list(APPEND excluded cache/compressed_)
endif()
list(JOIN excluded | excluded)
blixard_library(memory_optimization DIRECTORIES memory_optimization EXCLUDE ${excluded}
  LINK absl::base absl::cleanup absl::flat_hash_map absl::flat_hash_set absl::function_ref absl::hash
       absl::inlined_vector absl::span absl::status absl::statusor absl::str_format absl::strings absl::symbolize
       absl::throw_delegate absl::time ${fmt} ${glog} ${hwy} ${lz4} ${xxhash} ${zstd} Threads::Threads ${CMAKE_DL_LIBS})
# Separate objects, so that only their users link fmt, Highway, LZ4 and zstd.
set(separate bytes/bytes_format cache/compressed_block cache/compressed_cache columns/column_kernels)
list(TRANSFORM separate REPLACE ".+" "memory_optimization/\\0.cc")
set_source_files_properties(${separate} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# Nothing refers to the hook's objects, so they are linked as a whole.
blixard_library(hook_objects FILES ${hook} LINK blixard_memory_optimization ${mimalloc}
  OPTIONS -O2 -fno-builtin-malloc -fno-builtin-calloc -fno-plt -ftls-model=initial-exec)
set_source_files_properties(${hook} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
set_property(SOURCE memory_optimization/tracker/allocation_hook.cc PROPERTY COMPILE_OPTIONS -fomit-frame-pointer)
add_library(blixard_allocation_hook INTERFACE)
target_link_libraries(blixard_allocation_hook INTERFACE $<LINK_LIBRARY:WHOLE_ARCHIVE,blixard_hook_objects>)

blixard_library(raft DIRECTORIES raft/core raft/runtime raft/storage LINK blixard_memory_optimization ${isal})
blixard_library(raft_testing DIRECTORIES raft/testing LINK blixard_raft)

set(sockets acceptor host_port listening name_lookup socket_* spin_budget tcp_socket)
list(TRANSFORM sockets REPLACE ".+" "rpc/net/\\0.cc")
blixard_group_units(rpc/net)
blixard_library(tcp DIRECTORIES rpc/transport EXCLUDE "grpc_|multi_raft|peer_service|peer_transport" FILES ${sockets}
  LINK blixard_raft)

set(scheduler core filter index model operations planners score search state)
list(TRANSFORM scheduler PREPEND scheduler/)
blixard_library(scheduler DIRECTORIES ${scheduler} LINK blixard_memory_optimization OPTIONS -fno-trapping-math)

foreach(name allocation_hook memory_optimization raft raft_testing scheduler tcp)
  add_library(blixard::${name} ALIAS blixard_${name})
endforeach()
