// Sequences of operator steps and faults, and their notation: `3/majority/healthy/stop:3,restore:1+2,mode:arbiter`.

import { given } from "../../../runtime/kernel/objects.ts";

export const MODES = ["majority", "fence", "arbiter", "lowest-id", "unfenced"] as const;
export const ORIGINS = ["healthy", "recovered", "restored"] as const;
/** steps.ts describes them. */
export const STEP_KINDS = [
  "add",
  "add-cut",
  "remove",
  "replace",
  "readdress",
  "mode",
  "files",
  "odd-file",
  "stop",
  "start",
  "reboot",
  "power-loss",
  "lose-disk",
  "partition",
  "cut",
  "heal",
  "backup",
  "restore",
  "rebuild",
  "recover",
  "upgrade",
] as const;

export type Mode = (typeof MODES)[number];
export type Origin = (typeof ORIGINS)[number];
export type StepKind = (typeof STEP_KINDS)[number];

export interface Step {
  readonly kind: StepKind;
  readonly mode?: Mode;
  /** Node ids. Empty: all machines on which Systole is installed. */
  readonly targets: readonly number[];
}

export interface Sequence {
  readonly size: number;
  readonly mode: Mode;
  readonly origin: Origin;
  readonly steps: readonly Step[];
  /** Chooses the timings. The notation ends with `@SEED`, unless it is 0. */
  readonly seed: number;
}

/** Such a cluster is founded on the last release. */
export function hasUpgrade({ steps }: Sequence): boolean {
  return steps.some(({ kind }) => kind === "upgrade");
}

export function formatStep({ kind, mode, targets }: Step): string {
  return [kind, mode, targets.join("+")].filter(Boolean).join(":");
}

export function formatSequence({ size, mode, origin, steps, seed }: Sequence): string {
  return `${size}/${mode}/${origin}/${steps.map(formatStep).join(",")}${seed === 0 ? "" : `@${seed}`}`;
}

/** The notation without the targets. */
export function formatKinds(sequence: Sequence): string {
  return formatSequence({ ...sequence, steps: sequence.steps.map((step) => ({ ...step, targets: [] })) });
}

export function parseSequence(text: string): Sequence {
  const [path = "", seed = "0"] = text.split("@");
  const [size, mode, origin, steps = ""] = path.split("/");
  return {
    size: Number(size),
    mode: oneOf(MODES, mode),
    origin: oneOf(ORIGINS, origin),
    steps: steps.split(",").filter(Boolean).map(parseStep),
    seed: Number(seed),
  };
}

function parseStep(text: string): Step {
  const [name, ...operands] = text.split(":");
  const kind = oneOf(STEP_KINDS, name);
  const mode = kind === "mode" || kind === "files" ? oneOf(MODES, operands.shift()) : undefined;
  return { kind, ...given({ mode }), targets: operands[0]?.split("+").map(Number) ?? [] };
}

function oneOf<Word extends string>(words: readonly Word[], text: string | undefined): Word {
  const word = words.find((candidate) => candidate === text);
  if (word === undefined) throw new Error(`"${text}" is not one of ${words.join(", ")}.`);
  return word;
}
