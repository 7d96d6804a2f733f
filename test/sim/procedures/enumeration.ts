// Lists every sequence of up to two steps, and samples longer ones.

import { groupBy } from "../../../runtime/kernel/objects.ts";
import { Random } from "../../../runtime/sim/random.ts";
import {
  formatKinds,
  formatSequence,
  MODES,
  ORIGINS,
  parseSequence,
  type Sequence,
  STEP_KINDS,
  type Step,
  type StepKind,
} from "./sequence.ts";

/** The unfenced mode has no key in the files. */
const FILE_MODES = MODES.filter((mode) => mode !== "unfenced");

/** Each of these has exposed a fault of the product. */
export const KNOWN_SEQUENCES: readonly Sequence[] = [
  "3/majority/healthy/stop:3,readdress:2,power-loss:1,start:3",
  "3/majority/healthy/reboot:2,rebuild:1+2",
  "3/majority/recovered/",
  "2/fence/healthy/add-cut:2,add-cut:2",
  "3/majority/healthy/odd-file:3",
  "2/unfenced/healthy/mode:fence",
  "3/majority/recovered/add,start",
  "2/lowest-id/recovered/start:1",
  "3/majority/recovered/rebuild:1+2",
  "3/unfenced/restored/partition:3,reboot:2,restore:2@1033",
  "3/arbiter/recovered/rebuild:1+2,add,restore:1+3+4",
  "3/majority/healthy/power-loss:3,lose-disk,stop:2",
  "2/majority/healthy/add-cut:1,stop:1",
  "3/unfenced/recovered/backup,restore:3",
  "3/unfenced/restored/odd-file:3,odd-file:1",
  "2/lowest-id/healthy/partition:1,add,rebuild:1+3",
  "3/arbiter/recovered/add,rebuild:1+2+3",
  "3/majority/recovered/partition:3,restore:1+2",
  "3/arbiter/recovered/remove:2,restore",
  "2/unfenced/recovered/add-cut:2,lose-disk:2",
  "3/fence/recovered/rebuild:1+2,readdress:1",
  "3/fence/recovered/rebuild:1+2,lose-disk:2",
  "3/majority/healthy/partition:2,readdress:1,recover:2",
  "2/fence/healthy/power-loss:2,add-cut:1,add-cut:1,rebuild:1+3",
].map(parseSequence);

/** Without the empty and the whole set. */
function properSubsets(ids: readonly number[]): number[][] {
  return Array.from({ length: 2 ** ids.length - 2 }, (_, index) => ids.filter((_id, bit) => ((index + 1) >> bit) & 1));
}

function targetsOf(kind: StepKind, ids: readonly number[]): number[][] {
  const singles = ids.map((id) => [id]);
  const majoritySize = Math.floor(ids.length / 2) + 1;
  const majorities = properSubsets(ids).filter(({ length }) => length === majoritySize);

  switch (kind) {
    case "add":
    case "heal":
    case "backup":
    case "mode":
    case "files":
      return [[]];
    case "start":
    case "reboot":
    case "upgrade":
      return [...singles, []];
    case "restore":
      return [...singles, ...majorities, []];
    case "rebuild":
      return [...singles.slice(-1), ...majorities.slice(0, 1), []];
    case "partition":
      // The side without the last node names the partition, unless the other one is smaller.
      return properSubsets(ids).filter(
        (side) => side.length * 2 < ids.length || (side.length * 2 === ids.length && !side.includes(ids.length)),
      );
    case "cut":
      return properSubsets(ids).filter(({ length }) => length === 2);
    default:
      return singles;
  }
}

function idsAfter({ size, steps }: Sequence): number[] {
  const added = steps.filter(({ kind }) => kind === "add" || kind === "add-cut");
  return Array.from({ length: size + added.length }, (_, index) => index + 1);
}

function stepsOf(kind: StepKind, ids: readonly number[]): Step[] {
  if (kind === "mode") return MODES.map((mode) => ({ kind, mode, targets: [] }));
  if (kind === "files") return FILE_MODES.map((mode) => ({ kind, mode, targets: [] }));
  return targetsOf(kind, ids).map((targets) => ({ kind, targets }));
}

function extended(sequence: Sequence, step: Step): Sequence {
  return { ...sequence, steps: [...sequence.steps, step] };
}

/** The order of the targets is random, because `--one-target` takes the first that has an effect. */
function continuations(sequence: Sequence): Sequence[] {
  const ids = idsAfter(sequence);
  const random = new Random(formatSequence(sequence));
  return STEP_KINDS.flatMap((kind) => random.shuffled(stepsOf(kind, ids))).map((step) => extended(sequence, step));
}

/** The sequences of a batch have the same cluster and kind of first step. */
export function* allBatches(seed: number): Generator<Sequence[]> {
  const clusters = [2, 3].flatMap((size) =>
    MODES.flatMap((mode) => ORIGINS.map((origin) => ({ size, mode, origin, steps: [], seed }))),
  );

  for (const cluster of clusters) yield [cluster];

  // In random order, so that an interrupted run has seen all clusters.
  const groups = [...groupBy(clusters.flatMap(continuations), formatKinds).values()];
  for (const firsts of new Random(`batches-${seed}`).shuffled(groups))
    yield firsts.flatMap((first) => [first, ...continuations(first)]);
}

/** A sample applies these to any set of machines. */
const FOR_ANY_SET: readonly StepKind[] = ["files", "stop", "start", "reboot", "power-loss", "lose-disk", "rebuild"];

/** Three to eight steps, and some starts between them, on two, three or five nodes. */
export function sample(seed: number): Sequence {
  const random = new Random(`sequence-${seed}`);
  const size = random.pick([2, 3, 5]);
  let sequence: Sequence = { size, mode: random.pick(MODES), origin: random.pick(ORIGINS), steps: [], seed };

  for (let left = random.integer(3, 8); left > 0; left -= 1) {
    const ids = idsAfter(sequence);
    const kind = random.pick(STEP_KINDS);
    const step = random.pick(stepsOf(kind === "cut" && ids.length === 2 ? "partition" : kind, ids));
    const isWidened = FOR_ANY_SET.includes(kind) && random.chance(0.4);
    sequence = extended(sequence, isWidened ? { ...step, targets: random.pick(properSubsets(ids)) } : step);

    // Without more starts, most long sequences would end with all machines off.
    if (left > 1 && random.chance(0.15)) sequence = extended(sequence, { kind: "start", targets: [] });
  }
  return sequence;
}
