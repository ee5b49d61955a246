// Makes dist/parley-core.js, the script that the Kotlin and Swift SDKs embed. The npm package leaves it out.
import { writeFileSync } from "node:fs";
import { build } from "esbuild";
import { portableAge } from "./portable.mjs";

export async function buildEmbedded(directory, plugins) {
  const { outputFiles } = await build({
    absWorkingDir: directory,
    entryPoints: ["src/embedded/main.ts"],
    plugins: [...plugins, portableAge],
    bundle: true,
    format: "iife",
    platform: "neutral",
    target: ["es2022", "safari15"],
    minify: true,
    legalComments: "none",
    write: false,
  });
  // JNI corrupts text outside ASCII. esbuild escapes it everywhere but in regular expressions.
  const escaped = outputFiles[0].text.replace(/[\u0080-\uffff]/g, (c) => "\\u" + c.charCodeAt(0).toString(16).padStart(4, "0"));
  writeFileSync(directory + "dist/parley-core.js", escaped);
}
