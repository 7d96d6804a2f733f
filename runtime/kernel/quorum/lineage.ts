// Format of the arbiter's register, and the rule for granting its vote.
//
// The register records the last half of the cluster that got the vote: its primary number and members. Majorities never
// write it, because a majority overlaps every half. Two halves may be disjoint, and then only the register knows that
// the other one went on. A half gets the vote if it knows everything that the registered half can have acknowledged:
// - one of its members has adopted that primary view or a later one, or
// - one of its members belongs to the registered half and has not adopted that view, which thus can never be
//   established; then the register's previous state (`base`) counts.
// The full argument is in README.md.

import type { NodeId } from "../membership/view.ts";
import { numberAfterRecovery } from "./era.ts";
import { START_OVERRIDE_COMMAND } from "./recovery.ts";

const MAX_REGISTER_CHARACTERS = 65_536;
const MAX_NAME_CHARACTERS = 256;
const MAX_REGISTERED_MEMBERS = 256;
const FORMAT = "systole-register-1";

/** The content of the register. */
export interface Lineage {
  /** Detects two clusters sharing a register. */
  readonly cluster: string;
  /** The id of this register. It gives a vote only if the CIB has committed the same id. */
  readonly register: string;
  /** The primary number of the half that last got the vote, or 0. */
  readonly number: number;
  readonly members: readonly NodeId[];
  /** Upper bound on the primary number of every earlier half that established its view. */
  readonly base: number;
  /** Unique per write, so that a claimant can recognise its own. */
  readonly claim: string;
}

/** A partition with half of the votes. */
export interface Half {
  /** The id of the register that the half's CIB has committed. */
  readonly register: string;
  /** Members with an intact store. */
  readonly intact: readonly NodeId[];
  /** The highest primary number that one of them has adopted. */
  readonly adopted: number;
  /** The operator has accepted data loss. */
  readonly override: boolean;
}

/** If the vote is granted: the `base` to write, and a number `above` which the view's primary number must lie. */
export type LineageVerdict =
  | { readonly granted: true; readonly base: number; readonly above: number }
  | { readonly granted: false; readonly code: "unknown-register" | "others-went-on"; readonly reason: string };

/** Decides whether `half` may overwrite the register. */
export function evaluateLineage(held: Lineage, half: Half): LineageVerdict {
  if (held.register !== half.register) {
    const reason =
      `The arbiter's register is not the one that the cluster has agreed on (it belongs to ${held.cluster}, ${held.register}): it was lost, or it is ` +
      `another cluster's. A majority of the nodes reinitialises it automatically; until then it gives no vote.`;
    return { granted: false, code: "unknown-register", reason };
  }

  // Rule 1: a member knows the registered view.
  if (half.adopted >= held.number) return { granted: true, base: held.number, above: 0 };

  // Rule 2: the registered view never began, and a member knows the half before it.
  const overlaps = held.members.some((id) => half.intact.includes(id));
  const isOld = half.adopted < held.base;
  if (overlaps && !isOld) return { granted: true, base: held.base, above: 0 };

  // The operator accepts the loss of the registered half's changes. The new primary number lies in a new era (era.ts).
  if (half.override) return { granted: true, base: half.adopted, above: numberAfterRecovery(held.number) };
  return { granted: false, code: "others-went-on", reason: formatSuccessor(held, (id) => `node ${id}`) };
}

/** Why a half is refused after another partition has got the vote. */
export function formatSuccessor(held: Lineage, nameOf: (id: NodeId) => string): string {
  return (
    `The arbiter has given its vote to another partition since: ${held.members.map(nameOf).join(", ")} continued in primary view ${held.number}, which ` +
    `this partition has not seen, so its committed changes would be lost. Bring one of these nodes back. If they are gone for good: make sure that they are off, and run "${START_OVERRIDE_COMMAND}" here.`
  );
}

export function formatLineage({ cluster, register, number, members, base, claim }: Lineage): string {
  return `${JSON.stringify({ format: FORMAT, cluster, register, number, members, base, claim })}\n`;
}

/** Undefined if the text is not a valid register. */
export function parseLineage(text: string): Lineage | undefined {
  if (text.length > MAX_REGISTER_CHARACTERS) return undefined;
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof value !== "object" || value === null || !("format" in value) || value.format !== FORMAT) return undefined;
  const { cluster, register, number, members, base, claim } = { ...MISSING_FIELDS, ...value };
  if (!isName(cluster) || !isName(register) || !isName(claim) || !isCount(number) || !isCount(base)) return undefined;
  if (!Array.isArray(members) || members.length > MAX_REGISTERED_MEMBERS || !members.every(isCount)) return undefined;
  return { cluster, register, number, members, base, claim };
}

/** Defaults that fail validation. */
const MISSING_FIELDS: Readonly<Record<keyof Lineage, unknown>> = {
  cluster: undefined,
  register: undefined,
  number: undefined,
  members: undefined,
  base: undefined,
  claim: undefined,
};

function isName(value: unknown): value is string {
  return typeof value === "string" && value.length > 0 && value.length <= MAX_NAME_CHARACTERS;
}

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
}
