import { requireOptionalNativeModule } from "expo";
import { Paths } from "expo-file-system";
import { Platform } from "react-native";
import { parentOf, pathOf } from "./paths.ts";
import { platformModule } from "./platform.ts";

/** The directories that hold all accounts. Device backups include neither. */
export interface Locations {
  /** Also for the outbox's files. */
  readonly databases: string;
  /** For downloads and temporary files. The system may clear it. */
  readonly cache: string;
}

export function locations(): Locations {
  const cache = `${pathOf(Paths.cache.uri)}/parley`;
  // This is Context.getNoBackupFilesDir().
  if (Platform.OS === "android") return { cache, databases: `${parentOf(pathOf(Paths.document.uri))}/no_backup/parley` };
  // An update over the air can run on the native code of 0.4.0, whose module has another name.
  const storage = platformModule() ?? requireOptionalNativeModule<{ directory(): string }>("ParleyStorage");
  if (storage) return { cache, databases: storage.directory() };
  console.warn(
    "Parley's native module is missing, as in Expo Go. " +
      "Messages and keys are stored in the cache, which iOS may clear. Rebuild the app to include it.",
  );
  return { cache, databases: cache };
}
