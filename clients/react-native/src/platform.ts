// The package's native module, from ios/ and android-work/. Expo Go lacks it.
import { requireOptionalNativeModule } from "expo";
import { AppRegistry, Platform, TurboModuleRegistry, type TurboModule } from "react-native";

interface PlatformModule extends TurboModule {
  /** On iOS: returns a directory that the system neither backs up nor clears. */
  directory(): string;
  /** Asks the system to keep the app running in the background. One `endWork` ends all calls. */
  beginWork(): void;
  endWork(): void;
}

/** Returns the native module, if the app has it. */
export const platformModule = (): PlatformModule | null | undefined =>
  Platform.OS === "ios"
    ? TurboModuleRegistry.get<PlatformModule>("ParleyPlatform")
    : requireOptionalNativeModule<PlatformModule>("ParleyPlatform");

let running = 0;
let registered = false;

/** Keeps the app running until `work` ends, as far as the system allows. */
export async function asBackgroundWork(work: () => Promise<void>): Promise<void> {
  // The native side starts and ends this task, which only makes timers fire.
  if (Platform.OS === "android" && !registered) AppRegistry.registerHeadlessTask("ParleyOutbox", () => () => new Promise(() => {}));
  registered = true;
  platformModule()?.beginWork();
  running++;
  try {
    await work();
  } finally {
    if (--running === 0) platformModule()?.endWork();
  }
}
