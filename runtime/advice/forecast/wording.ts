// The sentences of a what-if report, shared by the command and the console.

import { abridged, listed, plural } from "../../model/values/wording.ts";
import type { ServiceChange } from "./changes.ts";
import { type Effect, type EffectKind, type Estimate, isFailure, type NodeLoss } from "./types.ts";

const MAX_NAMES = 3;

export function someNames(names: readonly string[]): string {
  return names.length > MAX_NAMES + 1 ? abridged(names, MAX_NAMES) : listed(names);
}

export function estimate(durationMs: number, isLowerBound: boolean): Estimate {
  const seconds = durationMs < 10_000 ? Math.round(durationMs / 100) / 10 : Math.round(durationMs / 1_000);
  const time = seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
  const rough = isLowerBound ? "unknown" : "under 0.1 s";
  return { durationMs, isLowerBound, text: seconds === 0 ? rough : `${isLowerBound ? "at least" : "about"} ${time}` };
}

export function effectText({ kind, from, to, running }: ServiceChange, lost: string): string {
  const source = someNames(from);
  const target = someNames(to);
  const texts: Readonly<Record<EffectKind, string>> = {
    down: from.includes(lost) ? "stays down" : `stops on ${source}`,
    unpromoted: "has no working primary",
    stalled: "accepts no writes",
    promoted: `is promoted on ${target}`,
    moved: `moves from ${source} to ${target}`,
    restarted: `restarts on ${source}`,
    reduced: `keeps running on ${someNames(running)}`,
  };
  return texts[kind];
}

/**
 * The outcome of one loss. `blockage` names a failing fence of another node, for which every start waits.
 * `withoutPrimary`: the services that lack a primary even before the loss.
 */
export function lossSummary(
  { quorum, fencing, effects }: Pick<NodeLoss, "quorum" | "fencing" | "effects">,
  canRecover: boolean,
  blockage: string | undefined,
  withoutPrimary: readonly string[],
): string {
  const outages = effects.filter(isFailure);
  const names = someNames(outages.map(({ resource }) => resource));
  if (!canRecover) {
    const ofLoss = quorum.code === "kept" ? fencingCause(fencing.code) : QUORUM_CAUSES[quorum.code];
    const cause = blockage === undefined ? ofLoss : `The ${blockage}`;
    if (outages.length === 0) return `${cause}, so no service could be started or recovered afterwards.`;
    return `${cause}, so ${names} ${plural(outages.length, "is", "are")} down.`;
  }

  // A missing primary is named first, because the services that need it are down only for that reason.
  const first = outages.find(({ kind }) => kind === "unpromoted") ?? outages[0];
  if (first === undefined && withoutPrimary.length === 0) return recoverySummary(effects);
  if (first === undefined)
    return `${someNames(withoutPrimary)} ${plural(withoutPrimary.length, "has", "have")} no primary even now.`;

  // A reason that quotes an agent can have sentences of its own.
  const reasons = first.reasons.map(({ text }) => text);
  const because = reasons.some((text) => text.includes(". ")) ? reasons.join("; ") : someNames(reasons);
  const cause = `${first.resource} ${first.text}, because ${because}.`;
  return outages.length > 1 ? `${names} do not recover. ${cause}` : cause;
}

const QUORUM_CAUSES = {
  lost: "Quorum is lost",
  "already-lost": "There is no quorum",
  "last-node": "No other node is online",
  unknown: "Quorum may be lost",
} as const;

function fencingCause(code: NodeLoss["fencing"]["code"]): string {
  if (code === "disabled") return "Fencing is disabled and no majority remains";
  if (code === "no-device") return "There is no fence device";
  if (code === "device-stopped") return "Its fence device is stopped";
  return code === "device-failing" ? "Its fence device fails" : "It cannot be fenced";
}

function recoverySummary(effects: readonly Effect[]): string {
  const clause = (kind: EffectKind, plural: string): string[] => {
    const same = effects.filter((effect) => effect.kind === kind);
    const names = same.map(({ resource }) => resource);
    if (same.length < 2) return same.map(({ resource, text }) => `${resource} ${text}`);
    return [`${names.length > MAX_NAMES ? `${names.length} services` : someNames(names)} ${plural}`];
  };
  const clauses = [
    ...clause("promoted", "are promoted"),
    ...clause("moved", "move"),
    ...clause("restarted", "restart"),
  ];
  if (clauses.length > 0) return `${clauses.join("; ")}.`;
  return effects.some(({ isByDesign }) => isByDesign)
    ? "Only what by design cannot fail over is interrupted."
    : "No service is interrupted.";
}

/** `pinned`: the services that by design cannot fail over. */
export function reportSummary(
  losses: readonly Pick<NodeLoss, "node" | "verdict">[],
  pinned: readonly string[],
): string {
  const limit = pinned.length === 0 ? "" : ` By design, ${someNames(pinned)} cannot fail over.`;
  return verdictSentence(losses) + limit;
}

function verdictSentence(losses: readonly Pick<NodeLoss, "node" | "verdict">[]): string {
  const nodesWith = (wanted: NodeLoss["verdict"]) =>
    losses.filter(({ verdict }) => verdict === wanted).map(({ node }) => node);
  const fatal = nodesWith("fails");
  const doubtful = nodesWith("unknown");
  const [first, second] = losses;
  if (second !== undefined && fatal.length === losses.length) return "The cluster cannot afford to lose any node.";
  if (fatal.length > 0) return `The cluster does not survive the loss of ${anyOf(fatal)}.`;
  if (doubtful.length > 0) return `It is unknown whether the cluster survives the loss of ${anyOf(doubtful)}.`;
  return `The cluster survives the loss of ${second === undefined ? first?.node : "any one node"}.`;
}

function anyOf(nodes: readonly string[]): string {
  if (nodes.length > MAX_NAMES + 1) return `any of ${nodes.length} nodes: ${someNames(nodes)}`;
  return nodes.length < 2 ? nodes.join("") : `${nodes.slice(0, -1).join(", ")} or ${nodes.at(-1)}`;
}
