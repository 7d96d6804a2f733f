// The reference cases of Pacemaker's scheduler. They are not part of this repository, and `npm test` does not read
// them.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { skipIfQuick } from "./runs.ts";

export const REFERENCE_CASES = join(import.meta.dirname, "../../shared/data/scheduler");

/** The `skip` option of a test that reads them. */
export const skipReferenceCases =
  skipIfQuick || (!existsSync(REFERENCE_CASES) && "missing: the reference cases, ../shared/data/scheduler");
