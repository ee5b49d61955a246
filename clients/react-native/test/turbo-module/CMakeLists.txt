# Stands in for an Android app's build: it defines React Native's two libraries, and adds the package as autolinking does.
cmake_minimum_required(VERSION 3.13)
project(app C CXX)

get_filename_component(package "${CMAKE_CURRENT_SOURCE_DIR}/../.." ABSOLUTE)
set(REACT_NATIVE "${package}/node_modules/react-native" CACHE PATH "The package react-native")
set(common "${REACT_NATIVE}/ReactCommon")
set(modules "${common}/react/nativemodule/core")
set(CMAKE_CXX_STANDARD 20)
include("${common}/cmake-utils/react-native-flags.cmake")
find_package(PkgConfig REQUIRED)
pkg_check_modules(JSC REQUIRED IMPORTED_TARGET javascriptcoregtk-4.1)

add_library(jsi STATIC "${common}/jsi/jsi/jsi.cpp")
target_include_directories(jsi SYSTEM PUBLIC "${common}/jsi")
add_library(reactnative STATIC "${modules}/ReactCommon/TurboModule.cpp" "${modules}/ReactCommon/CxxTurboModuleUtils.cpp")
target_include_directories(reactnative SYSTEM PUBLIC "${common}" "${modules}" "${common}/callinvoker")
target_compile_definitions(reactnative PRIVATE NDEBUG) # its assertions need glog
target_link_libraries(reactnative jsi)

add_subdirectory("${package}/android" parley)
# The generated code, which is slow to compile, comes from the cached library.
get_target_property(sources parley_mls_c SOURCES)
list(FILTER sources EXCLUDE REGEX "parley_module_[0-9]+\\.c$")
set_target_properties(parley_mls_c PROPERTIES SOURCES "${sources}")
target_link_libraries(parley_mls_c "${MLS_LIBRARY}")

add_executable(app main.cpp "${common}/jsc/JSCRuntime.cpp")
target_link_libraries(app parley_mls PkgConfig::JSC)
