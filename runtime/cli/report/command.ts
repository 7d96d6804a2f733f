// `systole report`: collects a diagnostic archive of the cluster.

import type { Command } from "commander";
import type { CliIo } from "../io.ts";
import { nodeVerb } from "../options.ts";
import type { ReportOptions } from "./handlers.ts";

export function reportCommand(io: CliIo): Command {
  return nodeVerb("report", "write a diagnostic archive of the cluster, with secrets redacted", [
    "systole report",
    "systole report outage.tar.gz --since 2026-12-19T22:00 --until 2026-12-20T06:00",
    "systole explain outage.tar.gz --resource web",
  ])
    .argument("[file]", "the output file; by default systole-report-TIME.tar.gz")
    .option("--since <time>", "events from this time on: a date, or how long ago", "72h")
    .option("--until <time>", "events only until then")
    .option("--anonymous", "anonymise node names and IP addresses")
    .option("--config <file>", "the configuration file to use if no node is running", "/etc/systole/node.json")
    .action(async (file: string | undefined, options: ReportOptions) => {
      const { writeReport } = await import("./handlers.ts");
      await writeReport(io, file, options);
    });
}
