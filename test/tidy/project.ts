// The project as a whole: its plugins, its independence of any machine, and its lock file.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { filesBelow, ROOT, sources, tests } from "./sources.ts";

test("a plugin's file name is its name, and it has a conformance run", () => {
  const conformance = tests
    .filter((s) => s.path.startsWith("test/conformance/"))
    .map((s) => s.text)
    .join("\n");
  const problems: string[] = [];
  for (const source of sources.filter((s) => s.path.startsWith("plugins/"))) {
    const defined = /export default define\w+\(\{\s*name: "([^"]+)"/.exec(source.text);
    if (defined === null) continue;
    const base = source.path
      .replace(/(\/mod)?\.ts$/, "")
      .split("/")
      .pop();
    if (defined[1] !== base) problems.push(`${source.path} defines ${defined[1]}`);
    if (!conformance.includes(source.path.replace(/^plugins\//, "")))
      problems.push(`${source.path} has no conformance run`);
  }
  assert.deepEqual(problems, []);
});

test("the project contains no machine-specific path and no registry host", () => {
  const wrong: string[] = [];
  for (const path of ["runtime", "sdk", "plugins", "templates", "test", ".ci"].flatMap(filesBelow)) {
    if (path === "test/tidy/project.ts") continue;
    const text = readFileSync(join(ROOT, path), "utf8");
    const found = /(^|[\s"'(=])(\/work\/|\/root\/|\/home\/\w+\/)|registry\.npmjs|deb\.debian/m.exec(text);
    if (found) wrong.push(`${path}: ${found[0]}`);
  }
  assert.deepEqual(wrong, []);
});

interface LockedPackage {
  readonly version?: string;
  readonly resolved?: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

test("the lock file is complete, and names no download host", () => {
  const lock: { readonly packages: Readonly<Record<string, LockedPackage>> } = JSON.parse(
    readFileSync(join(ROOT, "package-lock.json"), "utf8"),
  );
  const missing = Object.values(lock.packages).flatMap(({ dependencies, optionalDependencies }) =>
    Object.keys({ ...dependencies, ...optionalDependencies }).filter(
      (name) => lock.packages[`node_modules/${name}`]?.version === undefined,
    ),
  );
  assert.deepEqual(missing, [], "npm ci refuses a lock file without these");
  assert.deepEqual(
    Object.entries(lock.packages).filter(([, { resolved }]) => resolved?.startsWith("http")),
    [],
  );
});
