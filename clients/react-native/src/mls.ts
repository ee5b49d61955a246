import type { Host } from "@parleychat/client/host";
import { TurboModuleRegistry, type TurboModule } from "react-native";

/** The Turbo Module in cpp/ParleyMls.cpp. */
interface MlsModule extends TurboModule {
  open(): object;
  call(instance: object, request: ArrayBuffer): ArrayBuffer;
  close(instance: object): void;
}

/** Returns the package's own MLS module, or warns if the app was built without it. */
export function nativeMls(): Host["mls"] {
  const module = TurboModuleRegistry.get<MlsModule>("ParleyMls");
  if (!module) {
    console.warn(
      "Parley's MLS module is missing, as in Expo Go, so encrypted conversations cannot be read or written. " +
        "Rebuild the app to include it, or set the option `encryption: false`.",
    );
    return undefined;
  }
  return () => {
    const instance = module.open();
    return {
      call: (request) => new Uint8Array(module.call(instance, request.slice().buffer)),
      close: () => module.close(instance),
    };
  };
}
