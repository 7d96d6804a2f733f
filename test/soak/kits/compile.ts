// Bundles a module with a mutation, without running it.

import { join } from "node:path";
import { build, type Plugin } from "esbuild";
import { ROOT } from "../../runner/suites.ts";
import { type Mutation, mutatedSource } from "./mutations.ts";

export interface Compiled {
  readonly code: string;
  /** Those that contribute code. */
  readonly files: readonly string[];
}

function mutationPlugin(mutation: Mutation): Plugin {
  const filter = new RegExp(`^${join(ROOT, mutation.file).replace(/[$()*+.?[\\\]^{|}]/g, "\\$&")}$`);
  return {
    name: "mutation",
    setup: ({ onLoad }) => onLoad({ filter }, () => ({ contents: mutatedSource(mutation), loader: "ts" })),
  };
}

/** With the settings of dist/sdk.mjs. Rejects on a syntax error, which is a bug in an operator. */
async function compile(entry: string, external: string[], mutation?: Mutation): Promise<Compiled> {
  const { outputFiles, metafile } = await build({
    entryPoints: [entry],
    absWorkingDir: ROOT,
    bundle: true,
    format: "esm",
    platform: "neutral",
    target: "es2022",
    external,
    legalComments: "none",
    logLevel: "silent",
    write: false,
    metafile: true,
    plugins: mutation === undefined ? [] : [mutationPlugin(mutation)],
  });

  const inputs = Object.values(metafile.outputs).flatMap((output) => Object.entries(output.inputs));
  return {
    code: outputFiles[0]?.text ?? "",
    files: inputs.filter(([, { bytesInOutput }]) => bytesInOutput > 0).map(([file]) => file),
  };
}

/** Without packages, which would take most of the time. */
export function compilePlugin(file: string, mutation?: Mutation): Promise<Compiled> {
  return compile(file, ["node:*", "typebox", "zx"], mutation);
}

export async function compileSdk(mutation?: Mutation): Promise<string> {
  return (await compile("sdk/mod.ts", [], mutation)).code;
}
