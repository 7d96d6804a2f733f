// Defines `systole fencing`, which checks that every node can be fenced.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { nodeVerb } from "../../options.ts";
import type { SessionOptions } from "../../session.ts";

export function fencingCommand(io: CliIo): Command {
  return nodeVerb("fencing", "check that every node can be fenced; read-only", ["systole fencing"]).action(
    async (options: SessionOptions) => (await import("./handlers.ts")).showFencing(io, options),
  );
}
