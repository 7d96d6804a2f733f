// Monitors, starts and stops one systemd unit through `systemctl`. Shared by the resource class `systemd` and by agents
// that run units. family.ts defines a unit's parts and triggers, and ordering.ts the drop-ins.

import type { Placement, RunResult } from "../context.ts";
import type { ResourceReport } from "../resource-agent.ts";
import type { SystemdAccess, UnitCall } from "./access.ts";
import { type DropIn, dropInOf, exists, hasLoaded, removeDropIns, writeDropIn } from "./drop-ins.ts";
import { type Family, hasEnded, hasJob, isExpected, membersOf, phaseOf, readFamily } from "./family.ts";
import { type JobMemory, reportJob } from "./job.ts";
import { Manager } from "./manager.ts";
import { awaitPackages, findInstallers } from "./packages.ts";
import { describeFailure, hasProcesses, startTicksOf } from "./processes.ts";
import { idOf, type ShownUnit, STATE_PROPERTIES, unitProperty } from "./properties.ts";
import { reloadFamily, requireManageable, startFamily } from "./start.ts";
import { hasSurvivors, survivorText, type UnitDeps, UnitStop } from "./stop.ts";

/** A unit that has failed. `hasEnded`: nothing of it runs. */
interface UnitFailure {
  readonly failed: string;
  readonly final?: boolean;
  readonly hasEnded?: boolean;
}

type Health = "running" | ResourceReport | UnitFailure;

/**
 * What one monitor of a unit leaves for the next. It may be lost: it only saves queries and writes, and bounds the
 * wait for a restart.
 */
interface Memory extends JobMemory {
  /** The ids (names with aliases resolved) of the unit and of the parts that have to be active. */
  ids?: readonly string[];
  /**
   * The unit's main process. While it lives, the unit is active, so a monitor only reads /proc, which costs a thirtieth
   * of a query to systemd.
   */
  main?: { readonly pid: string; readonly startTicks: string; readonly dropIn: DropIn | undefined } | undefined;
  /** The invocation ids of the run for which no drop-in could be written. */
  refusedRun?: string;
  /** The invocation ids of the last healthy run. */
  healthyRun?: string;
  /** When a monitor first saw the current restart. */
  restartSinceMs?: number | undefined;
}

/** A monitor waits at most this long for a restart, and then reports it. */
const RESTART_POLL_MS = 3_000;
/** How long a restart may take if the node does not report the resource's timeouts: twice the usual timeout. */
const RESTART_TIMEOUT_MS = 200_000;

/** By unit name. */
const memories = new Map<string, Memory>();
/** For each forking unit, by id: the invocation id of the last run in which its daemon was seen. */
const daemonRuns = new Map<string, string>();
/**
 * The running `daemon-reload`, which all monitors share that have just written drop-ins. A reload for each unit could
 * make their probes time out.
 */
let sharedReload: Promise<RunResult> | undefined;

/** The names to watch: the unit's and those of its parts, once a monitor has read them. */
export function watchedUnits(name: string): readonly string[] {
  return memories.get(name)?.ids ?? [name];
}

/** Identifies the current run of these units, by their invocation ids. */
function runOf(units: readonly ShownUnit[]): string {
  return units.map((unit) => unitProperty(unit, "InvocationID")).join();
}

function runsDaemon(unit: ShownUnit): boolean {
  return unitProperty(unit, "Type") === "forking" && unitProperty(unit, "SubState") === "running";
}

/**
 * Whether the daemon of a forking unit has ended during this run. With `RemainAfterExit=yes`, as for most init scripts,
 * the unit stays active then.
 */
function hasLostDaemon(unit: ShownUnit): boolean {
  return unitProperty(unit, "SubState") === "exited" && !hasJob(unit) && daemonRuns.get(idOf(unit)) === runOf([unit]);
}

/** The unit, and the parts that have to be active. */
function expectedOf({ main, parts }: Family): ShownUnit[] {
  return [main, ...parts.filter((part) => isExpected(part, false))];
}

/**
 * A systemd unit that the cluster runs, with the parts that start and stop with it. Drop-ins keep systemd from
 * restarting them, and from stopping them before the node at shutdown. The agent `systemd-unit` shows the permissions.
 */
export class SystemdUnit {
  readonly #name: string;
  readonly #access: SystemdAccess;
  readonly #runtimeDirectory: string;

  constructor(name: string, access: SystemdAccess, runtimeDirectory = "/run/systemd/system") {
    this.#name = name;
    this.#access = access;
    this.#runtimeDirectory = runtimeDirectory;
  }

  /** The names to watch: the unit's and those of its parts, once a monitor has read them. */
  get ids(): readonly string[] {
    return watchedUnits(this.#name);
  }

  /** The name of the unit itself, once a monitor has resolved an alias. */
  get id(): string {
    return this.ids[0] || this.#name;
  }

  /**
   * The result of a monitor. `check` tests the health of an active unit. A unit that systemd restarts counts as
   * running, within the resource's timeouts. An active unit gets its drop-ins, unless the resource is unmanaged. A timer
   * is degraded from a failure of its job until the next success.
   */
  async state(call: UnitCall, check?: () => Promise<Health>): Promise<Health | "stopped"> {
    const deps = this.#depsFor(call);
    const memory = this.#memory();

    // While the known main process lives and the check passes, systemd need not be asked.
    let health = (await this.#mainLives()) ? ((await check?.()) ?? "running") : undefined;
    if (health !== undefined && !isFailure(health)) return health;

    const family = await this.#settledFamily(deps);
    const outage = await this.#outageOf(deps, family);
    if (outage !== undefined) return outage;

    const expected = expectedOf(family);
    memory.main = undefined;
    memory.ids = expected.map(idOf);
    if (expected.some((unit) => phaseOf(unit) === "changing")) return this.#restarting(call, "It is not active yet.");

    const isAdopted = await this.#adopt(family, this.#dropInsOf(family), call.placement);
    health ??= (await check?.()) ?? "running";
    if (isFailure(health)) {
      // A restart may have begun during the check.
      const now = await deps.manager.read(memory.ids);
      const isRestart = now.some(hasJob) || (memory.healthyRun ?? runOf(now)) !== runOf(now);
      return isRestart ? this.#restarting(call, health.failed) : health;
    }

    memory.healthyRun = runOf(expected);
    memory.restartSinceMs = undefined;
    if (isAdopted && family.parts.length === 0) await this.#rememberMain(family.main, this.#dropInsOf(family)[0]);
    return health === "running" ? ((await reportJob(deps, family.main, memory)) ?? health) : health;
  }

  /**
   * For `strayCheck`: names an active unit among this unit and its parts. If the unit runs nothing itself, as a target
   * does, only its parts count.
   */
  async describeActive(call: UnitCall): Promise<string | undefined> {
    const family = await this.#family(this.#depsFor(call));
    const units = (await this.#isWrapper(family)) ? family.parts : membersOf(family);
    const active = units.findLast((unit) => phaseOf(unit) === "up");
    return active && `${idOf(active)} is active.`;
  }

  /** Resolves when the unit and its parts are active. It first waits while their package is being installed. */
  async start(call: UnitCall): Promise<void> {
    const deps = this.#depsFor(call);
    this.#forget();
    // Side by side, so that the look at the package managers adds no time to a failover.
    const [family, installers] = await Promise.all([this.#prepare(deps), findInstallers(this.#access)]);

    // The new version of the package may have other parts.
    const hasWaited = await awaitPackages(deps, family, installers);
    await startFamily(deps, hasWaited ? await this.#prepare(deps) : family);
  }

  /**
   * Resolves when nothing of the unit and its parts is left. It first stops the sockets, timers and paths that would
   * start them again, unless they are other resources. At 80% of the timeout, it kills what remains. `isTriggered`: one
   * of those other resources is active, so the unit may run again at once.
   */
  async stop(call: UnitCall): Promise<{ readonly isTriggered: boolean }> {
    const deps = this.#depsFor(call);
    const stop = new UnitStop(deps, await this.#family(deps));

    // With the drop-in, a stopping node and the unit would wait for each other.
    await this.handBack(call);
    return { isTriggered: await stop.run() };
  }

  /** Resolves when the unit has reloaded its configuration. Rejects with `unimplemented` if it has no reload. */
  async reload(call: UnitCall): Promise<void> {
    const deps = this.#depsFor(call);
    // A reload may fail or replace the main process.
    this.#memory().main = undefined;
    await reloadFamily(deps, await this.#family(deps));
  }

  /** Removes the drop-ins, which leaves the unit to systemd. */
  async handBack(call: UnitCall): Promise<void> {
    const deps = this.#depsFor(call);
    this.#forget();
    const dropIns = [
      dropInOf(this.#runtimeDirectory, this.#name, "older"),
      ...this.#dropInsOf(await this.#family(deps)),
    ];
    if (await removeDropIns(this.#access, dropIns)) await this.#reloadUnitFiles(deps);
  }

  /**
   * Runs `systemctl show`. Retries while systemd is busy: systemctl gives up after 25 s, whatever the operation's
   * timeout is.
   */
  async show(): Promise<RunResult> {
    const result = await this.#access.systemctl(["show", `--property=${STATE_PROPERTIES}`, this.#name]);
    return /Failed to get properties: Connection timed out/.test(result.stderr) ? await this.show() : result;
  }

  #memory(): Memory {
    const memory = memories.get(this.#name) ?? {};
    memories.set(this.#name, memory);
    return memory;
  }

  #forget(): void {
    memories.delete(this.#name);
  }

  #depsFor(call: UnitCall): UnitDeps {
    return { access: this.#access, call, manager: new Manager(this.#access, call) };
  }

  async #family({ manager }: UnitDeps): Promise<Family> {
    return await readFamily(manager.read, await manager.readUnit(this.#name));
  }

  /** Whether the unit runs nothing itself, and has parts that do. It stays active when they end. */
  async #isWrapper({ main, parts }: Family): Promise<boolean> {
    if (!parts.some((part) => isExpected(part, false))) return false;
    if (idOf(main).endsWith(".target")) return true;
    return unitProperty(main, "SubState") === "exited" && !(await hasProcesses(this.#access, main));
  }

  /** Reads the family, and waits briefly while a member is changing. Most restarts end within that wait. */
  async #settledFamily(deps: UnitDeps): Promise<Family> {
    const limitMs = Math.min(RESTART_POLL_MS, deps.call.remainingMs() / 4);
    for (;;) {
      const family = await this.#family(deps);
      const isChanging = expectedOf(family).some((unit) => phaseOf(unit) === "changing");
      if (!isChanging || deps.manager.waitedMs >= limitMs) return family;
      await deps.manager.pause();
    }
  }

  /**
   * The monitor's result if the unit or an expected part is down or has failed. Undefined if all run, or are being
   * restarted.
   * - A member has failed, or a part is down while the main unit is not: failed.
   * - The main unit is down, and nothing of the family is left: stopped.
   * - The main unit is down, but a part or a process is left: failed, because "stopped" would allow a start elsewhere.
   */
  async #outageOf(deps: UnitDeps, family: Family): Promise<UnitFailure | "stopped" | undefined> {
    const expected = expectedOf(family);
    for (const unit of expected.filter(runsDaemon)) daemonRuns.set(idOf(unit), runOf([unit]));

    const failed = expected.find((unit) => phaseOf(unit) === "failed" || hasLostDaemon(unit));
    const down = expected.find((unit) => phaseOf(unit) === "down");
    if ((failed ?? down) === undefined) return undefined;

    this.#forget();
    const left: ShownUnit[] = [];
    for (const unit of membersOf(family)) if (!hasEnded(unit) || (await hasSurvivors(deps, unit))) left.push(unit);

    // A main unit that is merely down is no failure. A failure is final, because systemd keeps it until the next start.
    const [first] = left;
    const lost = down === family.main ? failed : (failed ?? down);
    if (lost !== undefined)
      return { failed: await describeFailure(this.#access, idOf(lost), lost), final: true, hasEnded: !first };
    if (first === undefined) return "stopped";
    if (hasEnded(first)) return { failed: survivorText(first) };
    return { failed: `${this.#name} is inactive, but its part ${idOf(first)} runs.` };
  }

  /**
   * The result for a unit that systemd is restarting: running but unavailable, and failed once the restart has taken
   * too long.
   */
  #restarting({ placement }: UnitCall, problem: string): Health {
    const memory = this.#memory();
    memory.restartSinceMs ??= performance.now();
    const timeoutMs = placement?.restartTimeoutMs ?? RESTART_TIMEOUT_MS;
    if (performance.now() - memory.restartSinceMs > timeoutMs)
      return { failed: `The restart of ${this.#name} has not ended within ${timeoutMs / 1_000} s. ${problem}` };

    return { state: "running", detail: "restarting", unavailable: `systemd is stopping or starting ${this.#name}.` };
  }

  #dropInsOf({ main, parts }: Family): DropIn[] {
    const loaded = parts.filter((part) => unitProperty(part, "LoadState") === "loaded");
    return [
      dropInOf(this.#runtimeDirectory, idOf(main) || this.#name, "resource"),
      ...loaded.map((part) => dropInOf(this.#runtimeDirectory, idOf(part), "part")),
    ];
  }

  /** Reads the family, and gives it the drop-ins. */
  async #prepare(deps: UnitDeps): Promise<Family> {
    const family = await this.#family(deps);
    requireManageable(this.#name, family.main);

    const results: string[] = [];
    for (const dropIn of this.#dropInsOf(family)) results.push(await writeDropIn(this.#access, dropIn));
    if (results.includes("written")) await this.#reloadUnitFiles(deps);
    return family;
  }

  async #reloadUnitFiles({ manager }: UnitDeps): Promise<void> {
    const refusal = await manager.reloadUnitFiles(this.#name);
    if (refusal !== undefined) this.#access.warn(`systemd has not read the drop-ins of ${this.#name}: ${refusal}`);
  }

  /**
   * Whether the remembered main process still lives, and the unit still has its drop-in. Another process may have
   * removed the drop-in when the cluster released the resource.
   */
  async #mainLives(): Promise<boolean> {
    const { main } = this.#memory();
    if (main === undefined) return false;

    const isReleased = main.dropIn !== undefined && !(await exists(this.#access, main.dropIn));
    return !isReleased && (await startTicksOf(this.#access, main.pid)) === main.startTicks;
  }

  async #rememberMain(unit: ShownUnit, wanted: DropIn | undefined): Promise<void> {
    const pid = unitProperty(unit, "MainPID");
    const startTicks = await startTicksOf(this.#access, pid);
    const dropIn = wanted !== undefined && (await exists(this.#access, wanted)) ? wanted : undefined;
    this.#memory().main = startTicks === undefined ? undefined : { pid, startTicks, dropIn };
  }

  /**
   * Gives active units the drop-ins that they lack. False if a later monitor has to do that: the resource is unmanaged,
   * or an error occurred. If the node may not write drop-ins, it tries only once for each run of the units.
   */
  async #adopt(family: Family, dropIns: readonly DropIn[], placement: Placement | undefined): Promise<boolean> {
    if (placement?.isUnmanaged) return false;

    const memory = this.#memory();
    const members = membersOf(family);
    if (memory.refusedRun === runOf(members)) return true;

    try {
      const results: string[] = [];
      for (const dropIn of dropIns) {
        const isLoaded = members.some((unit) => hasLoaded(unit, dropIn)) && (await exists(this.#access, dropIn));
        if (!isLoaded) results.push(await writeDropIn(this.#access, dropIn));
      }

      if (results.includes("refused")) memory.refusedRun = runOf(members);
      else if (results.length > 0) await this.#shareReload();
      return true;
    } catch (error) {
      this.#access.warn(`${this.#name} lacks its drop-in, so the next monitor tries again: ${error}`);
      return false;
    }
  }

  async #shareReload(): Promise<void> {
    // Wait for a reload that has already begun, because it may have missed the new file.
    await sharedReload;
    sharedReload ??= this.#access.systemctl(["daemon-reload"]).finally(() => {
      sharedReload = undefined;
    });
    const { code, stderr } = await sharedReload;
    if (code !== 0) throw new Error(stderr.trim());
  }
}

function isFailure(health: Health): health is UnitFailure {
  return typeof health === "object" && "failed" in health;
}
