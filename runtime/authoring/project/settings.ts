// Writes the package.json and TypeScript configuration of a new plugin project.

import { appendFileSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PACKED_DIRECTORY, PACKED_FILES } from "../../plugin-host/bundling.ts";
import { jsonText, RELEASE_ROOT, readManifest, releasePackage } from "./release.ts";

/** The development dependencies besides Systole. */
const TOOLS = ["@types/node", "tsx", "typescript"];
const COMMANDS = { systole: "systole/dist/systole.mjs", tsc: "typescript/bin/tsc" };
/** These run in Node.js. All other files of a plugin run in the sandbox. */
const NODE_FILES = ["**/*.test.ts", "**/*.mock.ts"];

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

/** These replace Node's types, also for libraries that import them; see runtime/packaging/build/sandbox-types.ts. */
const SANDBOX_TYPES = "./node_modules/systole/dist/types/sandbox";
const SANDBOX_CONFIGS = {
  "tsconfig.json": {
    compilerOptions: {
      ...COMPILER_OPTIONS,
      typeRoots: [SANDBOX_TYPES],
      paths: { zx: [`${SANDBOX_TYPES}/zx/index.js`], "zx/core": [`${SANDBOX_TYPES}/zx/core.js`] },
    },
    exclude: ["node_modules", ...NODE_FILES],
  },
  "tsconfig.test.json": {
    extends: "./tsconfig.json",
    compilerOptions: { typeRoots: ["./node_modules/@types"] },
    include: NODE_FILES,
    exclude: ["node_modules"],
  },
};

/** The end of every project's README. */
const README_END = `
## This project

- \`npm test\` needs no cluster. \`npm run types\` checks the types; run \`npm install\` first.
- With Deno, run \`deno test -A\` and \`deno check\`.
- \`vendor/\` holds a copy of Systole, which is in no registry. Commit it: \`npm install\` then works on any machine.
- After an upgrade of Systole, run \`systole vendor\` and \`npm install\` here.
- The SDK reference is \`node_modules/systole/docs/reference/sdk.md\`, beside the rest of the manual.
`;

/**
 * The members of package.json for publishing. `npm publish` takes only what `prepack` writes. The export condition
 * `systole` names the source, and only Systole reads it.
 */
function publishedMembers(name: string): object {
  return { exports: { systole: `./${name}.ts`, types: `./${PACKED_FILES.types}` }, files: [PACKED_DIRECTORY] };
}

export function writeSettings(project: string, name: string, isSandboxed: boolean): void {
  const write = (file: string, content: unknown): void => writeFileSync(join(project, file), jsonText(content));

  const { dependencies, devDependencies } = readManifest(RELEASE_ROOT);
  const versions = { ...devDependencies, ...dependencies };
  const configs = isSandboxed ? SANDBOX_CONFIGS : { "tsconfig.json": { compilerOptions: COMPILER_OPTIONS } };
  for (const [file, config] of Object.entries(configs)) write(file, config);

  const checks = Object.keys(configs).map((file) => `tsc -p ${file}`);
  const mock = `${name}.mock.ts`;
  write("package.json", {
    name,
    version: "0.1.0",
    type: "module",
    ...(isSandboxed ? publishedMembers(name) : { private: true }),
    scripts: {
      test: "node --import tsx --import systole/sdk/testing/register --test *.test.ts",
      types: checks.join(" && "),
      ...(isSandboxed ? { prepack: "systole plugin pack --prepare" } : {}),
      ...(existsSync(join(project, mock)) ? { mock: `node --import tsx ${mock}` } : {}),
    },
    devDependencies: Object.fromEntries(TOOLS.map((tool) => [tool, versions[tool] ?? "*"])),
  });

  // Without a lock file, the first `npm install` would keep the links below, and record their paths on this machine.
  write("package-lock.json", { name, lockfileVersion: 3, packages: { "": { name } } });
  appendFileSync(join(project, "README.md"), README_END);
  writeFileSync(join(project, ".gitignore"), `node_modules/\n${isSandboxed ? `/${PACKED_DIRECTORY}/\n/*.tgz\n` : ""}`);
}

/**
 * Links this release and its tools into the project, so that it works without a registry. `npm install` replaces the
 * links.
 */
export function linkPackages(project: string): void {
  const modules = join(project, "node_modules");
  for (const directory of ["@types", ".bin"]) mkdirSync(join(modules, directory), { recursive: true });
  symlinkSync(RELEASE_ROOT, join(modules, "systole"), "dir");
  // Deno resolves the imports of a plugin before it is bundled.
  for (const tool of [...TOOLS, "zx"]) {
    const found = releasePackage(tool);
    if (found !== undefined) symlinkSync(found, join(modules, tool), "dir");
  }
  for (const [command, file] of Object.entries(COMMANDS))
    if (existsSync(join(modules, file))) symlinkSync(`../${file}`, join(modules, ".bin", command));
}
