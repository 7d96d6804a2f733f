// The settings of a new project: its dependencies, its scripts, and how it is type-checked.

import { existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { jsonText, RELEASE_ROOT, readManifest } from "./release.ts";

/** What a project is tested with, besides Systole itself. */
const TOOLS = ["@types/node", "tsx", "typescript"];
const COMMANDS = { systole: "systole/dist/systole.mjs", tsc: "typescript/bin/tsc" };

/** As strict as Systole itself. */
const COMPILER_OPTIONS = {
  target: "es2023",
  lib: ["es2023"],
  module: "nodenext",
  moduleResolution: "nodenext",
  types: ["node"],
  strict: true,
  noUncheckedIndexedAccess: true,
  exactOptionalPropertyTypes: true,
  noFallthroughCasesInSwitch: true,
  allowImportingTsExtensions: true,
  verbatimModuleSyntax: true,
  erasableSyntaxOnly: true,
  skipLibCheck: true,
  noEmit: true,
};

export function writeSettings(project: string, name: string): void {
  const write = (file: string, content: unknown): void => writeFileSync(join(project, file), jsonText(content));
  const { dependencies, devDependencies } = readManifest(RELEASE_ROOT);
  const versions = { ...devDependencies, ...dependencies };
  const configs = { "tsconfig.json": { compilerOptions: COMPILER_OPTIONS } };
  for (const [file, config] of Object.entries(configs)) write(file, config);
  const checks = Object.keys(configs).map((file) => `tsc -p ${file}`);
  write("package.json", {
    name,
    version: "0.1.0",
    private: true,
    type: "module",
    scripts: { test: "node --import tsx --test *.test.ts", types: checks.join(" && ") },
    devDependencies: Object.fromEntries(TOOLS.map((tool) => [tool, versions[tool] ?? "*"])),
  });
  // Without a lock file, the first `npm install` would keep the links below, and record their paths on this machine.
  write("package-lock.json", { name, lockfileVersion: 3, packages: { "": { name } } });
  writeFileSync(join(project, ".gitignore"), "node_modules/\n");
}

/** Links this release and its tools into the project, so that it works without a registry. `npm install` replaces the links. */
export function linkPackages(project: string): void {
  const modules = join(project, "node_modules");
  for (const directory of ["@types", ".bin"]) mkdirSync(join(modules, directory), { recursive: true });
  symlinkSync(RELEASE_ROOT, join(modules, "systole"), "dir");
  const { resolve } = createRequire(join(RELEASE_ROOT, "package.json"));
  for (const tool of TOOLS) {
    const found = resolve
      .paths(tool)
      ?.map((directory) => join(directory, tool))
      .find((directory) => existsSync(directory));
    if (found !== undefined) symlinkSync(found, join(modules, tool), "dir");
  }
  for (const [command, file] of Object.entries(COMMANDS))
    if (existsSync(join(modules, file))) symlinkSync(`../${file}`, join(modules, ".bin", command));
}
