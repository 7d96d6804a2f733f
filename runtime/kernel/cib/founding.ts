// The part of view formation that concerns eras: what a member reports, whether the view founds one, and its first
// entry.
//
// A view that may lack an acknowledged change, after a restore or a recovery, founds a new era. "The founding" in
// ../quorum/eras.md explains how.

import type { NodeId, View } from "../membership/view.ts";
import type { EraReport, LogEntry } from "../messages.ts";
import { given } from "../objects.ts";
import { configuredVotes } from "../quorum/effective.ts";
import { eraId, isRestored } from "../quorum/era.ts";
import type { EraConflict } from "../quorum/era-choice.ts";
import { START_OVERRIDE_COMMAND } from "../quorum/recovery.ts";
import type { QuorumConfig } from "../quorum/types.ts";
import { nameOf } from "../quorum/votes.ts";
import type { CarriedState } from "./carried.ts";
import type { Element } from "./element.ts";
import type { LogState } from "./log.ts";
import { makePatchset } from "./patchset.ts";
import { evaluateStates, type MemberStates, type Rivalry, startsFromBackup } from "./selection.ts";
import { versionOf, withVersion } from "./version.ts";

export interface Founding {
  /** The ids of the eras that the new one descends from, ending with its own. */
  readonly eras: readonly string[];
  readonly members: readonly NodeId[];
  /** If present, only these nodes keep their votes. */
  readonly survivors?: readonly NodeId[];
  /** The arbiter's register names this view. Otherwise it knows nothing of the era, and loses its vote. */
  readonly isRegistered: boolean;
  /** The operator has accepted that the log lacks changes. */
  readonly isRecovery?: boolean;
}

/** Reads and writes the eras of a document. */
export interface EraRecords {
  read(document: Element): readonly string[];
  found(document: Element, founding: Founding): Element;
}

interface FormingView {
  readonly view: View;
  readonly log: LogState;
  readonly carried: CarriedState;
  readonly quorum: (cib: Element) => QuorumConfig;
  readonly nowMs: () => number;
  readonly rivalry: Rivalry | undefined;
}

export function eraReport(records: EraRecords, { view, log, carried, quorum, nowMs, rivalry }: FormingView): EraReport {
  const config = quorum(log.document);
  const elapsedMs = (sinceMs: number | undefined) =>
    sinceMs === undefined ? undefined : Math.max(0, Math.floor(nowMs() - sinceMs));
  return {
    eras: records.read(log.document),
    votes: view.members.map(({ id }) => config.nodes.find((node) => node.id === id)?.votes ?? 0),
    allVotes: configuredVotes(config),
    ...given({
      backup: isRestored(log.position) ? [...log.recent.keys()].at(-1) : undefined,
      primaryForMs: elapsedMs(carried.primarySinceMs),
      chosenAgoMs: elapsedMs(carried.override?.chosenMs),
    }),
    // The members of a divided view omit `awaitsChoice`, which would divide their part again.
    ...(carried.awaitsChoice && rivalry === undefined && { awaitsChoice: true }),
  };
}

/** Whether the view, if it becomes primary, may lack an acknowledged change, and so founds an era. */
export function foundsEra(config: QuorumConfig, { view, carried }: FormingView, states: MemberStates): boolean {
  if (startsFromBackup(states) || [...states.values()].some(({ displaced }) => displaced?.intact)) return true;
  if (carried.override === undefined) return false;

  return !evaluateStates(config, view, states, { fenced: carried.fenced, startOverride: false }).primary;
}

/** The eras of all members, and those that a member has promised to found, but has not adopted. */
export function precedingEras(states: MemberStates): string[] {
  return [...states.values()].flatMap(({ era, position, displaced }) => {
    const stored = displaced ?? position;
    const interrupted = stored.promisedPrimary > stored.adoptedPrimary ? [eraId(stored)] : [];
    return [...era.eras, ...interrupted];
  });
}

/** The entry that leads from `log` to the document `founded`. */
export function foundingEntry(
  { document, position }: LogState,
  founded: Element,
  origin: Pick<LogEntry, "primaryNumber" | "requestId" | "who" | "epochMs">,
): LogEntry {
  const version = versionOf(document);
  const patchset = makePatchset(document, withVersion(founded, { ...version, epoch: version.epoch + 1 }));
  return { ...origin, index: position.index + 1, why: "a new era begins", patchset, durable: true };
}

/** Explains a conflict of eras to the operator, and says whether this node's part must wait. */
export function rivalryOf({ parts, firstContinues }: EraConflict, self: NodeId, config: QuorumConfig): Rivalry {
  const names = parts.map((part) => part.map((id) => nameOf(config, id)).join(", "));
  const sides = names.length > 1 ? names : [...names, "nodes that have been here before"];
  const text =
    `The configurations on ${sides.join(" and on ")} were recovered or restored separately, and each may have changes that the other lacks. ` +
    `${firstContinues ? `Only the one on ${names[0]} is in use` : "Nothing is started"} until you choose. ` +
    `Run "${START_OVERRIDE_COMMAND}" on a node whose configuration is to stay. The others keep a copy of theirs, and rejoin.`;
  return { text, waits: !firstContinues || parts[0]?.includes(self) !== true };
}
