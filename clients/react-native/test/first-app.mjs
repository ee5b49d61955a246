import { readFileSync } from "node:fs";

const manual = readFileSync(new URL("../../../docs/sdk/react-native.md", import.meta.url), "utf8");

/** The source of the manual's first app. */
export const [, firstApp] = manual.match(/```tsx\n(.*?)\n```/s);
