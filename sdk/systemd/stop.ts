// Stops a systemd unit with its parts (family.ts), and the sockets, timers and paths that would start them again. The
// stop polls until it has read that all have stopped, and kills what is left shortly before its deadline.
//
// Two limits apply. After half of the timeout, the main unit no longer waits for other units to stop first. After 80%,
// the stop is late, and kills, unless the caller has set `neverKills`, as the resource class `systemd` does.

import { AgentError } from "../errors.ts";
import type { SystemdAccess, UnitCall } from "./access.ts";
import { isResource } from "./drop-ins.ts";
import { type Family, hasEnded, hasJob, membersOf, readTriggered, triggersOf } from "./family.ts";
import type { Manager } from "./manager.ts";
import { unitStopArguments } from "./ordering.ts";
import { hasProcesses, mainLives, sparesProcesses } from "./processes.ts";
import { idOf, type ShownUnit, unitProperty } from "./properties.ts";

/** Share of the stop's timeout after which the units are killed. */
const GRACEFUL_SHARE = 0.8;
/** Share after which the stop no longer waits for other units to stop first. */
const PATIENT_SHARE = 0.5;

export interface UnitDeps {
  readonly access: SystemdAccess;
  readonly call: UnitCall;
  readonly manager: Manager;
}

/** Whether a unit that has ended leaves processes that count as the service. */
export function hasSurvivors({ access, call }: UnitDeps, unit: ShownUnit): Promise<boolean> {
  return call.neverKills && sparesProcesses(unit) ? mainLives(access, unit) : hasProcesses(access, unit);
}

export function survivorText(unit: ShownUnit): string {
  return `${idOf(unit)} has stopped, but processes of it are left. See: systemctl status ${idOf(unit)}`;
}

/**
 * Whether the unit still needs a stop request: it has not ended, and is not deactivating. A deactivating unit may have
 * a job to start again, which a later poll then sees.
 */
function needsRequest(unit: ShownUnit): boolean {
  return !hasEnded(unit) && unitProperty(unit, "ActiveState") !== "deactivating";
}

export class UnitStop {
  readonly #deps: UnitDeps;
  readonly #family: Family;
  /** When only this much time is left, the stop is late, and kills the units. Negative in a call without a deadline. */
  readonly #lateAtMs: number;
  /**
   * When only this much time is left, the main unit stops without waiting for other units. Negative once that has
   * happened, and in a call without a deadline.
   */
  #skipQueueAtMs: number;
  /** For each member that another resource can trigger: the invocation id of the run that has to end. */
  readonly #triggeredRuns = new Map<string, string>();
  /** The units whose leftover processes have been dealt with. */
  readonly #signalled = new Set<string>();
  /** The units that a socket, timer or path of the family starts. */
  #triggeredIds: readonly string[] = [];
  #isKilling = false;

  constructor(deps: UnitDeps, family: Family) {
    const remainingMs = deps.call.remainingMs();
    this.#deps = deps;
    this.#family = family;
    this.#skipQueueAtMs = Number.isFinite(remainingMs) ? remainingMs * (1 - PATIENT_SHARE) : -1;
    this.#lateAtMs = Number.isFinite(remainingMs) ? remainingMs * (1 - GRACEFUL_SHARE) : -1;
  }

  /** Resolves with whether another resource may trigger the unit again at once. */
  async run(): Promise<boolean> {
    const { manager } = this.#deps;
    const targets = await this.#findTargets();

    for (;;) {
      const units = await this.#read(targets);
      const busy = units.filter((unit) => !hasEnded(unit));
      const left = busy.length > 0 ? busy : await this.#withSurvivors(units);
      if (left.length === 0 || this.#leavesTriggered(left)) {
        await this.#resetFailures(units);
        return this.#triggeredRuns.size > 0;
      }

      // Repeat the request at each poll, because an administrator's start replaces the stop job.
      await this.#requestStop(busy.filter(needsRequest));
      await this.#skipQueueIfLate(busy);
      await this.#killIfLate(left);
      await manager.pause();
    }
  }

  /**
   * Lists the units to stop, in order: the family's triggers, the family, and the units that the family triggers. Other
   * resources, and units that cannot be stopped, are left out.
   */
  async #findTargets(): Promise<string[]> {
    const { manager } = this.#deps;
    const members = membersOf(this.#family);
    const ids = members.map(idOf);
    const triggers = await manager.read(triggersOf(members).filter((name) => !ids.includes(name)));
    const triggered = await readTriggered(manager.read, this.#family);
    this.#triggeredIds = triggered.map(idOf);

    const resources = triggers.filter((unit) => isResource(unit) && !hasEnded(unit)).map(idOf);
    for (const unit of members.filter((member) => triggersOf([member]).some((name) => resources.includes(name))))
      this.#triggeredRuns.set(idOf(unit), unitProperty(unit, "InvocationID"));

    const isFree = (unit: ShownUnit) => !isResource(unit) && unitProperty(unit, "CanStop") !== "no";
    return [...new Set([...triggers.filter(isFree).map(idOf), ...ids, ...triggered.filter(isFree).map(idOf)])];
  }

  /**
   * Whether a late stop that may not kill can succeed anyway, because only triggered units are left, such as a timer's
   * job. systemd goes on stopping them, and their slowness must not get the node fenced.
   */
  #leavesTriggered(left: readonly ShownUnit[]): boolean {
    const { access, call } = this.#deps;
    const names = left.map(idOf);
    const isLate = call.neverKills === true && call.remainingMs() <= this.#lateAtMs;
    if (!isLate || !names.every((name) => this.#triggeredIds.includes(name))) return false;

    access.warn(`${names.join(", ")} is still stopping, and is left to systemd. Raise the timeout of the stop.`);
    return true;
  }

  /** Reads the units, and omits those that another resource has triggered again since the stop began. */
  async #read(targets: readonly string[]): Promise<ShownUnit[]> {
    const isRetriggered = (unit: ShownUnit) => {
      const run = this.#triggeredRuns.get(idOf(unit));
      return run !== undefined && !hasEnded(unit) && unitProperty(unit, "InvocationID") !== run;
    };
    return (await this.#deps.manager.read(targets)).filter((unit) => !isRetriggered(unit));
  }

  async #requestStop(units: readonly ShownUnit[]): Promise<void> {
    if (units.length === 0) return;
    const { access, manager } = this.#deps;
    const names = units.map(idOf);

    // During a shutdown, a unit's queued stop job may be waiting for the node. Collect the options that avoid this
    // deadlock.
    const output = async (args: readonly string[]) => (await access.systemctl(args)).stdout;
    const options = new Set<string>();
    // The options stand between `stop` and the unit's name.
    for (const name of units.filter(hasJob).map(idOf))
      for (const option of (await unitStopArguments(output, name)).slice(1, -1)) options.add(option);

    const isTaken = async () => (await this.#read(names)).every((unit) => hasJob(unit) || !needsRequest(unit));
    const refusal = await manager.request(["stop", "--no-block", ...options, "--", ...names], isTaken);
    if (refusal !== undefined) throw new AgentError("generic", refusal);
  }

  /**
   * Stops the main unit out of turn if it is still queued after half of the timeout. systemd stops dependent units
   * first, and if they are slow, the service would get no time for a clean stop.
   */
  async #skipQueueIfLate(busy: readonly ShownUnit[]): Promise<void> {
    const { access, call } = this.#deps;
    const name = idOf(this.#family.main);
    const isWaiting = busy.some((unit) => idOf(unit) === name && hasJob(unit) && needsRequest(unit));
    if (!isWaiting || call.remainingMs() > this.#skipQueueAtMs) return;

    const { code } = await access.systemctl(["stop", "--no-block", "--job-mode=ignore-dependencies", "--", name]);
    if (code !== 0) return;

    this.#skipQueueAtMs = -1;
    access.warn(`${name} has waited for other units to stop, and now stops before them. See: systemctl list-jobs`);
  }

  /**
   * Returns the ended units that still have processes of the service. The stop waits for those, because they may be
   * saving data.
   */
  async #withSurvivors(units: readonly ShownUnit[]): Promise<ShownUnit[]> {
    const { access, call } = this.#deps;
    const left: ShownUnit[] = [];

    for (const unit of units) {
      if (!(await hasProcesses(access, unit))) continue;
      if (await hasSurvivors(this.#deps, unit)) left.push(unit);
      if (this.#signalled.has(idOf(unit))) continue;

      this.#signalled.add(idOf(unit));
      if (call.neverKills) access.warn(survivorText(unit));
      // Send SIGTERM only if KillMode has spared them. Otherwise systemd has signalled them already, and some programs
      // give up their clean stop at a second signal.
      else if (sparesProcesses(unit)) await access.systemctl(["kill", "--signal=SIGTERM", "--", idOf(unit)]);
    }
    return left;
  }

  /** Kills the units once the stop is late, because a failed stop would get the node fenced. */
  async #killIfLate(units: readonly ShownUnit[]): Promise<void> {
    const { access, call } = this.#deps;
    if (call.neverKills || call.remainingMs() > this.#lateAtMs) return;

    const names = units.map(idOf);
    if (!this.#isKilling) access.warn(`${names.join(", ")} does not stop in time, so its processes are killed.`);
    this.#isKilling = true;
    await access.systemctl(["kill", "--signal=SIGKILL", "--", ...names]);
  }

  /** Resets failed units, which would otherwise stay failed although nothing of them runs. */
  async #resetFailures(units: readonly ShownUnit[]): Promise<void> {
    const { manager } = this.#deps;
    const isFailed = (unit: ShownUnit) => unitProperty(unit, "ActiveState") === "failed";
    const names = units.filter(isFailed).map(idOf);
    if (names.length > 0)
      await manager.request(["reset-failed", "--", ...names], async () => !(await manager.read(names)).some(isFailed));
  }
}
