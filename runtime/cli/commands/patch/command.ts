// Defines `systole patch`, which drains this node and runs a command there, such as a system update. The nodes take
// turns, so that only one is out of service at a time.

import { localVerb } from "../../options.ts";

export const patchCommand = localVerb("patch", "drain this node and run a command, in turn with the other nodes", [
  "systole patch --reboot -- apt-get -y upgrade",
  "systole patch --abort",
])
  .argument("[command...]", 'the program and its arguments, after "--"')
  .option("--reboot", "reboot after the command; systole-patch.service then finishes the turn")
  .option("--timeout <duration>", "how long to wait for the turn (default 4h)")
  .option("--status", "show the turn; exit code 69 while this node has it, and 1 if patching has halted")
  .option("--abort", "free the turn of any node, as after a failure")
  .option("--finish", "finish this node's turn after the reboot, as systole-patch.service does")
  .runs(() => import("./handlers.ts"), "patch");
