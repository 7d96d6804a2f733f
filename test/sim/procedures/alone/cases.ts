// A case of `npm run soak -- alone`: a site and its faults, all drawn from a seed before the run.

import { Random } from "../../../../runtime/sim/random.ts";
import { CLONED, GROUP_MEMBERS } from "../../configuration.ts";
import { PROMOTABLE } from "../../resources/definitions.ts";
import { PLAIN_SETUP, SETUPS, type Setup, setupName, smallestSize } from "../../setups.ts";

/** Each is a case in faults.ts. */
const FAULT_WEIGHTS = {
  "starts-fail": 4,
  "starts-hang": 1,
  "program-missing": 1,
  "preflight-fails": 2,
  "promotes-fail": 2,
  "monitors-fail": 2,
  "cannot-tell": 2,
  "stops-fail": 1,
  "outside-service": 3,
  uplink: 1,
  "late-disk": 2,
  "service-dies": 2,
  "crash-loop": 1,
  "disk-full": 2,
  split: 3,
  "devices-unreachable": 3,
  "reboot-interrupted": 1,
  crash: 2,
  freeze: 1,
  power: 4,
  "cluster-stop": 1,
} as const;

export type FaultKind = keyof typeof FAULT_WEIGHTS;

/** The file system of the group. */
export const [FILE_SYSTEM] = GROUP_MEMBERS;
export const PRIMITIVES = ["service1", "service2", "service3"] as const;
export const SERVICES = [...PRIMITIVES, ...GROUP_MEMBERS, CLONED, PROMOTABLE];

/** The longest outlasts every timeout of the product. */
const DURATIONS_SECONDS = [5, 30, 30, 120, 120, 400, 1_200];
const GAPS_SECONDS = [2, 10, 30, 120];
const MAX_FAULTS = 6;

export interface Fault {
  readonly kind: FaultKind;
  /** Its place among the faults of the seed. */
  readonly number: number;
  readonly atSeconds: number;
  readonly seconds: number;
  readonly service: string;
  /** Absent: it hits all machines. */
  readonly machine?: string;
}

export interface AloneCase {
  readonly seed: number;
  readonly setup: Setup;
  readonly nodes: number;
  readonly hasRemote: boolean;
  readonly faults: readonly Fault[];
}

/** Most sites are the manual's. A node that has lost its storage always needs a reboot, so none has storage fencing. */
function drawSetup(random: Random): Setup {
  if (random.chance(0.15)) return random.pick(SETUPS.filter(({ fencing }) => fencing !== "storage"));
  return random.pick([PLAIN_SETUP, { ...PLAIN_SETUP, quorum: "twoNode" }]);
}

export function drawCase(seed: number): AloneCase {
  const random = new Random(`alone-case-${seed}`);
  const setup = drawSetup(random);
  const nodes = smallestSize(setup);
  const hasRemote = setup.fencing !== "sharedDisk" && random.chance(0.25);
  const machines = [...Array.from({ length: nodes }, (_, index) => `n${index + 1}`), ...(hasRemote ? ["r1"] : [])];

  let atSeconds = 0;
  const faults = Array.from({ length: random.integer(1, MAX_FAULTS) }, (_, number): Fault => {
    const kind = random.weighted(FAULT_WEIGHTS) ?? "power";
    atSeconds += random.exponential(random.pick(GAPS_SECONDS));
    const seconds = random.pick(DURATIONS_SECONDS) * random.between(0.5, 1.2);
    const target = random.chance(0.5) && { machine: random.pick(machines) };
    return { kind, number, atSeconds, seconds, service: random.pick(SERVICES), ...target };
  });
  return { seed, setup, nodes, hasRemote, faults };
}

/** `SEED`, or `SEED/0,2` for only some of its faults. */
export function parseCase(name: string): AloneCase {
  const [seed, numbers] = name.split("/");
  const drawn = drawCase(Number(seed));
  const kept = numbers?.split(",").map(Number);
  return { ...drawn, faults: drawn.faults.filter(({ number }) => kept?.includes(number) ?? true) };
}

export function caseName({ seed, faults }: AloneCase): string {
  return `${seed}/${faults.map(({ number }) => number).join(",")}`;
}

export function describeCase({ setup, hasRemote, faults }: AloneCase): string {
  const list = faults.map(({ kind, machine = "all", seconds }) => `${kind} on ${machine} for ${seconds.toFixed(0)} s`);
  return `${setupName(setup)}${hasRemote ? " with r1" : ""}: ${list.join(", ")}`;
}
