// Runs rounds of overlapping faults, or of an administrator's steps. After each, the database must recover and have the
// acknowledged writes.

import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "../../../runtime/sim/random.ts";
import { eventually } from "../../eventually.ts";
import type { Client } from "../../lab/client.ts";
import type { CommandResult } from "../../lab/cluster.ts";
import { Administrator, type Site, type Step } from "./administrator.ts";
import { adviceIn } from "./advice.ts";
import { FAULTS, type FaultKind } from "./faults.ts";
import type { Host } from "./host.ts";
import { KeptCopies } from "./kept-copies.ts";
import type { Installation } from "./kinds.ts";
import { forbiddenLosses } from "./losses.ts";
import type { Observer } from "./observer.ts";
import type { Rig } from "./rig.ts";
import { Round } from "./round.ts";

/** The cluster has this long to heal by itself before the operator does what `status` advises. */
const UNAIDED_MS = 45_000;
/** Then an administrator copies a replica again as the manual describes, although `status` does not advise it. */
const UNADVISED_MS = 120_000;
const WHOLE_WITHIN_MS = 240_000;
const OPERATOR_EVERY_MS = 10_000;
/** What they may restart can be checked only in a round without another event. */
const MOSTLY_ALONE: readonly FaultKind[] = ["busy", "restart", "rolling-restart"];

export class Campaign {
  readonly faults = new Map<FaultKind, number>();
  readonly lost = new Set<number>();
  /** The writes that the primary lacks, and that were found in a kept copy. */
  readonly salvaged = new Set<number>();
  readonly keptCopies: KeptCopies;
  /** Rounds in which replication recovered only after the operator intervened. */
  aided = 0;
  /** How often the administrator ran `reinit` without advice. */
  unadvised = 0;
  readonly #rig: Rig;
  readonly #writer: Client;
  readonly #observer: Observer;
  readonly #installation: Installation;
  readonly #crashesMs: number[] = [];
  #round: Round | undefined;
  /** Those of the current round, if it is an administrator's. */
  #administrator: Administrator | undefined;
  #step: Step | undefined;
  /** Whether the operator's previous look at the status has found the advice to accept a loss. */
  #wasLossAdvised = false;

  constructor(rig: Rig, installation: Installation, writer: Client, observer: Observer) {
    this.#rig = rig;
    this.#installation = installation;
    this.#writer = writer;
    this.#observer = observer;
    this.keptCopies = new KeptCopies(rig, installation.kind.tools);
    rig.onCrash = (machine) => {
      this.#round?.crashed.add(machine);
      // Only an automatic failover may lose writes.
      if (this.#administrator?.isInCharge) return;
      if ((observer.primary() ?? machine) === machine) this.#crashesMs.push(performance.now());
    };
  }

  /** Strikes, waits for the recovery, and checks the result. Returns false if the database has not recovered. */
  async play(random: Random, kinds: readonly FaultKind[]): Promise<boolean> {
    const round = new Round(this.#rig, this.#observer, this.#installation.settings);
    this.#round = round;
    await round.begin();

    await this.#strike(round, random, kinds);
    if (!(await this.recover())) return false;

    await this.audit();
    await round.check();
    return true;
  }

  /** Like `play`, with a step of the administrator in place of the faults. */
  async administer(site: Site, random: Random, step: Step): Promise<boolean> {
    const { journal } = this.#rig;
    const round = new Round(this.#rig, this.#observer, this.#installation.settings);
    const administrator = new Administrator(site, random, await eventually(() => site.observer.primary(), "a primary"));
    this.#round = round;
    this.#administrator = administrator;
    this.#step = step;

    await administrator.perform(step);
    if (!(await this.recover())) return false;
    this.#observer.allowsTwoPrimaries = false;

    await this.audit();
    if (step.healsUnaided && round.isAided && !round.mayLoseAllCopies())
      journal.finding("replication has returned only after a command");

    const expected = round.crashed.size === 0 ? administrator.expectedPrimary : undefined;
    if (expected !== undefined && (this.#observer.primary() !== expected || round.hasAcceptedLoss))
      journal.finding(`the cluster has not continued with the primary on ${expected.node.name} by itself`);
    return true;
  }

  /** One to three faults, close together or a lag limit apart. Resolves when all have healed. */
  async #strike(round: Round, random: Random, kinds: readonly FaultKind[]): Promise<void> {
    const running: Promise<void>[] = [];
    const count = random.pick([1, 2, 2, 3, 3]);
    for (let index = 0; index < count; index += 1) {
      if (index > 0) await sleep(random.between(0, random.pick([2_000, 10_000, 30_000])));
      const kind = random.pick(kinds);
      const own = random.fork(`${index}`);
      const machine = this.#target(kind, own, index === 0);
      if (machine === undefined || (kind === "recreate" && round.events.includes(kind))) continue;

      round.events.push(kind);
      this.#rig.journal.note(`> ${kind} ${machine.node.name} (primary: ${this.#observer.primary()?.node.name})`);
      this.faults.set(kind, (this.faults.get(kind) ?? 0) + 1);
      const fault = FAULTS[kind]({ rig: this.#rig, machine, random: own, loads: this.#installation.kind.loads });
      running.push(fault.catch((error) => this.#rig.journal.finding(`the rig failed at ${kind}: ${error}`)));
      if (index === 0 && MOSTLY_ALONE.includes(kind) && random.chance(0.6)) break;
    }
    await Promise.all(running);
  }

  /** Waits until all replicas replicate and the status is green. Returns false if that does not happen. */
  async recover(): Promise<boolean> {
    const { journal } = this.#rig;
    const startMs = performance.now();
    const replicates = () => this.#observer.hasReplicatedSince(Math.max(startMs, performance.now() - 3_000));
    let operatorAtMs = startMs + OPERATOR_EVERY_MS;
    let isAided = false;
    let copyAtMs = this.#administrator === undefined ? Number.POSITIVE_INFINITY : startMs + UNADVISED_MS;
    for (; performance.now() < startMs + WHOLE_WITHIN_MS; await sleep(1_000)) {
      const isReplicating = replicates();
      if (isReplicating) await this.keptCopies.collect();
      if (isReplicating && (await this.#rig.isGreen())) {
        this.aided += Number(isAided);
        if (this.#round !== undefined) this.#round.isAided ||= isAided;
        this.#wasLossAdvised = false;
        journal.note(`whole after ${Math.round((performance.now() - startMs) / 1_000)} s`);
        return true;
      }
      if (performance.now() < operatorAtMs) continue;
      const mayCleanUp = isReplicating || performance.now() > startMs + UNAIDED_MS;
      const status = await this.#operate(mayCleanUp);
      if (mayCleanUp && !isReplicating && !isAided) {
        isAided = true;
        journal.note(`not healed by itself: ${this.#observer.describe()}\n${status}`);
      }
      if (!isReplicating && performance.now() > copyAtMs) {
        copyAtMs = Number.POSITIVE_INFINITY;
        await this.#copyAgain(startMs, status);
      }
      operatorAtMs = performance.now() + OPERATOR_EVERY_MS;
    }
    journal.finding(`not whole ${WHOLE_WITHIN_MS / 1_000} s after the faults have healed`);
    journal.note(`${this.#observer.describe()}\n${(await this.#rig.operate("systole status")).out}`);
    return false;
  }

  /** Compares the primary's data with all that was ever acknowledged. */
  async audit(): Promise<void> {
    const { database, journal } = this.#rig;
    const acknowledged = [...this.#writer.acknowledged];
    const listed = await eventually(async () => {
      const { code, out } = await this.#rig.request(database.requests.list);
      return code === 0 && /^"?\d/.test(out) && out;
    }, "the list of writes");
    const present = new Set(listed.match(/\d+/g)?.map(Number));
    const isNew = (number: number) => !this.lost.has(number) && !this.salvaged.has(number);
    const missing = acknowledged.filter(({ number }) => !present.has(number) && isNew(number));

    // A failover must bring the writes to the new primary. A kept copy counts only after a decision of the administrator.
    const mayBeKept = this.#step !== undefined && (this.#step.mayDiverge || this.#round?.hasAcceptedLoss);
    const lost = missing.filter(({ number }) => !(mayBeKept && this.keptCopies.numbers.has(number)));
    for (const write of missing) if (!lost.includes(write)) this.salvaged.add(write.number);
    if (missing.length > lost.length) journal.note(`${missing.length - lost.length} writes are only in kept copies`);

    for (const { number } of lost) this.lost.add(number);
    if (lost.length > 0) journal.note(`${lost.length} acknowledged writes are lost`);
    const forbidden = forbiddenLosses(lost, this.#crashesMs, this.#installation.kind.isAsynchronous);
    const isExcused = this.#round?.mayLoseAllCopies() && (this.#round.hasAcceptedLoss || this.#step !== undefined);
    if (forbidden.length === 0 || isExcused) return;

    const [from, to] = [forbidden.at(0), forbidden.at(-1)].map((write) =>
      new Date(performance.timeOrigin + (write?.atMs ?? 0)).toISOString(),
    );
    journal.finding(`${forbidden.length} writes are lost that must not be, acknowledged from ${from} to ${to}`);
  }

  #target(kind: FaultKind, random: Random, isWhole: boolean): Host | undefined {
    const primary = this.#observer.primary();
    const other = random.pick(this.#rig.machines.filter((machine) => machine !== primary));
    if (kind === "move") return other;
    // After another fault, the primary may have the last copy of some writes.
    if (kind === "recreate" && !isWhole) return primary?.state === "on" ? other : undefined;
    return random.chance(0.55) ? (primary ?? other) : other;
  }

  /** Does what the status advises, and what the errors of those commands advise. Resolves with the status. */
  async #operate(mayCleanUp: boolean): Promise<string> {
    const { out } = await this.#rig.operate("systole status");
    const commands = new Set(this.#advised(out));
    for (const command of commands) {
      const { code, err } = await this.#command(`${command} --yes`);
      if (code !== 0) for (const next of this.#advised(err)) commands.add(next);
      else if (this.#round !== undefined) this.#round.isAided = true;
    }

    if (mayCleanUp) await this.#command("systole resource cleanup");
    return out;
  }

  async #copyAgain(sinceMs: number, status: string): Promise<void> {
    const { database, journal } = this.#rig;
    const primary = this.#observer.primary();
    if (primary === undefined) return;

    for (const { node } of this.#observer.withoutWriteSince(sinceMs).filter((machine) => machine !== primary)) {
      this.unadvised += 1;
      journal.note(`an unadvised reinit of ${node.name}, after this status:\n${status}`);
      await this.#command(`systole resource reinit ${database.resource} --node ${node.name} --yes`);
    }
  }

  async #command(command: string): Promise<CommandResult> {
    const result = await this.#rig.operate(`timeout 60 ${command}`);
    this.#rig.journal.note(`operator: ${command}: exit ${result.code} ${result.err}`);
    return result;
  }

  /**
   * A loss is accepted only if the round may have caused one, or by the administrator. The advice must last, because a
   * machine that has the data may be booting.
   */
  #advised(output: string): readonly string[] {
    const { acceptances, repairs } = adviceIn(output);
    const isLasting = this.#wasLossAdvised;
    this.#wasLossAdvised = acceptances.length > 0;
    if (repairs.length > 0 && this.#observer.primary() !== undefined) return repairs;

    const round = this.#round;
    const mayAccept = this.#administrator !== undefined || round?.mayLoseAllCopies();
    if (acceptances.length === 0 || !isLasting || !mayAccept || round === undefined) return [];

    this.#rig.journal.note(output);
    round.hasAcceptedLoss = true;
    return [this.#administrator?.random.pick(acceptances) ?? acceptances[0] ?? ""];
  }
}
