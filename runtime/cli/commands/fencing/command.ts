// Defines `systole fencing`, which checks that every node can be fenced.

import { readVerb } from "../../options.ts";

export const fencingCommand = readVerb("fencing", "check that every node can be fenced; read-only", [
  "systole fencing",
]).runs(() => import("./handlers.ts"), "showFencing");
