// Defines `systole events`.

import { readVerb } from "../../options.ts";

export const eventsCommand = readVerb("events", "show the events of all nodes, with their causes", [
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
  .runs(() => import("./handlers.ts"), "showEvents");
