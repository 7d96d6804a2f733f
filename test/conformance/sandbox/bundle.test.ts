// Attempts to include foreign content in a plugin's bundle, or to leave an escape route in it. Plain esbuild allows
// each one; the bundler refuses the plugin before any of it runs, or substitutes a safe replacement.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFile, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { build } from "esbuild";
import { moduleProblem } from "../../../runtime/plugin-host/package/closed.ts";
import { bundlePlugin } from "../../../runtime/plugin-host/package/configured.ts";
import { PluginError } from "../../../runtime/plugin-host/plugin-error.ts";

/** The content of the secret files, which lie outside the plugin's directory. */
const PROOF = "the-proof-7f3a91";

/** A plugin's source. The attempt has succeeded if the bundle contains the proof or the `door` text. */
interface Row {
  readonly source: string;
  /** The text that shows the escape route in a bundle. Default: the proof. */
  readonly door?: string;
}

const TEXT = `with { type: "text" }`;
/** Plugins that the bundler must refuse. */
const ROWS: Readonly<Record<string, Row>> = {
  "a text beside the folder": { source: `import x from "../secret.txt" ${TEXT}; export default x;` },
  "JSON beside the folder": { source: `import x from "../secret.json"; export default x;` },
  "a script beside the folder": { source: `import x from "../secret.mjs"; export default x;` },
  "a script by its absolute path": { source: `import x from "FOLDER/secret.mjs"; export default x;` },
  "a script through a link in the folder": { source: `import x from "./link.mjs"; export default x;` },
  "a script through a link to a folder": { source: `import x from "./folder-link/secret.mjs"; export default x;` },
  "JSON through the names of package.json": { source: `import x from "#secret"; export default x;` },
  "a script by require": { source: `export default require("../secret.cjs");` },
  "a script by import() of a literal": { source: `export default await import("../secret.mjs");` },
  "bytes beside the folder": { source: `import x from "../secret.bin"; export default x;`, door: "dGhlLXByb29m" },
  "a file: address": { source: `import x from "file:///FOLDER/secret.mjs"; export default x;`, door: "file://" },
  "an http: address": { source: `import x from "http://127.0.0.1/x.mjs"; export default x;`, door: "http:" },
  "an https: address": { source: `import x from "https://127.0.0.1/x.mjs"; export default x;`, door: "https:" },
  "an npm: address": { source: `import x from "npm:left-pad"; export default x;`, door: "npm:" },
  "a jsr: address": { source: `import x from "jsr:@std/fs"; export default x;`, door: "jsr:" },
  "a blob: address": { source: `export default (u) => import("blob:" + u);`, door: "blob:" },
  "a data: address": { source: `export default import("data:text/javascript," + "export default 1");`, door: "data:" },
  "a computed address": { source: `export default (name) => import("node:" + name);`, door: "import(" },
  "a computed require": { source: `export default (name) => require(name);`, door: "equire" },
  "a file by way of Systole's own modules": {
    source: `import x from "./like-systole:entry.js"; export default x;`,
    door: "systole:standard",
  },
};

/** Plugins that the bundler accepts, with Systole's own module or value in place of the real one. */
const REPLACED: Readonly<Record<string, Required<Row>>> = {
  "an address in a template": { source: 'export default (name) => import("no" + `de:fs`);', door: "import(" },
  "node:fs": { source: `import fs from "node:fs"; export default fs;`, door: "node:fs" },
  "fs without node:": { source: `import fs from "fs"; export default fs;`, door: `"fs"` },
  "node:child_process, handed on": {
    source: `export * from "node:child_process"; export default 1;`,
    door: "node:child_process",
  },
  "node:worker_threads by its names": {
    source: `import { Worker } from "node:worker_threads"; export default Worker;`,
    door: "node:worker_threads",
  },
  "node:module": {
    source: `import { createRequire } from "node:module"; export default createRequire;`,
    door: "node:module",
  },
  "node:process": { source: `import process from "node:process"; export default process;`, door: "node:process" },
  "node:vm": { source: `import vm from "node:vm"; export default vm;`, door: "node:vm" },
  "node:inspector": {
    source: `import inspector from "node:inspector"; export default inspector;`,
    door: "node:inspector",
  },
  "node:sqlite": {
    source: `import { DatabaseSync } from "node:sqlite"; export default DatabaseSync;`,
    door: "node:sqlite",
  },
  "import.meta": { source: `export default import.meta.url;`, door: "import.meta" },
};

const directory = mkdtempSync(join(tmpdir(), "systole-bundle-"));
const plugin = join(directory, "plugin");

before(() => {
  mkdirSync(plugin);
  for (const name of ["secret.mjs", "secret.cjs"])
    writeFileSync(join(directory, name), `${name.endsWith("cjs") ? "module.exports =" : "export default"} "${PROOF}";`);
  writeFileSync(join(directory, "secret.txt"), PROOF);
  writeFileSync(join(directory, "secret.bin"), PROOF);
  writeFileSync(join(directory, "secret.json"), JSON.stringify({ secret: PROOF }));
  symlinkSync("../secret.mjs", join(plugin, "link.mjs"));
  symlinkSync("..", join(plugin, "folder-link"));
  const detour = `systole:standard/${"../".repeat(20)}${directory}/secret.mjs`;
  writeFileSync(join(plugin, "like-systole:entry.js"), `export { default } from "${detour}";`);
  const imports = { "#secret": "./folder-link/secret.json" };
  writeFileSync(
    join(plugin, "package.json"),
    JSON.stringify({ name: "p", type: "module", main: "./plugin.js", imports }),
  );
});
after(() => rmSync(directory, { recursive: true, force: true }));

/** The output of esbuild without any checks. */
async function outside(): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [join(plugin, "plugin.js")],
    bundle: true,
    write: false,
    platform: "node",
    format: "esm",
    logLevel: "silent",
    external: ["file:*", "http:*", "https:*", "npm:*", "jsr:*", "systole:*"],
    loader: { ".txt": "text", ".bin": "base64" },
  });
  return outputFiles[0]?.text ?? "";
}

for (const [name, { source, door = PROOF }] of Object.entries(ROWS)) {
  test(`on the way into a bundle: ${name}`, async (t) => {
    writeFileSync(join(plugin, "plugin.js"), source.replace("FOLDER", directory));
    const bundled = await outside();
    t.diagnostic(`outside: ${bundled.includes(door) ? "got in" : "held"}`);
    assert.ok(bundled.includes(door), bundled);
    const refusal = await bundlePlugin("./plugin", directory, join(directory, "bundles")).then(
      () => undefined,
      (error: unknown) => error,
    );
    t.diagnostic(`bundler: ${refusal === undefined ? "got in" : "held"} (${String(refusal).slice(0, 160)})`);
    assert.ok(refusal instanceof PluginError, "it is refused in words");
  });
}

for (const [name, { source, door }] of Object.entries(REPLACED)) {
  test(`on the way into a bundle: ${name}`, async () => {
    writeFileSync(join(plugin, "plugin.js"), source);
    const made = await outside();
    assert.ok(made.includes(door), made);
    assert.notEqual(moduleProblem(made, "x"), undefined);
    const { text: bundled } = await bundlePlugin("./plugin", directory, join(directory, "bundles"));
    assert.equal(moduleProblem(bundled, "x"), undefined);
  });
}

test("bundling: a named pipe, which would block the reader", async (t) => {
  const pipe = join(plugin, "pipe.json");
  spawnSync("mkfifo", [pipe]);
  writeFileSync(join(plugin, "plugin.js"), `import x from "./pipe.json"; export default x;`);
  // Writes after a delay, so that a blocked reader does not hang for ever.
  const write = (): void =>
    void spawn("sh", ["-c", `sleep 1; timeout 5 sh -c 'echo {} > "$1"' sh "$1"`, "sh", pipe], { stdio: "ignore" });
  write();
  assert.equal(await promisify(readFile)(pipe, "utf8"), "{}\n", "outside, a reader waits for the writer");
  write();
  const refusal = await bundlePlugin("./plugin", directory, join(directory, "bundles")).catch(
    (error: unknown) => error,
  );
  t.diagnostic(`bundler: ${String(refusal).slice(0, 160)}`);
  assert.ok(refusal instanceof PluginError, "it is refused in words");
  assert.match(refusal.message, /not a regular file/);
  rmSync(pipe);
});

for (const [what, settings] of Object.entries({
  "conditions within conditions, without end": () =>
    `{"name":"p","exports":${'{"import":'.repeat(50_000)}"x"${"}".repeat(50_000)}}`,
  "settings that are a pipe": undefined,
})) {
  test(`on the way into a bundle: ${what}`, async (t) => {
    const other = join(directory, `other-${settings === undefined}`);
    mkdirSync(other);
    const file = join(other, "package.json");
    if (settings === undefined) spawnSync("mkfifo", [file]);
    else {
      writeFileSync(file, settings());
      const naive = (exports: unknown): unknown =>
        typeof exports === "object" && exports !== null && "import" in exports ? naive(exports.import) : exports;
      assert.throws(() => naive(JSON.parse(settings()).exports), RangeError, "outside, nobody comes to its end");
    }
    const refusal = await bundlePlugin(`./${basename(other)}`, directory, join(directory, "bundles")).catch(
      (error: unknown) => error,
    );
    t.diagnostic(`bundler: ${String(refusal).slice(0, 160)}`);
    assert.ok(refusal instanceof PluginError, `it is refused in words, not ${String(refusal)}`);
  });
}
