// Throwaway copies of the built release, with the subjects and their tests. The checkout is never mutated.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { type BuildOptions, build, type Plugin } from "esbuild";
import { ROOT } from "../../runner/suites.ts";
import { compileSdk } from "./compile.ts";
import { type Mutation, mutatedSource } from "./mutations.ts";
import { allSubjects, realServiceOf, type Subject } from "./subjects.ts";

const SDK_FILE = "dist/sdk.mjs";
const COPIED_PATHS = ["package.json", "dist", "templates", "plugins"];
const UNUSED_PATHS = /^dist\/(maps|types|man)$|\.map$/;
/** They differ between builds of the same sources. */
const BUILD_STAMPS = /^dist\/(version|\.built|.*\.cache)$/;
const KIT_CALLS = ["testResourceAgent", "testFenceDevice", "testAlertSink", "testArbiter", "testTransport"];

const BUILD_OPTIONS: BuildOptions = {
  absWorkingDir: ROOT,
  bundle: true,
  format: "esm",
  platform: "node",
  external: ["systole/*"],
  outExtension: { ".js": ".mjs" },
  logLevel: "error",
};

/** Leaves the subject out of the bundle of a shared test, and disables the kit calls of all other plugins. */
function subjectPlugin({ name, file }: Subject): Plugin {
  const contents = [
    'import * as kit from "systole/sdk/testing";',
    'export * from "systole/sdk/testing";',
    ...KIT_CALLS.map(
      (call) => `export const ${call} = (...args) => args[0].spec.name === "${name}" && kit.${call}(...args);`,
    ),
  ].join("\n");

  return {
    name: "subject",
    setup({ onLoad, onResolve }) {
      onResolve({ filter: new RegExp(`/${file}$`) }, () => ({ path: `./${name}.ts`, external: true }));
      onResolve({ filter: /^systole\/sdk\/testing$/ }, ({ path, namespace }) =>
        namespace === "kit" ? { external: true } : { path, namespace: "kit" },
      );
      onLoad({ filter: /./, namespace: "kit" }, () => ({ contents }));
    },
  };
}

function digestOf(directory: string): string {
  const setups = allSubjects().map((subject) => [subject, realServiceOf(subject)]);
  const digest = createHash("sha256").update(JSON.stringify(setups));

  for (const path of readdirSync(directory, { recursive: true, encoding: "utf8" }).sort()) {
    const file = join(directory, path);
    if (!BUILD_STAMPS.test(path) && statSync(file).isFile()) digest.update(path).update(readFileSync(file));
  }
  return digest.digest("hex");
}

/** Writes the unmutated release. Returns the digest of all that an outcome depends on. */
export async function writeRelease(directory: string): Promise<string> {
  const filter = (path: string) => !UNUSED_PATHS.test(relative(ROOT, path));
  for (const path of COPIED_PATHS) cpSync(join(ROOT, path), join(directory, path), { recursive: true, filter });
  // The unmutated plugins thus prove this way of building the SDK.
  writeFileSync(join(directory, SDK_FILE), await compileSdk());

  const programs = ["quick-program.ts", "real-program.ts"].map((file) => join(import.meta.dirname, file));
  await build({ ...BUILD_OPTIONS, entryPoints: programs, outdir: directory });

  for (const subject of allSubjects()) {
    if (subject.test === undefined) continue;
    const outfile = join(directory, subject.file.replace(/\.ts$/, ".test.mjs"));
    await build({ ...BUILD_OPTIONS, entryPoints: [subject.test], outfile, plugins: [subjectPlugin(subject)] });
  }
  return digestOf(directory);
}

/** Makes a runnable copy of what `writeRelease` has written. */
export async function copyRelease(original: string, copy: string, mutation?: Mutation): Promise<void> {
  execFileSync("cp", ["--archive", "--link", original, copy]);
  symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"));
  if (mutation === undefined) return;

  const isInSdk = mutation.file.startsWith("sdk/");
  const file = join(copy, isInSdk ? SDK_FILE : mutation.file);
  // It is a hard link to the original.
  rmSync(file);
  writeFileSync(file, isInSdk ? await compileSdk(mutation) : mutatedSource(mutation));
}
