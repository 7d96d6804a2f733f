// iso8601: parses a date as the scheduler does. pcs validates the dates of rules with it.

import { formatInstant, parseInstant } from "../../model/values/iso8601.ts";
import { localZone } from "../../os/time-zone.ts";
import { ToolError } from "../exit-codes.ts";
import { defineTool } from "../tool.ts";

export const tool = defineTool({
  summary: "Checks a date in the format ISO 8601, and shows it in UTC.",
  options: {
    date: { aliases: "d", value: "DATE", help: "The date, with or without a time" },
    epoch: { aliases: "S", help: "Show it as seconds since 1970" },
  },
  unsupported: {
    "--now -n --period -p --duration -D --expected -E --seconds -s --local -L --ordinal -O --week -W":
      "Only --date and --epoch are supported.",
  },
  // No `placement`, so this runs as a separate process: the node's time zone may differ from the caller's.
  run: async (options, context) => {
    const date = options.get("date");
    if (date === undefined) throw new ToolError("usage", "Give a --date.");
    const epochSeconds = parseInstant(date, localZone);
    if (epochSeconds === undefined) throw new ToolError("invalidParameter", `"${date}" is not a date in ISO 8601.`);
    context.print(`Date: ${options.has("epoch") ? epochSeconds : formatInstant(epochSeconds)}\n`);
  },
});
