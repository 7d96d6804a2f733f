// Defines `systole status`.

import { SystoleError } from "../../../os/errors.ts";
import { readVerb, withSeveralHosts } from "../../options.ts";
import type { SessionOptions } from "../../session.ts";

export const statusCommand = readVerb("status", "show nodes, quorum, resources, failures and recent events", [
  "systole status",
  "systole status --watch",
  "systole status --json | jq .quorum",
  "systole status --check",
  "systole status --host berlin --host paris",
])
  .configure(withSeveralHosts)
  .option("--watch", "update it on each change, until Ctrl-C; without a terminal, print events as lines")
  .option("--full", "show all node attributes, and all details of a missing quorum")
  .option("--check", "one line for monitoring systems; exits with 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN")
  .action(async (io, options: SessionOptions & { watch?: true; check?: true; full?: true }) => {
    if (options.hosts !== undefined) {
      if (options.watch || options.full) throw new SystoleError("usage", "--watch and --full take only one --host.");
      return (await import("./sites.ts")).printSites(io, options, options.hosts);
    }
    if (options.check) return (await import("./check.ts")).printCheck(io, options);
    const { showStatus, followStatus } = await import("./view.ts");
    await (options.watch ? followStatus(io, options) : showStatus(io, options));
  });
