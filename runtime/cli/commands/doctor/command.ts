// Defines `systole doctor`, the health check of the cluster's machines.

import { readVerb } from "../../options.ts";

export const doctorCommand = readVerb("doctor", "check the health of all nodes, and suggest fixes", [
  "systole doctor",
  "systole doctor --json | jq .findings",
])
  .option("--config <file>", "the configuration to check if no node is running", "/etc/systole/node.json")
  .runs(() => import("./handlers.ts"), "runDoctor");
