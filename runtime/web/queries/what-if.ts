// The query of the view "What if".

import { closed } from "../../model/values/schema.ts";
import { defineQuery } from "./query.ts";

/** Runs the scheduler for each node and reads real fence devices, so a view must not repeat it on each change. */
export const whatIf = defineQuery(closed({}), (cluster) => cluster.diagnostics.whatIf());
