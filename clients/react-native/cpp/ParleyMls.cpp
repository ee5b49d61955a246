// The Turbo Module over the C module in mls/, which packaging generates. src/mls.ts has its interface.
// Its calls are synchronous, on the JavaScript thread.
#include "ParleyMls.h"

#include <ReactCommon/CxxTurboModuleUtils.h>
#include <ReactCommon/TurboModule.h>
#include <jsi/jsi.h>

#include <cstring>
#include <memory>

#include "mls/include/parley_mls.h"

namespace parley {
namespace {

namespace jsi = facebook::jsi;
using facebook::react::CallInvoker;
using facebook::react::TurboModule;

constexpr auto moduleName = "ParleyMls";

// JavaScript owns it, so a reload of the app frees the instances that were never closed.
struct Instance : jsi::HostObject {
  std::unique_ptr<parley_mls, decltype(&parley_mls_close)> mls{parley_mls_open(), parley_mls_close};
};

std::shared_ptr<Instance> instanceOf(jsi::Runtime &runtime, const jsi::Value *args, size_t count) {
  if (count < 1 || !args[0].isObject() || !args[0].getObject(runtime).isHostObject<Instance>(runtime)) {
    throw jsi::JSError(runtime, "the first argument must be an MLS instance");
  }
  return args[0].getObject(runtime).getHostObject<Instance>(runtime);
}

jsi::Value openInstance(jsi::Runtime &runtime, TurboModule &, const jsi::Value *, size_t) {
  auto instance = std::make_shared<Instance>();
  if (!instance->mls) throw jsi::JSError(runtime, "there is not enough memory for the MLS module");
  return jsi::Object::createFromHostObject(runtime, instance);
}

jsi::Value callInstance(jsi::Runtime &runtime, TurboModule &, const jsi::Value *args, size_t count) {
  auto instance = instanceOf(runtime, args, count);
  if (!instance->mls) throw jsi::JSError(runtime, "the MLS instance is closed");
  if (count < 2 || !args[1].isObject() || !args[1].getObject(runtime).isArrayBuffer(runtime)) {
    throw jsi::JSError(runtime, "the request must be an ArrayBuffer");
  }
  auto request = args[1].getObject(runtime).getArrayBuffer(runtime);
  auto response = parley_mls_call(instance->mls.get(), request.data(runtime), request.size(runtime));
  if (response.error != nullptr) throw jsi::JSError(runtime, response.error);

  // The engine allocates the result, so that its garbage collector counts the bytes.
  auto constructor = runtime.global().getPropertyAsFunction(runtime, "ArrayBuffer");
  auto result = constructor.callAsConstructor(runtime, static_cast<double>(response.size));
  std::memcpy(result.getObject(runtime).getArrayBuffer(runtime).data(runtime), response.data, response.size);
  return result;
}

jsi::Value closeInstance(jsi::Runtime &runtime, TurboModule &, const jsi::Value *args, size_t count) {
  instanceOf(runtime, args, count)->mls.reset();
  return jsi::Value::undefined();
}

class MlsModule : public TurboModule {
 public:
  explicit MlsModule(std::shared_ptr<CallInvoker> invoker) : TurboModule(moduleName, std::move(invoker)) {
    methodMap_["open"] = {0, openInstance};
    methodMap_["call"] = {2, callInstance};
    methodMap_["close"] = {1, closeInstance};
  }
};

} // namespace

void registerMlsModule() {
  facebook::react::registerCxxModuleToGlobalModuleMap(
      moduleName, [](std::shared_ptr<CallInvoker> invoker) { return std::make_shared<MlsModule>(std::move(invoker)); });
}

} // namespace parley
