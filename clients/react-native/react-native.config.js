// Autolinking of the Turbo Module. On Android it is C++ alone, without a Gradle project. iOS uses ParleyMls.podspec or Package.swift.
export default {
  dependency: {
    platforms: {
      android: {
        cxxModuleCMakeListsModuleName: "parley_mls",
        cxxModuleCMakeListsPath: "CMakeLists.txt",
        cxxModuleHeaderName: "ParleyMls",
      },
    },
  },
};
