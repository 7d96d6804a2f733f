// Runs rounds of overlapping faults. After each, the database must recover and have the acknowledged writes.

import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "../../../runtime/sim/random.ts";
import { eventually } from "../../eventually.ts";
import type { Client } from "../../lab/client.ts";
import { FAULTS, type FaultKind } from "./faults.ts";
import type { Host } from "./host.ts";
import type { Installation } from "./kinds.ts";
import { forbiddenLosses } from "./losses.ts";
import type { Observer } from "./observer.ts";
import type { Rig } from "./rig.ts";
import { Round } from "./round.ts";

/** The cluster has this long to heal by itself before the operator does what `status` advises. */
const UNAIDED_MS = 45_000;
const WHOLE_WITHIN_MS = 240_000;
const OPERATOR_EVERY_MS = 10_000;
/** What they may restart can be checked only in a round without another event. */
const MOSTLY_ALONE: readonly FaultKind[] = ["busy", "restart", "rolling-restart"];

export class Campaign {
  readonly faults = new Map<FaultKind, number>();
  readonly lost = new Set<number>();
  /** Rounds in which replication recovered only after the operator intervened. */
  aided = 0;
  readonly #rig: Rig;
  readonly #writer: Client;
  readonly #observer: Observer;
  readonly #installation: Installation;
  readonly #crashesMs: number[] = [];
  #round: Round | undefined;

  constructor(rig: Rig, installation: Installation, writer: Client, observer: Observer) {
    this.#rig = rig;
    this.#installation = installation;
    this.#writer = writer;
    this.#observer = observer;
    rig.onCrash = (machine) => {
      this.#round?.crashed.add(machine);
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
    for (; performance.now() < startMs + WHOLE_WITHIN_MS; await sleep(1_000)) {
      const isReplicating = replicates();
      if (isReplicating && (await this.#rig.isGreen())) {
        this.aided += Number(isAided);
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
    const lost = acknowledged.filter(({ number }) => !present.has(number) && !this.lost.has(number));
    for (const { number } of lost) this.lost.add(number);
    if (lost.length > 0) journal.note(`${lost.length} acknowledged writes are lost`);
    const forbidden = forbiddenLosses(lost, this.#crashesMs, this.#installation.kind.isAsynchronous);
    if (forbidden.length === 0 || this.#round?.hasAcceptedLoss) return;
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

  /** Does what the status advises. Resolves with the status. */
  async #operate(mayCleanUp: boolean): Promise<string> {
    const { out } = await this.#rig.operate("systole status");
    // The status wraps long lines.
    const advice = out.replace(/\s+/g, " ");
    const advised =
      this.#observer.primary() === undefined
        ? this.#acceptance(advice)
        : new Set(advice.match(/systole resource reinit \S+ --node n\d/g));
    const commands = [...advised].map((command) => `${command} --yes`);
    if (mayCleanUp) commands.push("systole resource cleanup");
    for (const command of commands) {
      const { code, err } = await this.#rig.operate(`timeout 60 ${command}`);
      this.#rig.journal.note(`operator: ${command}: exit ${code} ${err}`);
    }
    return out;
  }

  /** The advised command that accepts a loss, if the round may have caused one. */
  #acceptance(advice: string): readonly string[] {
    const [command] = /systole resource action \S+ accept-loss --node n\d/.exec(advice) ?? [];
    if (command === undefined || this.#round?.mayLoseAllCopies() !== true) return [];

    this.#round.hasAcceptedLoss = true;
    return [command];
  }
}
