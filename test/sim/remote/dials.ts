// The parameters of a simulation with remote nodes.

import type { Random } from "../../../runtime/sim/random.ts";

/**
 * Each is a case in remote/faults.ts. Partitions and losses of power among the members' faults hit remote nodes too.
 */
export const REMOTE_FAULT_KINDS = [
  "remote-isolation",
  "remote-cut",
  "remote-slow-path",
  "link-reset",
  "remote-power-loss",
  "remote-disk-full",
  "daemon-crash",
  "daemon-crash-at-effect",
  "daemon-pause",
  "daemon-stop",
  "daemon-restart",
  "remote-resource-dies",
  "remote-agents-fail",
  "remote-agent-missing",
  "owner-lost",
] as const;

export type RemoteFaultKind = (typeof REMOTE_FAULT_KINDS)[number];

export interface RemoteDials {
  /** Remote nodes, without the guest. */
  readonly nodes: number;
  readonly hasGuest: boolean;
  /** The timeout of the connections' monitors, after which a silent node is lost. */
  readonly silenceSeconds: number;
  /** 0: no `reconnect_interval`. */
  readonly reconnectSeconds: number;
  /** Otherwise a connection moves by a stop and a start, as do the services on its node. */
  readonly allowsMigration: boolean;
  readonly faultIntervalMs: number;
  readonly faultWeights: Readonly<Partial<Record<RemoteFaultKind, number>>>;
  readonly changeIntervalMs: number;
  /** Only owners fail, one at a time, and connections move. Nothing on a remote node may notice. */
  readonly isOwnersOnly: boolean;
  /** Nothing happens but drills: see drills/drill.ts. */
  readonly hasDrills: boolean;
}

export const GUEST = "g1";
/** The guest's virtual machine. */
export const GUEST_MACHINE = "vm";
/** A service that can only run on the first remote node, and that no operator touches. */
export const ANCHOR = "anchor";
/** As the manual states it. */
const GUEST_SILENCE_SECONDS = 30;

/** Their connections have the same names. */
export function remoteNames(dials: RemoteDials | undefined): string[] {
  return Array.from({ length: dials?.nodes ?? 0 }, (_, index) => `r${index + 1}`);
}

export function remoteAndGuestNames(dials: RemoteDials | undefined): string[] {
  return [...remoteNames(dials), ...(dials?.hasGuest === true ? [GUEST] : [])];
}

/** The resource that provides a node. */
export function providerOf(name: string): string {
  return name === GUEST ? GUEST_MACHINE : name;
}

/** In drills: the service that runs on this node whenever it can, and elsewhere otherwise. */
export function residentOf(name: string): string {
  return `resident-${name}`;
}

export function nodesWithResidents(dials: RemoteDials | undefined): string[] {
  return dials?.hasDrills === true ? remoteAndGuestNames(dials) : [];
}

export function detectionMsOf(dials: RemoteDials | undefined, name: string): number {
  return 1_000 * (name === GUEST ? GUEST_SILENCE_SECONDS : (dials?.silenceSeconds ?? 0));
}

export function drawRemotes(random: Random): RemoteDials {
  const weights = REMOTE_FAULT_KINDS.map((kind) => [kind, random.fork(kind).seldom(1)]);
  return {
    nodes: random.pick([1, 1, 2]),
    hasGuest: random.chance(0.4),
    silenceSeconds: random.pick([4, 10]),
    reconnectSeconds: random.pick([0, 0, 10]),
    allowsMigration: random.chance(0.85),
    faultIntervalMs: random.between(3_000, 12_000),
    faultWeights: Object.fromEntries(weights),
    changeIntervalMs: random.between(1_500, 6_000),
    isOwnersOnly: false,
    hasDrills: false,
  };
}
