// Defines `systole upgrade`.

import { commandGroup, localVerb } from "../../options.ts";

export const upgradeCommand = commandGroup("upgrade", "prepare an upgrade of Systole", [
  localVerb("check", "check whether the local node can restart with this release now; nothing is changed", [
    "systole upgrade check",
  ])
    .harmless()
    .option("--config <file>", "the configuration of the local node", "/etc/systole/node.json")
    .runs(() => import("./handlers.ts"), "runCheck"),
]);
