// Defines `systole incident` and `systole availability`.

import { readVerb } from "../../options.ts";

const handlers = () => import("./handlers.ts");

export const incidentCommand = readVerb("incident", "list incidents, or show the cause and recovery of one", [
  "systole incident",
  "systole incident --since 720h",
  "systole incident last",
])
  .argument("[id]", "an id from the list, or last")
  .option("--since <time>", "the start of the period: a date, or how long ago", "168h")
  .option("--full", "show every step and resource of a large incident")
  .runs(handlers, "showIncidents");

export const availabilityCommand = readVerb("availability", "show the planned and unplanned downtime of each service", [
  "systole availability",
  "systole availability --since 24h",
  "systole availability web",
])
  .argument("[resource]", "list the outages of this resource, or of its members")
  .option("--since <time>", "the start of the period: a date, or how long ago", "720h")
  .option("--until <time>", "its end (default: now)")
  .runs(handlers, "showAvailability");
