// Defines `systole doctor`, the health check of the cluster's machines.

import { readVerb } from "../../options.ts";

export const doctorCommand = readVerb("doctor", "check the health of all nodes, and suggest fixes", [
  "systole doctor",
  "systole doctor --json | jq .problems",
])
  .option("--config <file>", "the configuration to check if no node is running", "/etc/systole/node.json")
  .option("--no-devices", "do not read the fence devices; judge them by their configuration")
  .runs(() => import("./handlers.ts"), "runDoctor");
