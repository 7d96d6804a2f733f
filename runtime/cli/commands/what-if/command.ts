// Defines `systole what-if`, which predicts the outcome of the loss of each node.

import { readVerb } from "../../options.ts";

export const whatIfCommand = readVerb("what-if", "predict whether the cluster survives the loss of a node", [
  "systole what-if",
  "systole what-if node2",
])
  .argument("[node]", "show the loss of this node in detail")
  .option("--no-devices", "do not read the fence devices; judge them by their configuration")
  .runs(() => import("./handlers.ts"), "showWhatIf");
