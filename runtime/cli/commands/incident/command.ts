// Defines `systole incident`.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { nodeVerb } from "../../options.ts";
import type { IncidentOptions } from "./handlers.ts";

export function incidentCommand(io: CliIo): Command {
  return nodeVerb("incident", "list failures, or show one: its cause, the recovery and the downtime", [
    "systole incident",
    "systole incident --since 720h",
    "systole incident last",
  ])
    .argument("[id]", "an id from the list, or last")
    .option("--since <time>", "list from this time on: a date, or how long ago", "168h")
    .option("--full", "show every step and resource of a large incident")
    .action(async (id: string | undefined, options: IncidentOptions) =>
      (await import("./handlers.ts")).showIncidents(io, id, options),
    );
}
