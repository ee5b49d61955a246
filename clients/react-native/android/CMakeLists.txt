# React Native's autolinking adds this directory to the app's build, and links the target parley_mls.
cmake_minimum_required(VERSION 3.13)

# The generated code is optimised in debug builds too. Link-time optimisation would compile it again at every link.
file(GLOB sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/../cpp/mls/*.c")
add_library(parley_mls_c STATIC ${sources})
target_compile_options(parley_mls_c PRIVATE -O1 -g0 -w -fvisibility=hidden)
set_target_properties(parley_mls_c PROPERTIES INTERPROCEDURAL_OPTIMIZATION OFF POSITION_INDEPENDENT_CODE ON)

# Nothing refers to the loader, so the linker would leave it out of a static library.
add_library(parley_mls OBJECT ParleyMlsLoader.cpp ../cpp/ParleyMls.cpp)
set_target_properties(parley_mls PROPERTIES POSITION_INDEPENDENT_CODE ON)
target_compile_reactnative_options(parley_mls PRIVATE)
target_link_libraries(parley_mls parley_mls_c jsi reactnative)
