// The Node.js release that goes into the packages: the builder's archive from the Node.js project, or else
// conda-forge's build, pinned by version and hash.
// As a program, this prints the directory that holds its `node`, for a PATH.

import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { ARCHIVES_ADVICE, archivedNode } from "./node-archive.ts";
import { condaNode } from "./node-conda.ts";
import { CONDA_NODE_VERSION } from "./node-conda-pins.ts";

export interface NodeRelease {
  readonly version: string;
  /** Contains `program` and `licence`, and in lib/ any shared libraries that come with the program. */
  readonly directory: string;
  readonly program: string;
  readonly licence: string;
}

function release(directory: string, version: string): NodeRelease {
  return { version, directory, program: join(directory, "bin/node"), licence: join(directory, "LICENSE") };
}

/** Fetched or unpacked on first use. */
export async function nodeRelease(
  arch: string = process.arch,
  archives = process.env["SYSTOLE_NODE_ARCHIVES"],
): Promise<NodeRelease> {
  if (archives) {
    const { directory, version } = await archivedNode(archives, arch);
    return release(directory, version);
  }

  if (arch !== "x64") throw new Error(`No build of Node.js is pinned for ${arch}. ${ARCHIVES_ADVICE}`);
  return release(await condaNode(), CONDA_NODE_VERSION);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  try {
    process.stdout.write(`${dirname((await nodeRelease()).program)}\n`);
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exitCode = 1;
  }
}
