add_library(blixard::@NAME@ STATIC IMPORTED)
set_target_properties(blixard::@NAME@ PROPERTIES IMPORTED_LOCATION ${libdir}/libblixard_@NAME@.a)
target_compile_features(blixard::@NAME@ INTERFACE cxx_std_23)
# Guards of pools have another layout where pools are checked, which without this depends on NDEBUG.
target_compile_definitions(blixard::@NAME@ INTERFACE BLIXARD_CHECKED_POOLS=0)
# Lets dlopen load a shared object that uses pools (memory_optimization/threads/tls_model.h).
target_compile_definitions(blixard::@NAME@ INTERFACE BLIXARD_DYNAMIC_TLS _GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1)
target_include_directories(blixard::@NAME@ INTERFACE ${includedir})
target_link_options(blixard::@NAME@ INTERFACE @WHOLE@)
target_link_libraries(blixard::@NAME@ INTERFACE @TARGETS@ @FLAGS@)
