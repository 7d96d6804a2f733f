// The administrator of one round: the acts of which steps consist, and the power cut that may come between them.

import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "../../../runtime/sim/random.ts";
import { eventually } from "../../eventually.ts";
import type { Client } from "../../lab/client.ts";
import type { DirectChannel } from "./direct-channel.ts";
import { FAULTS } from "./faults.ts";
import type { Host } from "./host.ts";
import type { Kind } from "./kinds.ts";
import type { Observer } from "./observer.ts";
import type { Rig } from "./rig.ts";

/** A fence, three monitor intervals and a promotion, with a margin for a busy machine. */
export const REACTION_MS = 75_000;
/** By then, the cluster has rewound or copied a small database. */
const LATEST_CUT_MS = 15_000;
/** A node boots and regains its quorum within this time. */
const REFUSAL_MS = 30_000;
const ROWS = 20;

export interface Step {
  /** Whether acknowledged rows may end in a kept copy instead of on the primary. */
  readonly mayDiverge: boolean;
  /** Whether replication must return without any command. */
  readonly healsUnaided?: boolean;
  /** Without it, the step applies to every installation. */
  readonly appliesTo?: (kind: Kind, nodes: number) => boolean;
  run(administrator: Administrator): Promise<void>;
}

/** What the administrators of all rounds share. */
export interface Site {
  readonly rig: Rig;
  readonly kind: Kind;
  readonly observer: Observer;
  readonly writer: Client;
  readonly direct: DirectChannel;
  /** The chance of a power cut in a round. */
  readonly cutChance: number;
}

export class Administrator {
  readonly site: Site;
  readonly random: Random;
  /** The roles when the round began. */
  readonly primary: Host;
  readonly replica: Host;
  /** The machine that must have the primary in the end, unless one crashes. */
  expectedPrimary: Host | undefined;
  /** Whether the administrator, and not a failover, decides which copy continues. */
  isInCharge = false;
  readonly #switchedOff = new Set<Host>();
  #isInMaintenance = false;
  #cut: "none" | "in maintenance" | "afterwards";

  constructor(site: Site, random: Random, primary: Host) {
    this.site = site;
    this.random = random;
    this.primary = primary;
    this.replica = random.pick(this.others(primary));
    const moment = random.pick(["in maintenance", "afterwards"] as const);
    this.#cut = random.chance(site.cutChance) ? moment : "none";
  }

  /** Resolves when all machines are on and the maintenance has ended, even if the step has failed. */
  async perform(step: Step): Promise<void> {
    const { rig, direct } = this.site;
    const report = (error: unknown) => rig.journal.finding(`the step has failed: ${error}`);

    this.isInCharge = step.mayDiverge;
    await step.run(this).catch(report);

    direct.close();
    await this.powerOn(...this.#switchedOff);
    if (this.#isInMaintenance) await this.endMaintenance().catch(report);
    this.isInCharge = false;

    if (this.#cut === "none") return;
    await sleep(this.random.between(0, LATEST_CUT_MS));
    await this.#cutPower();
  }

  others(machine: Host): Host[] {
    return this.site.rig.machines.filter((other) => other !== machine);
  }

  /** Runs a script that must succeed. */
  async run(machine: Host, what: string, script: string): Promise<string> {
    this.site.rig.journal.note(`administrator on ${machine.node.name}: ${what}`);
    return await this.site.rig.cluster.sh(machine.node, script);
  }

  /** Repeats a command of the cluster until it succeeds, because a node may be booting or without quorum. */
  async command(command: string, timeoutMs = REACTION_MS): Promise<void> {
    const { rig } = this.site;
    const succeeds = async () => {
      const { code, out, err } = await rig.operate(`timeout 60 ${command}`);
      rig.journal.note(`administrator: ${command}: exit ${code} ${code === 0 ? "" : out + err}`);
      return code === 0;
    };
    await eventually(succeeds, command, { timeoutMs });
  }

  async beginMaintenance(): Promise<void> {
    this.#isInMaintenance = true;
    await this.command("systole maintenance on --wait");
  }

  async endMaintenance(): Promise<void> {
    if (this.#cut === "in maintenance") await this.#cutPower();

    // The error of a veto advises --force. No procedure may need that, but the run can then continue.
    await this.command("systole maintenance off --yes", REFUSAL_MS).catch(() => {
      this.site.rig.journal.finding("the maintenance ends only with --force");
      return this.command("systole maintenance off --yes --force");
    });
    this.#isInMaintenance = false;
    this.site.direct.close();
  }

  /** Points the writer at a server that the cluster has not promoted, and waits for some rows. */
  async writeTo(machine: Host): Promise<void> {
    const { direct, kind } = this.site;
    await this.run(machine, "let it write without replicas", kind.tools.writeAlone);

    const goal = direct.acknowledged + ROWS;
    direct.open(machine);
    await eventually(() => direct.acknowledged >= goal, `${machine.node.name} takes writes`, {
      timeoutMs: REACTION_MS,
    });
  }

  /** Waits for some more rows. Resolves with false after the timeout: a primary may have to wait for a replica. */
  async awaitWrites(timeoutMs = REACTION_MS): Promise<boolean> {
    const { acknowledged } = this.site.writer;
    const goal = acknowledged.length + ROWS;
    return await eventually(() => acknowledged.length >= goal, "more rows", { timeoutMs }).catch(() => false);
  }

  async powerOff(...machines: readonly Host[]): Promise<void> {
    this.site.rig.journal.note(`power off: ${machines.map(({ node }) => node.name)}`);
    for (const machine of machines) this.#switchedOff.add(machine);
    await Promise.all(machines.map((machine) => machine.switchOff()));
  }

  async powerOn(...machines: readonly Host[]): Promise<void> {
    for (const machine of machines) this.#switchedOff.delete(machine);
    await Promise.all(machines.map((machine) => machine.switchOn()));
  }

  async #cutPower(): Promise<void> {
    const { rig, observer } = this.site;
    const machine = this.random.pick([observer.primary() ?? this.primary, this.random.pick(rig.machines)]);
    const fault = this.random.chance(0.2) ? "all-off" : "power";
    this.#cut = "none";

    rig.journal.note(`> ${fault} ${machine.node.name} (primary: ${observer.primary()?.node.name})`);
    await FAULTS[fault]({ rig, machine, random: this.random, loads: {} });
  }
}
