// The little that the package uses of `react-native` and `expo`, which are too large to install for the short test.
// The long test checks the package against their real declarations: see example/tsconfig.json.

declare module "react-native" {
  export const Platform: { readonly OS: "ios" | "android" | "web" };
  export const AppState: {
    readonly currentState: string;
    addEventListener(type: "change", listener: (state: string) => void): { remove(): void };
  };
}

declare module "expo" {
  export { requireOptionalNativeModule } from "expo-modules-core";
}

declare module "expo/fetch" {
  export const fetch: typeof globalThis.fetch;
}

declare const __DEV__: boolean;
