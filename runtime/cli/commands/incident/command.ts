// Defines `systole incident` and `systole availability`.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { nodeVerb } from "../../options.ts";
import type { AvailabilityOptions, IncidentOptions } from "./handlers.ts";

export function incidentCommand(io: CliIo): Command {
  return nodeVerb("incident", "list incidents, or show the cause and recovery of one", [
    "systole incident",
    "systole incident --since 720h",
    "systole incident last",
  ])
    .argument("[id]", "an id from the list, or last")
    .option("--since <time>", "the start of the period: a date, or how long ago", "168h")
    .option("--full", "show every step and resource of a large incident")
    .action(async (id: string | undefined, options: IncidentOptions) =>
      (await import("./handlers.ts")).showIncidents(io, id, options),
    );
}

export function availabilityCommand(io: CliIo): Command {
  return nodeVerb("availability", "show the planned and unplanned downtime of each service", [
    "systole availability",
    "systole availability --since 24h",
    "systole availability web",
  ])
    .argument("[resource]", "list the outages of this resource, or of its members")
    .option("--since <time>", "the start of the period: a date, or how long ago", "720h")
    .option("--until <time>", "its end (default: now)")
    .action(async (resource: string | undefined, options: AvailabilityOptions) =>
      (await import("./handlers.ts")).showAvailability(io, resource, options),
    );
}
