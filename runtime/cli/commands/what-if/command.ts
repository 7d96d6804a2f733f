// Defines `systole what-if`, which predicts the outcome of the loss of each node.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { nodeVerb } from "../../options.ts";
import type { WhatIfFlags } from "./handlers.ts";

export function whatIfCommand(io: CliIo): Command {
  return nodeVerb("what-if", "predict whether the cluster survives the loss of a node", [
    "systole what-if",
    "systole what-if node2",
  ])
    .argument("[node]", "show the loss of this node in detail")
    .option("--no-devices", "do not read the fence devices; judge them by their configuration")
    .action(async (node: string | undefined, flags: WhatIfFlags) =>
      (await import("./handlers.ts")).showWhatIf(io, flags, node),
    );
}
