// The combinations of backend, quorum mode and fencing kind. Seeds take them in turn, so any run of `SETUPS.length`
// seeds has them all.

/** `engine`: a cluster engine such as Corosync agrees on the members. */
export const BACKENDS = ["datagrams", "engine"] as const;
/** `engineTwoNode` and `quorumDevice` are settings of the engine; the node's file knows nothing of them. */
export const QUORUM_MODES = [
  "majority",
  "twoNode",
  "autoTieBreaker",
  "arbiter",
  "engineTwoNode",
  "quorumDevice",
] as const;
/**
 * `sharedDisk`: watchdogs, and a disk for messages to them. `storage`: a device that cuts nodes off, with unfencing.
 */
export const FENCING_KINDS = ["power", "watchdog", "sharedDisk", "storage"] as const;

export interface Setup {
  readonly backend: (typeof BACKENDS)[number];
  readonly quorum: (typeof QUORUM_MODES)[number];
  /** `none`: the unfenced mode. */
  readonly fencing: (typeof FENCING_KINDS)[number] | "none";
}

export const PLAIN_SETUP: Setup = { backend: "datagrams", quorum: "majority", fencing: "power" };

/** What the product refuses, and why. */
export const REFUSED: readonly (Partial<Setup> & { readonly why: string })[] = [
  { backend: "datagrams", quorum: "engineTwoNode", why: "there is no engine" },
  { backend: "datagrams", quorum: "quorumDevice", why: "there is no engine" },
  { quorum: "twoNode", fencing: "watchdog", why: "both nodes would be reset" },
  { quorum: "engineTwoNode", fencing: "watchdog", why: "both nodes would be reset" },
  { quorum: "quorumDevice", fencing: "watchdog", why: "the device could let any other partition go on" },
  { quorum: "quorumDevice", fencing: "sharedDisk", why: "the device could let any other partition go on" },
];

/** Whether the setup has everything that `wanted` names. */
export function matches(setup: Setup, wanted: Partial<Setup>): boolean {
  const { backend = setup.backend, quorum = setup.quorum, fencing = setup.fencing } = wanted;
  return backend === setup.backend && quorum === setup.quorum && fencing === setup.fencing;
}

/** All that the product accepts. Neighbours differ most, so a few seeds see every backend and fencing kind. */
export const SETUPS: readonly Setup[] = QUORUM_MODES.flatMap((_, shift) =>
  BACKENDS.flatMap((_backend, flip) =>
    FENCING_KINDS.flatMap((fencing, index) => {
      const backend = BACKENDS[(index + flip) % BACKENDS.length];
      const quorum = QUORUM_MODES[(index + 4 * flip + shift) % QUORUM_MODES.length];
      return backend === undefined || quorum === undefined ? [] : [{ backend, quorum, fencing }];
    }),
  ),
).filter((setup) => !REFUSED.some((refused) => matches(setup, refused)));

/** The unfenced mode has other guarantees, so a seed gets it only on request. */
const UNFENCED_SETUPS: readonly Setup[] = [
  { backend: "datagrams", quorum: "majority", fencing: "none" },
  { backend: "datagrams", quorum: "twoNode", fencing: "none" },
  { backend: "engine", quorum: "majority", fencing: "none" },
  { backend: "engine", quorum: "engineTwoNode", fencing: "none" },
  { backend: "datagrams", quorum: "arbiter", fencing: "none" },
];

export function setupName({ backend, quorum, fencing }: Setup): string {
  return `${backend}/${quorum}/${fencing}`;
}

export function usesWatchdogs({ fencing }: Setup): boolean {
  return fencing === "watchdog" || fencing === "sharedDisk";
}

/** One of two nodes goes on alone, once the other one is fenced. */
export function isTwoNode({ quorum }: Setup): boolean {
  return quorum === "twoNode" || quorum === "engineTwoNode";
}

/** Whether a quorum mode is meant for so many nodes. A tie needs an even number. */
export function fitsSize({ quorum, fencing }: Setup, nodes: number): boolean {
  if (fencing === "none" && quorum === "majority") return true;
  switch (quorum) {
    case "majority":
    case "quorumDevice":
      return nodes >= 3;
    case "twoNode":
    case "engineTwoNode":
      return nodes === 2;
    case "autoTieBreaker":
      return nodes >= 4 && nodes % 2 === 0;
    case "arbiter":
      return nodes % 2 === 0;
  }
}

/** A quorum device matters where a half can have its vote. */
export function smallestSize(setup: Setup): number {
  return setup.quorum === "quorumDevice" ? 4 : ([2, 3].find((nodes) => fitsSize(setup, nodes)) ?? 4);
}

/** Those that match `wanted` and fit the size, if one is given. */
export function setupsFor(wanted: Partial<Setup>, nodes: number | undefined): readonly Setup[] {
  const all = wanted.fencing === "none" ? UNFENCED_SETUPS : SETUPS;
  return all.filter((setup) => matches(setup, wanted) && (nodes === undefined || fitsSize(setup, nodes)));
}

/** @throws Error when no setup fits. */
export function setupOfSeed(seed: number, wanted: Partial<Setup>, nodes: number | undefined): Setup {
  const fitting = setupsFor(wanted, nodes);
  const setup = fitting[seed % fitting.length];
  if (setup === undefined) throw new Error(`no setup is ${JSON.stringify(wanted)} with ${nodes ?? "any"} nodes`);
  return setup;
}
