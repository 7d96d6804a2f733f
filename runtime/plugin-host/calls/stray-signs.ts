// Tells, without starting a process, whether a search for a stray copy is worth one. A sign decides only when the agent
// is asked, never what it answers.

import { lstatSync } from "node:fs";
import { join } from "node:path";
import { BUNDLED_TRAITS } from "../../model/plugins/bundled-traits.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import { mountTable } from "../../os/files/mounts.ts";
import { isNative } from "../../services/executor/ocf.ts";
import { agentName } from "../../services/start-records/records.ts";
import { unitOf } from "../classes/service-common.ts";
import type { StrayCall } from "../types.ts";

/** Has a link for each service that runs. */
const INVOCATIONS = "/run/systemd/units";
const UNIT_DIRECTORIES = ["/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system"];

const entryAt = (path: string) => tryOrUndefined(() => lstatSync(path, { throwIfNoEntry: false }));

function signOfUnit(unit: string): boolean | undefined {
  if (entryAt(join(INVOCATIONS, `invocation:${unit}`)) !== undefined) return true;
  if (!unit.endsWith(".service") || entryAt(INVOCATIONS) === undefined) return undefined;

  // The link has the unit's main name.
  const isAlias = UNIT_DIRECTORIES.some((directory) => entryAt(join(directory, unit))?.isSymbolicLink());
  return isAlias ? undefined : false;
}

/** For a plugin or a unit. Undefined if there is no sign either way. */
export function signOfService({ resource, parameters }: StrayCall): boolean | undefined {
  const { unitParameter = "", mountParameter = "", diskParameter = "" } = BUNDLED_TRAITS[agentName(resource)] ?? {};
  const unit = isNative(resource) ? parameters[unitParameter] : resource.type;
  if (unit !== undefined) return signOfUnit(unitOf(unit));

  const [directory, device] = [parameters[mountParameter], parameters[diskParameter]];
  if (directory === undefined) return undefined;
  const isMounted = mountTable().some(
    ({ point, source }) => point === directory || (source === device && /^\//.test(source)),
  );
  return isMounted || undefined;
}
