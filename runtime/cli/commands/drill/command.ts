// Defines `systole drill`, which proves that a service works on its standbys.

import { previewVerb } from "../../options.ts";

export const drillCommand = previewVerb("drill", "move a service to each standby and back, and check that it answers", [
  "systole drill web --plan",
  "systole drill web --to node2 --check https://www.example.org/login",
])
  .argument("<resource>", "the service, or any resource that moves with it")
  .option("--to <node>", "only this standby")
  .option("--check <url...>", "a port or URL at the virtual IP; repeatable (default: the service's TCP ports)")
  .option("--check-timeout <duration>", "how long the service may take to answer after a move (default: 10s)")
  .option("--dismiss", "move nothing, and clear the fault of a failed drill (with --to: on that node)")
  .runs(() => import("./handlers.ts"), "runDrill");
