// Asks systemd about the unit of a resource that is being created: its timeouts, its dependencies, and what could start
// it outside the cluster's control. That covers the unit's family: the unit, and those that start and stop with it.

import { membersOf, readTriggered } from "../../../sdk/systemd/family.ts";
import type { Systemctl } from "../../../sdk/systemd/ordering.ts";
import { type ShownUnit, unitProperty } from "../../../sdk/systemd/properties.ts";
import { given } from "../../kernel/objects.ts";
import { withDeadline } from "../../os/deadline.ts";
import { runTool } from "../../os/programs/run.ts";
import { unreloadableFiles } from "../../plugin-host/describing.ts";
import type { UnitInspection } from "../../protocol/peer/health-check.ts";
import type { RpcParams } from "../../protocol/peer/rpc.ts";
import { familyFindings, familyOf, relationsOf, UNIT_NAME, unitReader } from "./unit-starters.ts";

/** Below the timeout of the request. */
const TIMEOUT_MS = 4_000;
const NOTHING: UnitInspection = { findings: [], pulledIn: [], pulledBy: [] };
const DAY_MS = 86_400_000;
/** The units in which systemctl prints a time span: systemd.time(7). */
const UNITS_MS: Readonly<Record<string, number>> = {
  us: 0.001,
  ms: 1,
  s: 1_000,
  min: 60_000,
  h: 3_600_000,
  d: DAY_MS,
  w: 7 * DAY_MS,
  month: 30 * DAY_MS,
  y: 365 * DAY_MS,
};

/** Undefined for "infinity", and for a unit without that property. */
function parseTimeSpan(text: string): number | undefined {
  const terms = [...text.matchAll(/([\d.]+)([a-z]+)/g)].map(
    ([, count, unit = ""]) => Number(count) * (UNITS_MS[unit] ?? 0),
  );
  const totalMs = terms.reduce((sum, termMs) => sum + termMs, 0);
  return totalMs > 0 ? Math.ceil(totalMs) : undefined;
}

/** Empty if systemd does not know the unit. */
async function inspectUnit(systemctl: Systemctl, name: string, resource: string): Promise<UnitInspection> {
  const read = unitReader(systemctl);
  const family = UNIT_NAME.test(name) ? await familyOf(read, name) : undefined;
  if (family === undefined) return NOTHING;

  const started = membersOf(family);
  const stopped = [...started, ...(await readTriggered(read, family))];
  const longestMs = (units: readonly ShownUnit[], property: string) => {
    const finite = units.flatMap((unit) => parseTimeSpan(unitProperty(unit, property)) ?? []);
    return finite.length === 0 ? undefined : Math.max(...finite);
  };
  return {
    findings: await familyFindings(read, family, resource),
    ...(await relationsOf(read, family)),
    ...given({
      startTimeoutMs: longestMs(started, "TimeoutStartUSec"),
      stopTimeoutMs: longestMs(stopped, "TimeoutStopUSec"),
    }),
  };
}

/** Inspects the unit on this machine. The result is empty if systemctl fails, as on a machine without systemd. */
export async function inspectUnitHere({
  unit,
  resource,
  listsRestartFiles,
}: RpcParams<"unit">): Promise<UnitInspection> {
  if (listsRestartFiles) {
    const restartFiles = await withDeadline(TIMEOUT_MS, (signal) => unreloadableFiles(unit, signal)).catch(() => []);
    return { ...NOTHING, restartFiles };
  }

  const systemctl: Systemctl = async (args) =>
    (await runTool(["systemctl", ...args], { timeoutMs: TIMEOUT_MS })).stdout;
  return await inspectUnit(systemctl, unit, resource).catch(() => NOTHING);
}
