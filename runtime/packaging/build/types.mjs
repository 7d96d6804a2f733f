// Emits the type declarations of the package.

import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";

const OPTIONS = [
  ...[
    "--ignoreConfig",
    "--emitDeclarationOnly",
    "--declaration",
    "--rootDir",
    "sdk",
    "--types",
    "node",
    "--skipLibCheck",
  ],
  ...["--target", "es2023", "--module", "nodenext", "--moduleResolution", "nodenext", "--allowImportingTsExtensions"],
  ...["--strict", "--exactOptionalPropertyTypes", "--stripInternal"],
];

const RELATIVE_IMPORT = /(from\s+"|import\(")(\.{1,2}\/[^"]+)\.ts"/g;

/** The path of tsc. Throws if the development dependencies are missing, which also include the libraries to bundle. */
export function findCompiler() {
  try {
    return join(dirname(createRequire(import.meta.url).resolve("typescript/package.json")), "bin/tsc");
  } catch {
    throw new Error(
      "Systole cannot be built: its development dependencies are not installed. Run `npm ci --include=dev`.",
    );
  }
}

/**
 * Runs tsc on one thread and with less garbage collection, which halves its CPU time. By default, each thread infers
 * the same types again, and the compiler's Go runtime collects garbage often.
 */
function compile(compiler, root, options) {
  const settings = { cwd: root, env: { ...process.env, GOGC: "400" }, stdio: ["ignore", "inherit", "inherit"] };
  execFileSync(process.execPath, [compiler, "--singleThreaded", ...options], settings);
}

/** The public files of `systole/testing`. Apart from each other, they may import only the SDK. */
const TESTING = [
  "mod",
  "cluster",
  "real-service",
  "types",
  ...["bmc", "http-switch", "outlets", "pdu", "redfish", "serve"].map((name) => `devices/${name}`),
];

/**
 * Emits the declarations of `systole/testing` and the client library. It extends the project's tsconfig.json, because
 * in a fresh checkout nothing else says where `systole/sdk` is.
 */
function emitRuntimeTypes(compiler, root, folder, outDir) {
  const settings = join(folder, "runtime.json");
  // `npm run check` checks the types; doing it here too would double the time of a build.
  const compilerOptions = {
    noCheck: true,
    noEmit: false,
    declaration: true,
    emitDeclarationOnly: true,
    stripInternal: true,
    rootDir: root,
    outDir,
  };
  const files = ["runtime/testing/mod.ts", "runtime/client/mod.ts"].map((file) => join(root, file));
  writeFileSync(
    settings,
    JSON.stringify({ extends: join(root, "tsconfig.json"), compilerOptions, files, include: [] }),
  );
  compile(compiler, root, ["-p", settings]);
  rmSync(settings);
}

/** Copies a declaration file and all that it imports. */
function copyReachable(from, to, file) {
  if (existsSync(join(to, file))) return;
  cpSync(join(from, file), join(to, file));
  for (const [, , path] of readFileSync(join(from, file), "utf8").matchAll(RELATIVE_IMPORT))
    copyReachable(from, to, join(dirname(file), `${path}.d.ts`));
}

/** Copies the declarations of the public files of `systole/testing`. Throws if they import a private file. */
function writeTestingTypes(emitted, folder) {
  mkdirSync(join(folder, "cluster/devices"), { recursive: true });
  for (const name of TESTING) {
    const text = readFileSync(join(emitted, `runtime/testing/${name}.d.ts`), "utf8");
    const stranger = [...text.matchAll(/from "(\.[^"]+)"/g)]
      .map(([, from]) => join("runtime/testing", dirname(name), from).replace(/\.[jt]s$/, ""))
      .find(
        (file) => !/^sdk\/(testing\/)?mod$/.test(file) && !TESTING.some((own) => file === `runtime/testing/${own}`),
      );
    if (stranger !== undefined) throw new Error(`the types of systole/testing name ${stranger}`);
    // The SDK's declarations are beside this directory.
    writeFileSync(join(folder, `cluster/${name}.d.ts`), text.replace(/"\.\.\/((?:\.\.\/)+)sdk\//g, '"$1'));
  }
}

/** `systole/config` imports nothing, so that its declarations can also stand alone. */
function writeConfigTypes(compiler, root, folder) {
  const files = ["runtime/config/mod.ts"].map((file) => join(root, file));
  compile(compiler, root, [...OPTIONS, "--rootDir", "runtime", "--outDir", folder, ...files]);
}

export function writeTypes(compiler, root, folder) {
  const files = ["sdk/mod.ts", "sdk/testing/mod.ts"];
  compile(compiler, root, [...OPTIONS, "--outDir", folder, ...files]);
  const emitted = join(folder, "all");
  emitRuntimeTypes(compiler, root, folder, emitted);
  writeTestingTypes(emitted, folder);
  copyReachable(emitted, join(folder, "client"), "runtime/client/mod.d.ts");
  rmSync(emitted, { recursive: true });
  writeConfigTypes(compiler, root, folder);
  // Imports with a .ts extension would need a compiler option in the user's project.
  for (const file of readdirSync(folder, { recursive: true })) {
    const path = join(folder, file);
    if (!path.endsWith(".d.ts")) continue;
    const text = readFileSync(path, "utf8");
    writeFileSync(path, text.replace(RELATIVE_IMPORT, '$1$2.js"'));
    // Deno finds the declarations of a .js file by itself only below node_modules, and a new project links to here.
    writeFileSync(path.replace(/d\.ts$/, "js"), `// @ts-self-types="./${basename(path)}"\n`);
  }
  const sandbox = ["--import", "tsx", "runtime/packaging/build/sandbox-types.ts", join(folder, "sandbox")];
  execFileSync(process.execPath, sandbox, { cwd: root, stdio: ["ignore", "inherit", "inherit"] });
}
