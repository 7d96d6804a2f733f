// Defines `systole fencing`, which checks that every node can be fenced.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { nodeVerb } from "../../options.ts";
import type { SessionOptions } from "../../session.ts";

export function fencingCommand(io: CliIo): Command {
  return nodeVerb("fencing", "show whether every node can be fenced; only reads the power state", [
    "systole fencing",
  ]).action(async (options: SessionOptions) => (await import("./handlers.ts")).showFencing(io, options));
}
