// Defines `systole compare`, which compares the files of services between their nodes.

import { previewVerb } from "../../options.ts";

export const compareCommand = previewVerb("compare", "compare the files of services between their nodes", [
  "systole compare",
  "systole compare web --accept /etc/nginx/conf.d/local.conf",
])
  .harmless()
  .argument("[resource]", "only this resource")
  .option("--accept <path...>", "let these files or directories differ; a missing file remains a fault")
  .option("--ignore <path...>", "leave these files or directories out, also if they are missing")
  .runs(() => import("./handlers.ts"), "runCompare");
