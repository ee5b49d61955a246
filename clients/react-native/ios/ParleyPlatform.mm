// What Expo's modules lack on iOS. src/platform.ts has the interface. Its calls are synchronous, on the JavaScript thread.
// It is not an Expo module: with Swift Package Manager, Expo and React Native would each link the package's manifest.
#import "include/ParleyPlatform.h"

#import <UIKit/UIKit.h>

#include <ReactCommon/CxxTurboModuleUtils.h>
#include <ReactCommon/TurboModule.h>
#include <jsi/jsi.h>

#include <memory>

namespace {

namespace jsi = facebook::jsi;
using facebook::react::CallInvoker;
using facebook::react::TurboModule;

constexpr auto moduleName = "ParleyPlatform";

// Only the main thread uses these.
UIBackgroundTaskIdentifier backgroundTask;
bool hasTask = false;

jsi::Value directory(jsi::Runtime &runtime, TurboModule &, const jsi::Value *, size_t) {
  NSFileManager *files = NSFileManager.defaultManager;
  NSURL *support = [files URLsForDirectory:NSApplicationSupportDirectory inDomains:NSUserDomainMask].firstObject;
  NSURL *url = [support URLByAppendingPathComponent:@"parley" isDirectory:YES];
  NSError *error = nil;
  if (![files createDirectoryAtURL:url withIntermediateDirectories:YES attributes:nil error:&error] ||
      ![url setResourceValue:@YES forKey:NSURLIsExcludedFromBackupKey error:&error]) {
    throw jsi::JSError(runtime, [NSString stringWithFormat:@"cannot create %@: %@", url.path, error].UTF8String);
  }
  return jsi::String::createFromUtf8(runtime, std::string(url.path.UTF8String));
}

void endTask() {
  if (hasTask) [UIApplication.sharedApplication endBackgroundTask:backgroundTask];
  hasTask = false;
}

jsi::Value beginWork(jsi::Runtime &, TurboModule &, const jsi::Value *, size_t) {
  dispatch_async(dispatch_get_main_queue(), ^{
    if (hasTask) return;
    backgroundTask = [UIApplication.sharedApplication beginBackgroundTaskWithName:@"Parley outbox" expirationHandler:^{ endTask(); }];
    hasTask = backgroundTask != UIBackgroundTaskInvalid;
  });
  return jsi::Value::undefined();
}

jsi::Value endWork(jsi::Runtime &, TurboModule &, const jsi::Value *, size_t) {
  dispatch_async(dispatch_get_main_queue(), ^{ endTask(); });
  return jsi::Value::undefined();
}

class PlatformModule : public TurboModule {
 public:
  explicit PlatformModule(std::shared_ptr<CallInvoker> invoker) : TurboModule(moduleName, std::move(invoker)) {
    methodMap_["directory"] = {0, directory};
    methodMap_["beginWork"] = {0, beginWork};
    methodMap_["endWork"] = {0, endWork};
  }
};

} // namespace

@implementation ParleyPlatformLoader

+ (void)load {
  facebook::react::registerCxxModuleToGlobalModuleMap(
      moduleName, [](std::shared_ptr<CallInvoker> invoker) { return std::make_shared<PlatformModule>(std::move(invoker)); });
}

@end
