#import <Foundation/Foundation.h>

// Registers the Turbo Module "ParleyPlatform" when the app loads. Apps do not call it.
@interface ParleyPlatformLoader : NSObject
@end
