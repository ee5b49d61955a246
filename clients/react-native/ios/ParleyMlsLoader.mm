#import <Foundation/Foundation.h>

#include "../cpp/ParleyMls.h"

// Nothing refers to the module. The linker keeps an Objective-C class all the same, because CocoaPods passes -ObjC.
@interface ParleyMlsLoader : NSObject
@end

@implementation ParleyMlsLoader

+ (void)load {
  parley::registerMlsModule();
}

@end
