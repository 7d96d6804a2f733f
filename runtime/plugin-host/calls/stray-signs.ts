// Looks for a cheap sign that a service runs here, such as an active unit or a mount, without starting a process. The
// sign decides only whether the agent is asked for a stray copy, which is a service that runs here although the cluster
// has not started it (strays.ts). It never decides the result.

import { join } from "node:path";
import { unitOf } from "../../model/agent-names.ts";
import { BUNDLED_TRAITS } from "../../model/plugins/bundled-traits.ts";
import { mountTable } from "../../os/files/mounts.ts";
import { fileCall } from "../../os/files/resource-files.ts";
import { isNative } from "../../services/executor/ocf.ts";
import { agentName } from "../../services/start-records/records.ts";
import type { StrayCall } from "../types.ts";

/** systemd keeps a link in this directory for each service that runs. */
const INVOCATIONS = "/run/systemd/units";
const MAX_UNITS = 65_536;
const UNIT_DIRECTORIES = ["/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system"];

const isLink = (path: string) => fileCall("readlink", path).then(Boolean, () => false);

async function signOfUnit(unit: string): Promise<boolean | undefined> {
  const links = await fileCall("list", INVOCATIONS, MAX_UNITS).catch(() => undefined);
  // The parts of a service are usually named after its unit, such as postfix@-.service.
  const stem = `invocation:${unit.slice(0, unit.lastIndexOf("."))}`;
  if (links?.some(({ name }) => [".", "@", "-"].some((next) => name.startsWith(stem + next)))) return true;
  if (!unit.endsWith(".service") || links === undefined) return undefined;

  // The link has the unit's main name, so its absence proves nothing if this name is an alias.
  const aliases = await Promise.all(UNIT_DIRECTORIES.map((directory) => isLink(join(directory, unit))));
  return aliases.includes(true) ? undefined : false;
}

/** Whether there is a sign of the service of a plugin or a unit. Undefined if there is no sign either way. */
export async function signOfService({ resource, parameters }: StrayCall): Promise<boolean | undefined> {
  const { unitParameter = "", mountParameter = "", diskParameter = "" } = BUNDLED_TRAITS[agentName(resource)] ?? {};
  // A plugin names its unit in a parameter. For a system service, the type is the unit.
  const unit = isNative(resource) ? parameters[unitParameter] : resource.type;
  if (unit !== undefined) return await signOfUnit(unitOf(unit));

  const [directory, device] = [parameters[mountParameter], parameters[diskParameter]];
  if (directory === undefined) return undefined;
  const isMounted = mountTable().some(
    ({ point, source }) => point === directory || (source === device && /^\//.test(source)),
  );
  return isMounted || undefined;
}
