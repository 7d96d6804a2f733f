// Defines the emulations of Corosync's tools. A call is passed on to Corosync's real program if Corosync is the
// backend, or if no node responds. That is needed because agents find the emulations first in their PATH.

import { spawn } from "node:child_process";
import { closeSync, existsSync, openSync, readSync } from "node:fs";
import { SystoleError } from "../../os/errors.ts";
import type { ToolContext } from "../context.ts";
import { exitCode } from "../exit-codes.ts";
import { defineTool, type Tool, type ToolDefinition } from "../tool.ts";

/** Where to look for the real program. The package systole-pacemaker-tools diverts it to the first directory. */
const DIRECTORIES = ["/usr/lib/systole-pacemaker-tools/original", "/usr/sbin", "/usr/local/sbin"];
const ELF_MAGIC = "\x7fELF";

/** Tells Corosync's real program, an ELF file, from the emulation, which is a script. */
function isBinary(path: string): boolean {
  if (!existsSync(path)) return false;
  const start = Buffer.alloc(ELF_MAGIC.length);
  const file = openSync(path, "r");
  try {
    readSync(file, start);
  } finally {
    closeSync(file);
  }
  return start.toString("latin1") === ELF_MAGIC;
}

/** The name of the local node's backend; undefined if the node does not respond. */
async function transportOf(context: ToolContext): Promise<string | undefined> {
  try {
    return (await (await context.localNode()).report()).transport.name;
  } catch (error) {
    if (error instanceof SystoleError) return undefined;
    throw error;
  }
}

function runProgram(path: string, args: readonly string[], context: ToolContext): Promise<number> {
  const child = spawn(path, args, { stdio: ["ignore", "pipe", "pipe"] });
  child.stdout.setEncoding("utf8").on("data", context.print);
  child.stderr.setEncoding("utf8").on("data", context.printError);
  child.on("error", ({ message }) => context.printError(`${path}: ${message}\n`));
  return new Promise((resolve) => child.on("close", (code) => resolve(code !== null && code >= 0 ? code : 1)));
}

/**
 * Like `defineTool`, but prefers the real program as described above, and uses Corosync's exit codes: 1 for every
 * error, and 2 for "not quorate".
 */
export function defineCorosyncTool<Name extends string>(definition: ToolDefinition<Name>): Tool {
  const tool = defineTool(definition);
  return (name, args) => ({
    placement: "process",
    run: async (context) => {
      const transport = await transportOf(context);
      if (transport === undefined || transport === "corosync") {
        const original = DIRECTORIES.map((directory) => `${directory}/${name}`).find(isBinary);
        if (original !== undefined) return runProgram(original, args, context);
      }
      if (transport === "corosync") {
        context.printError(`${name}: Corosync is the backend, but its program ${name} is not installed.\n`);
        return exitCode("error");
      }
      const code = await tool(name, args).run(context);
      return code > 2 ? exitCode("error") : code;
    },
  });
}
