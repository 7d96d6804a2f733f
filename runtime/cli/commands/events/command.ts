// Defines `systole events`.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { nodeVerb } from "../../options.ts";
import type { EventOptions } from "./handlers.ts";

export function eventsCommand(io: CliIo): Command {
  return nodeVerb("events", "show the events of all nodes, with their causes", [
    "systole events --resource web --since 12h",
    "systole events --text fenced --since 48h",
    "systole events --since 2026-12-19T22:00 --until 2026-12-20T06:00",
  ])
    .option("--resource <id>", "only events of this resource and of its members")
    .option("--node <name>", "only events of this node")
    .option("--text <text>", "only events that contain this text")
    .option("--since <time>", "the start of the period: a date, or how long ago", "24h")
    .option("--until <time>", "the end of the period")
    .option("--limit <number>", "show at most this many of the newest events", "100")
    .action(async (options: EventOptions) => (await import("./handlers.ts")).showEvents(io, options));
}
