// Defines `systole quorum`.

import { readVerb } from "../../options.ts";

export const quorumCommand = readVerb("quorum", "show the votes and the quorum state", ["systole quorum"]).runs(
  () => import("./handlers.ts"),
  "showQuorum",
);
