// The build and the packages include the licence of everything that they contain.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { dependencies } from "../../../runtime/packaging/dependencies.ts";
import { BUNDLED_LICENCES, bundledLicences, packageLicences } from "../../../runtime/packaging/licences.ts";
import { ROOT } from "../../docs/pages.ts";

/** The package names that `pattern` captures in the files below `directory` whose paths match `files`. */
function packagesIn(directory: string, files: RegExp, pattern: RegExp): string[] {
  const names = readdirSync(join(ROOT, directory), { recursive: true, encoding: "utf8" })
    .filter((file) => files.test(file))
    .flatMap((file) => [...readFileSync(join(ROOT, directory, file), "utf8").matchAll(pattern)])
    .flatMap(([, name]) => name ?? []);
  return [...new Set(names)].filter((name) => name !== "systole").sort();
}

const IMPORT = /^(?:import|export|\})[^"\n]* from "((?:@[\w-]+\/)?[\w-]+)["/]/gm;
const SOURCE_PATH = /node_modules\/((?:@[\w-]+\/)?\w[\w.-]*)\//g;

function unlisted(names: readonly string[], text: string): string[] {
  return names.filter((name) => !text.includes(`=\n${name} `));
}

function bundledText(): string {
  return readFileSync(join(ROOT, "dist", BUNDLED_LICENCES), "utf8");
}

test("the build lists the licence of every bundled library", () => {
  // Find the libraries without the bundler's metafiles. The source maps include indirect dependencies; the imports
  // cover the console.
  const mapped = packagesIn("dist", /\.map$/, SOURCE_PATH);
  const imported = packagesIn("runtime", /^(?!packaging\/).*\.tsx?$/, IMPORT).filter((name) => name !== "esbuild");
  assert.ok(mapped.includes("sonic-boom") && imported.includes("preact"));

  const text = bundledText();

  assert.deepEqual(unlisted([...mapped, ...imported], text), []);
  assert.match(text, /\npreact \S+: MIT\n=+\n\n[^=]+Permission is hereby granted/);
  assert.match(text, /\nsaxes \S+: ISC\n=+\n\n[^=]+Permission to use/, "also a text that its package lacks");
});

test("a bundled library needs a licence and its text, which may be in a subdirectory", (t) => {
  const root = mkdtempSync(join(tmpdir(), "systole-licences-"));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const library = join(root, "node_modules/outer/node_modules/@scope/inner");
  mkdirSync(library, { recursive: true });
  writeFileSync(join(library, "package.json"), '{ "name": "@scope/inner", "version": "1.0.0" }');

  assert.throws(() => bundledLicences(root, [join(library, "lib/index.js")]), /@scope\/inner 1\.0\.0/);

  writeFileSync(join(library, "package.json"), '{ "name": "@scope/inner", "version": "1.0.0", "license": "MIT" }');
  assert.throws(() => bundledLicences(root, [join(library, "lib/index.js")]), /licences\/@scope\/inner\.txt/);

  mkdirSync(join(library, "lib"));
  writeFileSync(join(library, "lib/LICENSE"), "The text of a part");
  assert.match(bundledLicences(root, [join(library, "lib/index.js")]), /The text of a part/);
});

test("a package lists the licences of Node.js, the dependencies and the bundled libraries", async () => {
  const installed = await dependencies(ROOT, process.arch);
  const names = installed.map(({ name }) => name);
  const directories = installed.map(({ directory }) => directory);

  const text = packageLicences(ROOT, directories, { version: "24.0.0", licence: "The licence of Node.js" });

  assert.ok(names.includes("esbuild") && !names.includes("typescript") && !names.includes("commander"));
  assert.deepEqual(unlisted(names, text), []);
  assert.ok(text.includes(bundledText()));
  assert.match(text, /\nNode\.js 24[\s\S]+The licence of Node\.js[\s\S]+\n@deno\/[\s\S]+the Deno authors/);
  assert.match(text, /\nzx [\s\S]+\nchalk@/, "also what is compiled into zx");
});

test("the shipped modules and type declarations import no development dependency", async () => {
  const installed = (await dependencies(ROOT, process.arch)).map(({ name }) => name);

  // The types of the sandbox are copies of other packages' declarations.
  const imported = packagesIn("dist", /^(?!types\/sandbox\/).*\.(mjs|ts)$/, IMPORT);

  assert.ok(imported.includes("typebox"));
  assert.deepEqual(
    imported.filter((name) => !installed.includes(name)),
    [],
  );
});

test("NOTICE names no file that was moved or deleted", () => {
  const paths = readFileSync(join(ROOT, "NOTICE"), "utf8").match(/\bruntime\/\S+/g) ?? [];

  assert.ok(paths.length > 0);
  for (const path of paths) assert.ok(existsSync(join(ROOT, path)), path);
});
