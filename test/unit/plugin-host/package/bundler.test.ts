// Tests that a package becomes one self-contained module, whose bytes do not depend on its location and include nothing
// from outside. Each test writes its package to a temporary directory.

import assert from "node:assert/strict";
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { builtinModules } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { ALLOWED_MODULES } from "../../../../runtime/plugin-host/package/allowed-modules.ts";
import { type Bundle, bundlePackage } from "../../../../runtime/plugin-host/package/bundler.ts";
import { openPackage } from "../../../../runtime/plugin-host/package/source.ts";
import { trustedSource } from "../../../../runtime/plugin-host/package/trusted.ts";

const scratch = mkdtempSync(join(tmpdir(), "systole-bundler-"));
after(() => rmSync(scratch, { recursive: true, force: true }));

let count = 0;

/** Creates a directory with these files. */
function makeDirectory(files: Readonly<Record<string, string | Uint8Array>>): string {
  count += 1;
  const directory = join(scratch, `${count}`);
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    writeFileSync(join(directory, file), text);
  }
  return directory;
}

async function bundle(path: string): Promise<Bundle> {
  const source = await openPackage(path, scratch);
  try {
    return await bundlePackage(source);
  } finally {
    source.dispose();
  }
}

const textOf = ({ bytes }: Bundle): string => new TextDecoder().decode(bytes);

/** The error with which bundling this index.ts is refused. */
async function refusal(index: string | Uint8Array, files: Readonly<Record<string, string>> = {}): Promise<string> {
  const directory = makeDirectory({ ...files, "index.ts": index });
  const error = await bundle(directory).then(
    () => assert.fail("it was bundled"),
    (thrown: unknown) => thrown,
  );
  assert.ok(error instanceof Error && "code" in error && !error.message.includes("\n"));
  return `${String(error.code)}: ${error.message.replaceAll(directory, "FOLDER")}`;
}

const AGENT = `import { defineResourceAgent, Type } from "systole/sdk"; import { hash } from "dependency"; import { part } from "./part.js";
import { createHash } from "crypto";
export default defineResourceAgent({ name: "mine", summary: hash(part) + createHash("md5"), parameters: Type.Object({}),
  async monitor() { return "stopped"; }, async start() {}, async stop() {} });`;

const FILES = {
  "package.json": JSON.stringify({
    name: "mine",
    version: "1.2.3",
    type: "module",
    exports: { ".": { default: "./main.js" } },
  }),
  "main.js": AGENT,
  "part.js": "export const part = 'ü';",
  "node_modules/dependency/package.json": JSON.stringify({ name: "dependency", main: "it.cjs" }),
  "node_modules/dependency/it.cjs":
    'const { createHash } = require("crypto"); exports.hash = (text) => createHash("md5").update(text).digest("hex");',
};

test("the same package gives the same bytes, whatever its location and surrounding files", async () => {
  const first = makeDirectory(FILES);
  const second = join(scratch, "elsewhere", "deep", "down");
  cpSync(first, second, { recursive: true });
  writeFileSync(
    join(scratch, "elsewhere", "tsconfig.json"),
    '{ "compilerOptions": { "useDefineForClassFields": false } }',
  );
  const [one, two, three] = [await bundle(first), await bundle(second), await bundle(first)];
  assert.equal(one.sha512, two.sha512);
  assert.equal(one.sha512, three.sha512);
  assert.match(one.sha512, /^sha512-[A-Za-z0-9+/]{86}==$/);
  assert.ok(!textOf(one).includes(scratch));
  assert.match(textOf(one), /import .*"node:crypto"/);
});

test("another input gives another digest", async () => {
  const [one, two] = [makeDirectory(FILES), makeDirectory({ ...FILES, "part.js": "export const part = 'u';" })];
  assert.notEqual((await bundle(one)).sha512, (await bundle(two)).sha512);
});

test("inputs from outside of the package are refused by name, also behind a link", async () => {
  const outside = makeDirectory({ "secret.ts": "export default 1;", "other/index.js": "export default 2;" });
  const directory = makeDirectory({ "index.ts": 'import a from "./linked.ts"; export default a;' });
  symlinkSync(join(outside, "secret.ts"), join(directory, "linked.ts"));
  await assert.rejects(bundle(directory), (error: unknown) => {
    assert.match(String(error), new RegExp(`imports ${join(outside, "secret.ts")}, which is outside of its directory`));
    return true;
  });
  const linkedDirectory = makeDirectory({
    "index.ts": 'import a from "other"; export default a;',
    "node_modules/x": "",
  });
  symlinkSync(join(outside, "other"), join(linkedDirectory, "node_modules", "other"));
  await assert.rejects(bundle(linkedDirectory), /imports .*other\/index\.js, which is outside/);
  assert.match(
    await refusal(`import a from "${join(outside, "secret.ts")}"; export default a;`),
    /^plugin-outside: .*secret\.ts/,
  );
  assert.match(
    await refusal(`import a from "../${count}/../1/main.js"; export default a;`),
    /^plugin-outside: .*main\.js/,
  );
});

test("dependencies come from the package's own directory only", async () => {
  const directory = join(scratch, "nested", "plugin");
  mkdirSync(directory, { recursive: true });
  cpSync(join(makeDirectory(FILES), "node_modules"), join(scratch, "nested", "node_modules"), { recursive: true });
  writeFileSync(join(directory, "index.ts"), 'import { hash } from "dependency"; export default hash;');
  await assert.rejects(
    bundle(directory),
    /imports .*nested\/node_modules\/dependency\/it\.cjs, which is outside of its directory/,
  );
  assert.match(
    await refusal('import a from "nowhere-at-all"; export default a;'),
    /^plugin-outside: .*there is no nowhere-at-all in its own directory/,
  );
});

test("a file that is not UTF-8 is refused, not misread", async () => {
  const index = Buffer.from('export default "größer";', "latin1");
  assert.match(await refusal(index), /^plugin-syntax: .*index\.ts is not UTF-8 text\. Save it as UTF-8/);
});

test("text, binary and other files are refused, by extension and by import attribute", async () => {
  const key = { "cluster.key": "secret", "key.json": "1" };
  assert.match(
    await refusal('import a from "./cluster.key"; export default a;', key),
    /^plugin-outside: .* imports cluster\.key; it can be made only of/,
  );
  assert.match(
    await refusal('import a from "./cluster.key" with { type: "text" }; export default a;', key),
    /imports cluster\.key/,
  );
  assert.match(
    await refusal('import a from "./key.json" with { type: "text" }; export default a;', key),
    /imports key\.json as text/,
  );
  await bundle(
    makeDirectory({
      "index.ts": 'import a from "./key.json" with { type: "json" }; export default a;',
      "key.json": "1",
    }),
  );
});

const LOADS: readonly (readonly [string, RegExp])[] = [
  ['import "node:nothing"', /index\.ts loads node:nothing; there is no such module/],
  ['await import("/etc/passwd")', /passwd/],
  ['await import("file:///etc/passwd")', /loads file:\/\/\/etc\/passwd/],
  ["await import(String(1))", /index\.ts:1 loads a module by a computed name/],
  ["declare const require: any; require(String(1))", /computed name/],
  ['await import("https://example.org/x.js")', /loads https:\/\/example\.org\/x\.js/],
  ['import "https://example.org/x.js"', /loads https:/],
  ['import "systole:standard/call.ts"', /loads systole:/],
  ['import "npm:left-pad@1"', /has no left-pad\. Run there: npm install "left-pad@1"/],
  ['import "npm:zx@7"', /plugins get Systole's zx/],
  ['import "jsr:@std/fs@1"', /Use node:fs\/promises instead/],
  ['import "jsr:@luca/flag"', /npx jsr add @luca\/flag/],
  ['\nawait Deno.readTextFile("/a")', /index\.ts:2 uses Deno\.readTextFile.*node:fs\/promises/],
  ['new Deno.Command("ls")', /uses Deno\.Command.*ctx\.\$/],
  ['import x from "data:text/javascript,export default 1"; console.log(x)', /loads data:/],
];

for (const [code, message] of LOADS) {
  test(`refused: ${code.trim()}`, async () => {
    const text = await refusal(`${code}; export default 1;`);
    assert.match(text, message);
    assert.match(text, /^plugin-(closed|outside|syntax): Plugin /);
  });
}

test("a dynamic import of an own file becomes part of the bundle", async () => {
  const directory = makeDirectory({
    "index.ts": 'export default async () => (await import("./late.ts")).late;',
    "late.ts": "export const late = 1;",
  });
  assert.ok(!/\bimport\s*\(/.test(textOf(await bundle(directory))));
});

test("a compile error names its location", async () => {
  assert.match(await refusal("export default {\n name: , }"), /^plugin-syntax: .* does not compile at index\.ts:2:8: /);
  assert.match(await refusal("export const a = 1;"), /^plugin-syntax: .*No matching export/);
});

const importsOf = (bundled: Bundle): string[] =>
  [...textOf(bundled).matchAll(/(?:from|import)\s*"(node:[^"]+)"/g)].map(([, name]) => `${name}`);
const bundleOf = (index: string, files: Readonly<Record<string, string>> = {}) =>
  bundle(makeDirectory({ ...files, "index.ts": index }));

/** The default export of the bundle, loaded here. */
async function exportOf(index: string, files: Readonly<Record<string, string>> = {}) {
  const { bytes } = await bundleOf(index, files);
  return (await import(`data:text/javascript;base64,${Buffer.from(bytes).toString("base64")}`)).default;
}

test("a plugin that uses no standard API gets none", async () => {
  const plain = `import { Type } from "systole/sdk";
export default { parameters: Type.Object({}), monitor: ({ fetch }) => fetch("process.env, setTimeout and $") };`;
  assert.deepEqual(importsOf(await bundleOf(plain)), []);
  assert.deepEqual([...new Set(importsOf(await bundle(makeDirectory(FILES))))], ["node:crypto"]);
  for (const use of ["fetch", "globalThis", "process.env", "new Headers()", "setTimeout"])
    assert.ok(importsOf(await bundleOf(`export default () => ${use};`)).includes("node:async_hooks"), use);
});

test("only a plugin that uses $ gets zx", async () => {
  const hasZx = async (index: string) => textOf(await bundleOf(index)).includes("ProcessPromise");
  assert.equal(await hasZx("export default () => fetch('');"), false);
  assert.equal(await hasZx("export default ({ $ }) => $;"), true);
  assert.equal(await hasZx("export default (ctx) => ctx['$'];"), true);
});

test("no Node module with system access is ever imported", async () => {
  // Newer releases also list the modules that exist only with their prefix. The bundler does not know those.
  const names = builtinModules.filter((name) => !name.startsWith("node:"));
  const imports = names.map((name, at) => `import * as m${at} from "node:${name}";`).join("");
  const bundled = await bundleOf(`${imports} export default [${names.map((_, at) => `m${at}`)}];`);
  assert.deepEqual(
    importsOf(bundled).filter((name) => !ALLOWED_MODULES.has(name.slice("node:".length))),
    [],
  );
});

test("a module that cannot work is imported, and throws when it is used", async () => {
  const use = await exportOf(`import { Worker, isMainThread } from "node:worker_threads"; import vm from "vm";
class Mine extends Worker {}
export default { isMainThread, start: () => new Mine("x"), run: () => vm.runInThisContext("1") };`);
  assert.equal(use.isMainThread, true);
  assert.throws(use.start, { code: "unimplemented", message: /^Worker of node:worker_threads/ });
  assert.throws(use.run, { code: "unimplemented" });
});

test("comments, and tests for Deno, do not decide whether a plugin loads", async () => {
  const index = `/// <reference types="node" />
export default {
  // we do not import (force) the pool here, nor call Deno.exit()
  /** @type {import("x").Y} @jsx h */
  force: typeof Deno === "undefined" ? "Deno.env" : Deno.env,
  /*! sourceURL=x */
};
//# sourceMappingURL=/etc/passwd`;
  assert.deepEqual(await exportOf(index), { force: "Deno.env" });
});

const LIBRARY = {
  "node_modules/library/package.json": JSON.stringify({ name: "library", version: "2.3.4" }),
  "node_modules/library/addon.node": "",
  "node_modules/library/index.js": `const Emitter = require("events");
const codeOf = (load) => { try { return load(); } catch (error) { return error.code; } };
module.exports = { emits: new (class extends Emitter {})().emit("nothing"), late: () => import("absent"),
  loads: [() => require("absent"), () => require("./addon.node"), () => require(String(1)), () => require("bun:ffi")].map(codeOf) };`,
};

test("a library's optional modules are reported as missing when it requires them", async () => {
  const library = await exportOf('export { default } from "library";', LIBRARY);
  assert.equal(library.emits, false);
  assert.deepEqual(library.loads, Array(4).fill("MODULE_NOT_FOUND"));
  await assert.rejects(library.late(), { code: "MODULE_NOT_FOUND" });
});

test("npm: resolves to the package in the plugin's directory, if its version matches", async () => {
  for (const name of ["library", "library@2", "library@^2.1/index.js", "library@2.3.4", "library@latest"])
    assert.equal((await exportOf(`export { default } from "npm:${name}";`, LIBRARY)).emits, false, name);
  assert.match(
    await refusal('export { default } from "npm:library@3";', LIBRARY),
    /^plugin-outside: .*library 2\.3\.4/,
  );
});

test("the import map of a deno.jsonc applies to the package's own files, also with full trust", async () => {
  const files = {
    "deno.jsonc": `{ // The entry is named here, because there is no package.json.
      "exports": "./src/main.ts",
      "imports": { "@/": "./src/", "@/deep/": "./other/", "name": "./src/a.ts", "alias": "npm:lib@1", "std": "jsr:@std/x@1" },
      "scopes": { "./other/": { "name": "./other/scoped.ts" } },
    }`,
    "src/main.ts": `import a from "name"; import b from "@/deep/b.ts"; import c from "alias/c.js"; import d from "std";
      export default [a, b, c, d];`,
    "src/a.ts": 'export default "exact";',
    "other/b.ts": 'export { default } from "name";',
    "other/scoped.ts": 'export default "scoped";',
    "node_modules/lib/package.json": '{ "version": "1.2.0" }',
    "node_modules/lib/c.js": 'module.exports = require("name");',
    "node_modules/name/index.js": 'module.exports = "unmapped";',
    "node_modules/@std/x/package.json": '{ "version": "1.0.0" }',
    "node_modules/@std/x/index.js": 'module.exports = "jsr";',
  };
  const bundled = await bundle(makeDirectory(files));
  assert.equal((await bundle(makeDirectory(files))).sha512, bundled.sha512);

  const trusted = await trustedSource(await openPackage(makeDirectory(files), "/"), scratch, { checksOwners: false });
  for (const url of [`data:text/javascript,${encodeURIComponent(textOf(bundled))}`, trusted.module])
    assert.deepEqual((await import(url)).default, ["exact", "scoped", "unmapped", "jsr"]);
});

test("an import map allows nothing that an import may not name", async () => {
  const outside = makeDirectory({ "a.ts": "export default 1;", "map.json": "{}" });
  const cases = [
    [{ imports: { name: `${outside}/a.ts` } }, "plugin-outside"],
    [{ imports: { name: "npm:absent@1" } }, "plugin-outside"],
    [{ imports: { name: "https://example.org/a.ts" } }, "plugin-closed"],
    [{ imports: { name: "jsr:@std/path" } }, "plugin-closed"],
    [{ imports: { name: "systole:standard/call.ts" } }, "plugin-closed"],
    [{ imports: { name: "./absent.ts" } }, "plugin-syntax"],
    [{ imports: { name: null } }, "plugin-package"],
    [{ importMap: `${outside}/map.json` }, "plugin-package"],
    [[], "plugin-package"],
  ] as const;

  for (const [settings, code] of cases) {
    const text = await refusal('export { default } from "name";', { "deno.json": JSON.stringify(settings) });
    assert.ok(text.startsWith(code), text);
  }
});

const UNIT = 'import { SystemdUnit } from "systole/sdk"; const unit = new SystemdUnit("a.service", {});';
const CLIENT = 'import { connectUdp } from "systole/sdk"; const peer = await connectUdp({}, {});';

test("a call of a method that the SDK no longer has is refused, with its replacement", async () => {
  for (const [source, expected] of [
    [
      `${UNIT} export default () => unit.prepareStop();`,
      /^plugin-syntax: .*`prepareStop` of `SystemdUnit`.* Use `stop`/,
    ],
    [`${CLIENT} export default () => peer.tell(1);`, /`tell` of `connectUdp`.* Use `send`/],
    [`${CLIENT} export default () => peer.ask({ ask: () => 1, read: () => 2 });`, /`ask` .* Use `request`/],
  ] as const)
    assert.match(await refusal(source), expected);
});

test("a plugin may have a method of such a name itself", async () => {
  for (const source of [
    `${UNIT} class Own { prepareStop() {} } export default () => new Own().prepareStop(unit);`,
    `${CLIENT} const own = { ask: () => peer.request({}), read() {} }; export default () => own.ask();`,
    "export default (lock) => lock.release();",
  ])
    await bundle(makeDirectory({ "index.ts": source }));
});
