// Generates the fault schedule from a seed, so that it is reproducible. The cluster's behaviour is not, because real
// machines are nondeterministic.

import { Random } from "../../../runtime/sim/random.ts";

/** One scheduled fault. */
export interface Fault {
  readonly kind: FaultKind;
  /** Offset from the start of its round. */
  readonly atMs: number;
  /** Duration, or the delay before a restart. */
  readonly forMs: number;
  /** Names of the affected machines. For a partition, those on one side. */
  readonly on: readonly string[];
  /** A percentage or a count. */
  readonly amount: number;
  /** Selects a service or a member, as a fraction of the list. */
  readonly pick: number;
}

/** Distribution of a kind of fault: its weight, number of machines, duration and amount. */
interface Kind {
  readonly weight: number;
  /** `remote` is one remote node. The others are chosen among members and remote nodes alike. */
  readonly machines: "none" | "one" | "two" | "some" | "all" | "remote";
  readonly forMs: readonly [number, number];
  readonly amount?: readonly [number, number];
  readonly says: string;
}

/** In `says`, {on} stands for the machines, {for} for the time, {amount} for the amount. */
const KINDS = {
  "kill-node": { weight: 4, machines: "one", forMs: [0, 4_000], says: "kill the node on {on}, start it after {for}" },
  "stop-node": { weight: 2, machines: "one", forMs: [0, 4_000], says: "stop the node on {on}, start it after {for}" },
  "freeze-node": { weight: 3, machines: "one", forMs: [200, 9_000], says: "freeze the node on {on} for {for}" },
  "freeze-machine": { weight: 3, machines: "one", forMs: [200, 9_000], says: "freeze all of {on} for {for}" },
  "kill-process": { weight: 2, machines: "one", forMs: [0, 0], says: "kill any process on {on}" },
  "kill-service": { weight: 2, machines: "none", forMs: [0, 0], says: "kill the process of a service" },
  "power-cut": { weight: 3, machines: "one", forMs: [500, 9_000], says: "no power for {on} for {for}" },
  "one-way": {
    weight: 3,
    machines: "two",
    forMs: [500, 15_000],
    says: "the second does not hear the first of {on} for {for}",
  },
  mute: { weight: 2, machines: "one", forMs: [500, 15_000], says: "nobody hears {on} for {for}" },
  deaf: { weight: 2, machines: "one", forMs: [500, 15_000], says: "{on} hears nobody for {for}" },
  partition: {
    weight: 4,
    machines: "some",
    forMs: [500, 15_000],
    says: "{on} and the others do not hear each other for {for}",
  },
  link: { weight: 2, machines: "one", forMs: [500, 15_000], says: "one of two cables of {on} is out for {for}" },
  loss: {
    weight: 3,
    machines: "none",
    forMs: [2_000, 15_000],
    amount: [5, 60],
    says: "{amount} % of all datagrams are lost for {for}",
  },
  "full-disk": { weight: 2, machines: "one", forMs: [1_000, 12_000], says: "the disk of {on} is full for {for}" },
  "no-fencing": {
    weight: 2,
    machines: "none",
    forMs: [1_000, 15_000],
    says: "the power switch answers nobody for {for}",
  },
  busy: { weight: 2, machines: "none", forMs: [2_000, 10_000], amount: [2, 8], says: "{amount} busy loops for {for}" },
  move: { weight: 4, machines: "one", forMs: [0, 0], says: "a service is to be on {on}" },
  "kill-all": { weight: 1, machines: "all", forMs: [0, 4_000], says: "kill all nodes, start each within {for}" },
  "stop-all": { weight: 1, machines: "all", forMs: [0, 4_000], says: "stop all nodes, start each within {for}" },
  "power-cut-all": {
    weight: 1,
    machines: "all",
    forMs: [0, 4_000],
    says: "no power anywhere, each is back within {for}",
  },
  "restart-daemon": {
    weight: 3,
    machines: "remote",
    forMs: [0, 4_000],
    says: "restart the daemon of {on} within {for}",
  },
  "isolate-remote": { weight: 3, machines: "remote", forMs: [500, 15_000], says: "cut {on} off for {for}" },
  "kill-owner": {
    weight: 3,
    machines: "remote",
    forMs: [0, 4_000],
    says: "kill the owner of {on}, start it after {for}",
  },
  "isolate-owner": {
    weight: 3,
    machines: "remote",
    forMs: [500, 15_000],
    says: "the owner of {on} reaches only the remote nodes for {for}",
  },
  "move-connection": { weight: 4, machines: "remote", forMs: [0, 0], says: "the connection of {on} is to move" },
} as const satisfies Readonly<Record<string, Kind>>;

export type FaultKind = keyof typeof KINDS;

/**
 * Mean intervals between faults. Each round uses one, so that some faults hit an idle cluster and others a recovering
 * one.
 */
const PACES_MS = [1_500, 3_000, 6_000] as const;

export function isFaultKind(word: string): word is FaultKind {
  return Object.hasOwn(KINDS, word);
}

export const FAULT_KINDS: readonly FaultKind[] = Object.keys(KINDS).filter(isFaultKind);

export function needsRemoteNode(kind: FaultKind): boolean {
  return KINDS[kind].machines === "remote";
}

export interface PlanOptions {
  readonly seed: number;
  readonly round: number;
  readonly members: readonly string[];
  readonly remotes: readonly string[];
  readonly lengthMs: number;
  readonly kinds: readonly FaultKind[];
}

/** The faults of a round, by start time. None outlasts the round. */
export function planRound(options: PlanOptions): readonly Fault[] {
  const random = new Random(`chaos/${options.seed}/${options.round}`);
  const weighted = options.kinds.flatMap((kind) => Array.from({ length: KINDS[kind].weight }, () => kind));
  const paceMs = random.pick(PACES_MS);
  const faults: Fault[] = [];
  for (let atMs = 0; atMs < options.lengthMs; atMs += Math.round(random.exponential(paceMs))) {
    const kind = random.pick(weighted);
    const { machines, forMs, amount = [0, 0] }: Kind = KINDS[kind];
    const on = pickMachines(machines, options, random);
    const lasts = random.integer(...forMs);
    faults.push({
      kind,
      atMs,
      forMs: Math.min(lasts, options.lengthMs - atMs),
      on,
      amount: random.integer(...amount),
      pick: random.fraction(),
    });
  }
  return faults;
}

/** Formats a fault for the log. */
export function describeFault(fault: Fault): string {
  return KINDS[fault.kind].says
    .replace("{on}", fault.on.join(", "))
    .replace("{for}", `${(fault.forMs / 1000).toFixed(1)} s`)
    .replace("{amount}", `${fault.amount}`);
}

function pickMachines(which: Kind["machines"], { members, remotes }: PlanOptions, random: Random): readonly string[] {
  if (which === "remote") return [random.pick(remotes)];

  const all = [...members, ...remotes];
  if (which === "all") return all;
  const shuffled = random.shuffled(all);
  if (which === "some") return shuffled.slice(0, random.integer(1, all.length - 1)).sort();
  return shuffled.slice(0, { none: 0, one: 1, two: 2 }[which]);
}
