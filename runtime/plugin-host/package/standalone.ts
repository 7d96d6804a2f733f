// Provides the self-contained script that every exported agent begins with. It is prebuilt, or built here when Systole
// runs from source.

import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { FROM_SOURCE, releaseFile } from "./release-file.ts";

/** The global name of each program. */
const PROGRAMS = { "fence-agent": "systoleFenceAgent", "ocf-agent": "systoleOcfAgent" } as const;

/** Users pass exported agents on without the package. */
const LICENCE_COMMENT = `// Contains code of Systole (Apache-2.0) and npm packages under their own licences.
// Distribute it only with the NOTICE and the licence texts of the Systole release that exported it.`;

/** Appends a call of the program's `runAgent` with `exported`. */
export async function standaloneScript(program: keyof typeof PROGRAMS, exported: object): Promise<string> {
  const call = `${PROGRAMS[program]}.runAgent(${JSON.stringify(exported)});`;
  return `${LICENCE_COMMENT}\n${(await textOf(program)).trimEnd()}\n${call}\n`;
}

async function textOf(program: keyof typeof PROGRAMS): Promise<string> {
  if (!FROM_SOURCE) return await readFile(releaseFile("", `${program}.js`), "utf8");
  const esbuild = await import("esbuild");
  const root = fileURLToPath(new URL("../../../", import.meta.url));
  // With the settings of runtime/packaging/build/main.mjs.
  const result = await esbuild.build({
    entryPoints: [`runtime/standalone/${program}/main.ts`],
    absWorkingDir: root,
    bundle: true,
    write: false,
    format: "iife",
    globalName: PROGRAMS[program],
    platform: "node",
    target: "node20.20",
    minify: true,
    legalComments: "none",
    logLevel: "silent",
  });
  return result.outputFiles[0]?.text ?? "";
}
