// The little that the package uses of `expo`, which is too large to install for the short test.
// The long test checks the package against its real declarations.

declare module "expo" {
  export { NativeModule, requireOptionalNativeModule, SharedObject, SharedRef } from "expo-modules-core";
}

declare module "expo/fetch" {
  export const fetch: typeof globalThis.fetch;
}
