// Starts or reloads a unit: queues a job, and reads the state of the unit and its parts until their jobs have ended.
// The parts are the units that start and stop with it. Together they are the members of its family (family.ts).

import { AgentError } from "../errors.ts";
import { type Family, hasJob, isExpected, membersOf, phaseOf } from "./family.ts";
import { describeFailure, lastOutput } from "./processes.ts";
import { idOf, type ShownUnit, stopRefusal, unitProperty } from "./properties.ts";
import type { UnitDeps } from "./stop.ts";

/** Throws unless systemd could load the unit, and would stop it again. */
export function requireManageable(name: string, unit: ShownUnit): void {
  const load = unitProperty(unit, "LoadState");
  if (load === "not-found") throw new AgentError("not-installed", `This node has no unit ${name}.`);
  if (load === "masked")
    throw new AgentError("not-installed", `${name} is masked on this node. Run: systemctl unmask ${name}`);

  const refusal = load === "loaded" ? stopRefusal(name, unit) : undefined;
  if (refusal !== undefined) throw new AgentError("not-installed", refusal);
}

/**
 * Queues a job for the main unit, and waits until no member is changing. Resolves with the members' states, main unit
 * first.
 */
async function runJob({ manager }: UnitDeps, verb: "start" | "reload", family: Family): Promise<ShownUnit[]> {
  const names = membersOf(family).map(idOf);
  const [name = ""] = names;

  // After a failed systemctl, check whether the job arrived before repeating it: a second start would run a unit again
  // that has already failed.
  const isTaken = async () => {
    const unit = await manager.readUnit(name);
    const isNewRun = unitProperty(unit, "InvocationID") !== unitProperty(family.main, "InvocationID");
    return hasJob(unit) || (verb === "start" && isNewRun);
  };
  const refusal = await manager.request([verb, "--no-block", "--", name], isTaken);
  if (refusal !== undefined) throw new AgentError("generic", refusal);

  for (;;) {
    const units = await manager.read(names);
    if (!units.some((unit) => hasJob(unit) || phaseOf(unit) === "changing")) return units;
    await manager.pause();
  }
}

/** Rejects unless the main unit, and each part that has to be active after a start, is up. */
export async function startFamily(deps: UnitDeps, family: Family): Promise<void> {
  const units = await runJob(deps, "start", family);
  const missing = units.filter((unit, index) => phaseOf(unit) !== "up" && (index === 0 || isExpected(unit, true)));

  // Report a failed unit first: the failure of a part explains why the unit that requires it is down.
  const failed = missing.find((unit) => phaseOf(unit) === "failed");
  if (failed !== undefined) throw new AgentError("generic", await describeFailure(deps.access, idOf(failed), failed));

  const [name] = missing.map(idOf);
  const isTransient =
    unitProperty(family.main, "Type") === "oneshot" && unitProperty(family.main, "RemainAfterExit") === "no";
  if (name !== undefined && isTransient)
    throw new AgentError(
      "generic",
      `${name} is not running, because it is a one-shot unit. Set RemainAfterExit=yes in it.`,
    );
  if (name !== undefined)
    throw new AgentError(
      "generic",
      `${name} is not running: it has exited or was stopped, a dependency has failed, or a condition in its file is not met. See: journalctl -u ${name}`,
    );
}

export async function reloadFamily(deps: UnitDeps, family: Family): Promise<void> {
  if (unitProperty(family.main, "CanReload") === "no")
    throw new AgentError("unimplemented", `${idOf(family.main)} has no reload: its unit file sets no ExecReload.`);

  const units = await runJob(deps, "reload", family);
  const hasFailed = (unit: ShownUnit) => !["", "success"].includes(unitProperty(unit, "ReloadResult"));

  const failed = units.find((unit, index) => hasFailed(unit) || (index === 0 && phaseOf(unit) !== "up"));
  if (failed === undefined) return;

  const [name, output] = [idOf(failed), await lastOutput(deps.access, failed)];
  throw new AgentError("generic", `The reload of ${name} has failed${output}. See: journalctl -u ${name}`);
}
