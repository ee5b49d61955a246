// Runs the script on standard input in React Native's JSI runtime for JavaScriptCore, with the registered Turbo Modules.
#include <ReactCommon/CxxTurboModuleUtils.h>
#include <jsc/JSCRuntime.h>

#include <iostream>
#include <iterator>

using namespace facebook;

int main() {
  std::string script(std::istreambuf_iterator<char>(std::cin), {});
  // The second runtime is that after a reload of the app.
  for (int i = 0; i < 2; i++) {
    auto runtime = jsc::makeJSCRuntime();
    for (auto &[name, create] : react::globalExportedCxxTurboModuleMap()) {
      runtime->global().setProperty(*runtime, name.c_str(), jsi::Object::createFromHostObject(*runtime, create(nullptr)));
    }
    try {
      runtime->evaluateJavaScript(std::make_shared<jsi::StringBuffer>(script), "cases.js");
    } catch (const jsi::JSError &error) {
      std::cerr << error.what() << "\n";
      return 1;
    }
  }
  std::cout << "ok: the Turbo Module\n";
}
