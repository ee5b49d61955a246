// Stands in for `react-native`. main.cpp makes each Turbo Module a global.
export const TurboModuleRegistry = { get: (name) => globalThis[name] };
