// The parts of sentences from which table.ts composes its problems.

import { commandLine } from "../../model/command-line.ts";
import { confirmerOf } from "../../model/fencing/confirmations.ts";
import { failedOperationTexts, named, retryText, sentence } from "../../model/status/format.ts";
import type {
  ClusterStatus,
  FailedOperation,
  Failure,
  FencingRecord,
  NodeStatus,
  Retry,
} from "../../model/status/schema.ts";
import { capitalized, plural } from "../../model/values/wording.ts";

/** More stopped resources than this probably have a common cause, and are one problem. */
export const MAX_SINGLE_STOPPED = 3;
const MAX_OPERATIONS = 2;

export type Arbiter = NonNullable<ClusterStatus["quorum"]["arbiter"]>;

export function arbiterText({ text, given }: Arbiter): string {
  const last = given && `; last given to ${given.nodes.join(", ")}, in primary view ${given.primaryNumber}`;
  return sentence(capitalized(text) + (last ?? ""));
}

export function because(reason: string | undefined): string {
  return reason === undefined ? "" : `, because ${reason}`;
}

export function lastFenceText({ device, cause }: FencingRecord): string {
  const confirmer = confirmerOf({ device, cause });
  if (confirmer !== undefined) return `It was confirmed off by ${confirmer}.`;

  return sentence(`It was last fenced${device === undefined ? "" : ` through ${device}`}${because(cause?.text)}`);
}

/** Names the resources that wait for the fence of a node. */
export function heldText({ name, state }: NodeStatus, ids: readonly string[]): string {
  if (state !== "pending") return ids.length === 0 ? "" : ` Not recovered until it is fenced: ${named(ids)}.`;
  const waiting = ids.length === 0 ? "" : ` Waiting: ${named(ids)}.`;
  return ` ${name} is a member again, but nothing is started until it is fenced.${waiting}`;
}

export function lastResort(node: string): string {
  return `As a last resort, power ${node} off by hand, and only then run "${commandLine("fence", "confirm", node)}".`;
}

/** "web is", "7 resources are" */
export function subject(ids: readonly string[], singularVerb: string, pluralVerb: string): string {
  const names = ids.length > MAX_SINGLE_STOPPED ? `${ids.length} resources` : ids.join(", ");
  return `${names} ${plural(ids.length, singularVerb, pluralVerb)}`;
}

export interface FailureHistory {
  readonly id: string;
  readonly failures: readonly Failure[];
  /** Newest first. */
  readonly operations: readonly FailedOperation[];
  /** The time of the status. */
  readonly nowEpochMs: number;
}

/** What all problems of a failed resource have in common. */
export function failureParts({ id, failures, operations }: FailureHistory) {
  // The time is passed as a number, for the reader's time zone.
  const texts = failedOperationTexts(operations.map(({ epochSeconds: _, ...operation }) => operation));
  return {
    cause: texts.slice(0, MAX_OPERATIONS).map(sentence).join(" ") || undefined,
    epochMs: failureEpochMs(operations[0]),
    node: failures.length === 1 ? failures[0]?.node : undefined,
    resource: id,
  };
}

export function newestFirst(operations: readonly FailedOperation[]): FailedOperation[] {
  return operations.toSorted((a, b) => (b.epochSeconds ?? 0) - (a.epochSeconds ?? 0));
}

export function failureEpochMs(operation: FailedOperation | undefined): number | undefined {
  return operation?.epochSeconds && operation.epochSeconds * 1_000;
}

export function cleanup(id: string, fix = "Correct the cause, then clear the failures.") {
  return { fix, command: commandLine("resource", "cleanup", id), needsCleanup: true } as const;
}

const PROSPECTS = {
  restart:
    "The cluster restarts it by itself, unless on-fail or a constraint forbids that. The start may be under way.",
  move: "If another node may run it, the cluster starts it there. That may be under way.",
  banned: "It is banned from every online node, so it stays down.",
};

export interface Recovery {
  /** The nodes whose fence every start waits for. A cleanup brings nothing back meanwhile. */
  readonly unfenced: readonly string[];
  /** Undefined if the resource still runs, or is not managed. */
  readonly prospect: keyof typeof PROSPECTS | undefined;
}

/** The order in which retries are worth a mention. */
const RETRY_ORDER = ["running", "scheduled", "held", "standby"];

/** The advice for failures that the cluster clears by itself. Undefined if there are none. */
export function retryFix(history: FailureHistory) {
  const rank = ({ state }: Retry) => RETRY_ORDER.indexOf(state);
  const [next] = history.failures
    .flatMap(({ retry }) => retry ?? [])
    .sort((a, b) => rank(a) - rank(b) || (a.nextEpochMs ?? 0) - (b.nextEpochMs ?? 0));
  if (next === undefined) return undefined;

  const retry = retryText(next, history.nowEpochMs);
  if (next.state !== "held") return { fix: `Correct the cause. ${retry}`, outlook: retry };
  return {
    fix: `${retry} This command tells what prevents it.`,
    outlook: retry,
    command: commandLine("resource", "why", history.id),
  };
}

export function recoveryFix(history: FailureHistory, { unfenced, prospect }: Recovery) {
  const { id } = history;
  if (unfenced.length === 0)
    return retryFix(history) ?? cleanup(id, prospect && `${PROSPECTS[prospect]} ${cleanup(id).fix}`);
  const nodes = `${named(unfenced)} ${plural(unfenced.length, "is", "are")}`;
  return { fix: `Nothing is started until ${nodes} fenced. See that problem first.` };
}
