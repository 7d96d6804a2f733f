// Defines `systole quorum`.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { nodeVerb } from "../../options.ts";
import type { SessionOptions } from "../../session.ts";

export function quorumCommand(io: CliIo): Command {
  return nodeVerb("quorum", "show the votes and the quorum state", ["systole quorum"]).action(
    async (options: SessionOptions) => (await import("./handlers.ts")).showQuorum(io, options),
  );
}
