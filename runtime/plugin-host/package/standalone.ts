// Provides the self-contained script that every exported agent begins with. An exported agent is a plugin that was
// turned into an OCF or fence agent, which runs without a node.

import { releaseModule } from "./release-module.ts";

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

function textOf(program: keyof typeof PROGRAMS): Promise<string> {
  return releaseModule(`runtime/standalone/${program}/main.ts`, `${program}.js`, {
    format: "iife",
    globalName: PROGRAMS[program],
    platform: "node",
    target: "node20.20",
    minify: true,
  });
}
