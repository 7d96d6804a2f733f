// Writes the types of the SDK, for who writes plugins against an installed package. That takes the compiler, which those have who pack a
// release, and not those who install a checkout without the tools of its development.

import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";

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
  ...["--strict", "--exactOptionalPropertyTypes"],
];

function findCompiler() {
  try {
    return join(dirname(createRequire(import.meta.url).resolve("typescript/package.json")), "bin/tsc");
  } catch {
    return undefined;
  }
}

/** What `systole/testing` shows of itself: these files, and the SDK that they name. */
const TESTING = [
  "mod",
  "cluster",
  "story",
  ...["bmc", "http-switch", "outlets", "pdu", "redfish", "serve"].map((name) => `devices/${name}`),
];

/** Whoever tells stories needs the words of the story, and nothing of what is behind it. */
function writeTestingTypes(compiler, root, folder) {
  const made = join(folder, "all");
  // With the settings of the project: in a fresh checkout, only they say where `systole/sdk` is.
  const settings = join(folder, "testing.json");
  const compilerOptions = { noEmit: false, declaration: true, emitDeclarationOnly: true, rootDir: root, outDir: made };
  const files = [join(root, "runtime/testing/mod.ts")];
  writeFileSync(
    settings,
    JSON.stringify({ extends: join(root, "tsconfig.json"), compilerOptions, files, include: [] }),
  );
  execFileSync(process.execPath, [compiler, "-p", settings], { cwd: root, stdio: ["ignore", "inherit", "inherit"] });
  rmSync(settings);
  mkdirSync(join(folder, "cluster/devices"), { recursive: true });
  for (const name of TESTING) {
    const text = readFileSync(join(made, `runtime/testing/${name}.d.ts`), "utf8");
    const stranger = [...text.matchAll(/from "(\.[^"]+)"/g)]
      .map(([, from]) => join("runtime/testing", dirname(name), from).replace(/\.[jt]s$/, ""))
      .find(
        (file) => !/^sdk\/(testing\/)?mod$/.test(file) && !TESTING.some((own) => file === `runtime/testing/${own}`),
      );
    if (stranger !== undefined) throw new Error(`the types of systole/testing name ${stranger}`);
    // The types of the SDK stand beside this folder.
    writeFileSync(join(folder, `cluster/${name}.d.ts`), text.replace(/"\.\.\/((?:\.\.\/)+)sdk\//g, '"$1'));
  }
  rmSync(made, { recursive: true });
}

/** `systole/config` imports nothing, so that its declarations can also stand alone. */
function writeConfigTypes(compiler, root, folder) {
  const files = ["runtime/config/mod.ts"].map((file) => join(root, file));
  const call = [compiler, ...OPTIONS, "--rootDir", "runtime", "--outDir", folder, ...files];
  execFileSync(process.execPath, call, { cwd: root, stdio: ["ignore", "inherit", "inherit"] });
}

/** Into `folder`; nothing where there is no compiler. */
export function writeTypes(root, folder) {
  const compiler = findCompiler();
  if (compiler === undefined) return;
  const files = ["sdk/mod.ts", "sdk/testing/mod.ts"];
  const call = [compiler, ...OPTIONS, "--outDir", folder, ...files];
  execFileSync(process.execPath, call, { cwd: root, stdio: ["ignore", "inherit", "inherit"] });
  writeTestingTypes(compiler, root, folder);
  writeConfigTypes(compiler, root, folder);
  // They name one another as the sources do, which only a project that allows that could read.
  for (const file of readdirSync(folder, { recursive: true })) {
    const path = join(folder, file);
    if (!path.endsWith(".d.ts")) continue;
    const text = readFileSync(path, "utf8");
    writeFileSync(path, text.replace(/(from\s+"|import\(")(\.{1,2}\/[^"]+)\.ts"/g, '$1$2.js"'));
  }
  const sandbox = ["--import", "tsx", "runtime/build-sandbox-types.ts", join(folder, "sandbox")];
  execFileSync(process.execPath, sandbox, { cwd: root, stdio: ["ignore", "inherit", "inherit"] });
}
