// `systole explain`: explains the placement of resources, and what would change it.

import { readVerb } from "../options.ts";

export const explainCommand = readVerb("explain", "explain the placement of resources", [
  "systole explain cib.xml --resource db",
  "systole explain --live --resource db --node n1",
])
  .argument("[cib]", "a CIB in XML, or an archive from systole report; - reads standard input")
  .option("--live", "explain the CIB of the running cluster")
  .option("--resource <id>", "only this resource and its members")
  .option("--node <name>", "of the nodes that were not chosen, only this one")
  .option("-t, --set-datetime <date>", "use this date and time (ISO 8601)")
  .runs(() => import("./explain.ts"), "explain");
