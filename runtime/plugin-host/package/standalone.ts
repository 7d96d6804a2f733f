// A program of the release as one script that runs without it: what every exported agent begins with. Built with the release; made here when
// Systole runs from its source.

import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { FROM_SOURCE, releaseFile } from "./release-file.ts";

/** The programs, and the name under which each has its functions. */
const PROGRAMS = { "fence-agent": "systoleFenceAgent", "ocf-agent": "systoleOcfAgent" } as const;

/** The script that calls `runAgent` of this program with that. */
export async function standaloneScript(program: keyof typeof PROGRAMS, exported: object): Promise<string> {
  return `${(await textOf(program)).trimEnd()}\n${PROGRAMS[program]}.runAgent(${JSON.stringify(exported)});\n`;
}

async function textOf(program: keyof typeof PROGRAMS): Promise<string> {
  if (!FROM_SOURCE) return await readFile(releaseFile("", `${program}.js`), "utf8");
  const esbuild = await import("esbuild");
  const root = fileURLToPath(new URL("../../../", import.meta.url));
  // With the settings of runtime/build.mjs.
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
