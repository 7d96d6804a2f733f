// Reads the properties of units from `systemctl show`.
// Sources: systemctl(1), org.freedesktop.systemd1(5), and the behaviour of systemd 252.

import type { RunResult } from "../context.ts";
import type { PreflightResult } from "../preflight-result.ts";

/** The output of `systemctl show` for one unit. */
export type ShownUnit = RunResult;

/** Resolves with the units in the order of their names. */
export type ReadUnits = (names: readonly string[]) => Promise<ShownUnit[]>;

export const STATE_PROPERTIES = [
  "LoadState,ActiveState,SubState,UnitFileState,Result,MainPID,ExecMainCode,ExecMainStatus,InvocationID,Job",
  "Id,ExecMainPID,DropInPaths,KillMode,ControlGroup,Slice,TasksCurrent,Type,RemainAfterExit,CanStop",
  "ConditionResult,ConditionTimestampMonotonic,CanReload,ReloadResult,InactiveExitTimestampMonotonic",
  "Wants,Requires,BindsTo,Upholds,ConsistsOf,BoundBy,PropagatesStopTo,Triggers,TriggeredBy",
].join(",");

/** A property, such as `ActiveState`, in the output of `systemctl show`. Empty if it is missing. */
export function unitProperty({ stdout }: Pick<RunResult, "stdout">, name: string): string {
  return new RegExp(`^${name}=(.*)$`, "m").exec(stdout)?.[1] ?? "";
}

/** The items of properties that are lists. systemctl quotes them as a shell would. */
export function listProperty(shown: Pick<RunResult, "stdout">, ...names: readonly string[]): string[] {
  const words = names.flatMap((name) => unitProperty(shown, name).match(/"(\\.|[^"\\])*"|\S+/g) ?? []);
  return words.map((word) => word.replace(/"|\\(.)/g, "$1"));
}

export function idOf(shown: ShownUnit): string {
  return unitProperty(shown, "Id");
}

/** Splits the output for several units. Undefined unless it has the state of each. */
export function splitUnits(result: RunResult, count: number): ShownUnit[] | undefined {
  const units = result.stdout.split("\n\n").map((stdout) => ({ ...result, stdout }));
  const isComplete = units.length === count && units.every((unit) => unitProperty(unit, "ActiveState") !== "");
  return result.code === 0 && isComplete ? units : undefined;
}

/** Why systemd would refuse to stop the unit, which would get its node fenced. */
export function stopRefusal(unit: string, shown: ShownUnit): string | undefined {
  if (unitProperty(shown, "CanStop") !== "no") return undefined;
  return `systemd refuses to stop ${unit}. Set RefuseManualStop=no in its section [Unit]: systemctl edit ${unit}`;
}

/** For `preflight`: whether systemd could load the unit, and stop it. `shown` is the result of `SystemdUnit.show`. */
export function checkUnit(unit: string, shown: RunResult): PreflightResult {
  const load = unitProperty(shown, "LoadState");
  const notReady = stopRefusal(unit, shown);
  if (load === "loaded") return notReady === undefined ? "ready" : { notReady, cause: "local" };
  if (load === "") return { unknown: `systemctl cannot show ${unit}: ${shown.stderr.trim()}` };
  if (load === "not-found") return { notReady: `There is no unit ${unit}. Install it.`, cause: "local" };
  if (load === "masked") return { notReady: `${unit} is masked. Run: systemctl unmask ${unit}`, cause: "local" };
  return { notReady: `systemd cannot load ${unit} (${load}). See: systemctl status ${unit}`, cause: "local" };
}
