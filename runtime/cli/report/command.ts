// `systole report`: collects a diagnostic archive of the cluster.

import { Option } from "commander";
import { readVerb } from "../options.ts";
import type { ReportOptions } from "./handlers.ts";

export const reportCommand = readVerb("report", "write a diagnostic archive, with secrets redacted", [
  "systole report",
  "systole report outage.tar.gz --since 2026-12-19T22:00 --until 2026-12-20T06:00",
  "systole report --html cluster.html",
  "systole explain outage.tar.gz --resource web",
])
  .argument("[file]", "the output file; by default systole-report-TIME.tar.gz or .html")
  .option("--since <time>", "the start of the period for events: a date, or how long ago", "72h")
  .option("--until <time>", "the end of the period for events")
  .option("--anonymous", "anonymise node names and IP addresses")
  .addOption(new Option("--html", "write the web console as one file that opens offline").conflicts("anonymous"))
  .option("--config <file>", "the configuration file to use if no node is running", "/etc/systole/node.json")
  .action(async (io, options: ReportOptions, file) => {
    const { writeHtmlReport, writeReport } = await import("./handlers.ts");
    await (options.html ? writeHtmlReport : writeReport)(io, file, options);
  });
