// `systole fencing`: whether each node could be fenced, before it has to be.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { nodeVerb } from "../../options.ts";
import type { SessionOptions } from "../../session.ts";

/** The command. */
export function fencingCommand(io: CliIo): Command {
  return nodeVerb("fencing", "show whether every node can be fenced; reads the power, and switches nothing", [
    "systole fencing",
  ]).action(async (options: SessionOptions) => (await import("./handlers.ts")).showFencing(io, options));
}
