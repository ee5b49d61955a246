import shared from "@parleychat/react/package.json";
import own from "../package.json";

/** "@parleychat/react/internal" can change in any release. npm enforces the exact peer dependency, but Yarn and pnpm only warn. */
export function checkVersions(): void {
  if (shared.version === own.version) return;
  throw new Error(
    `The components of ${own.name} need ${shared.name} ${own.version}, but the app has ${shared.version}. Install matching versions.`,
  );
}
