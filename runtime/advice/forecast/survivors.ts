// Computes the view and the quorum of the nodes that remain after a loss, with the kernel's own vote counting.

import { coordinatorOf, type NodeId } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { engineRemedy, lacksEngineQuorum } from "../../kernel/quorum/backend-votes.ts";
import { effectiveQuorum, holdsQuorumAlone } from "../../kernel/quorum/effective.ts";
import type { QuorumConfig } from "../../kernel/quorum/types.ts";
import { runsServices } from "../../kernel/quorum/unfenced.ts";
import type { QuorumVerdict } from "../../kernel/quorum/verdict.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import type { RemoteNode } from "../../model/cib/remote-nodes.ts";
import { isUnfenced } from "../../model/cib/unfenced-mode.ts";
import { recordedRules } from "../../model/records/quorum.ts";
import { TWO_NODE_REMEDY, UNFENCED_REMEDY } from "../../model/two-nodes.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { Observation } from "../../protocol/peer/readiness.ts";
import { remainingView, verdictAfterLoss } from "../../services/quorum-after-loss.ts";
import { quorumUnder } from "../../services/validation.ts";
import type { QuorumOutlook, Remark } from "./types.ts";

/** A report of a node that has joined. */
export type JoinedReport = StatusReport & { readonly standing: QuorumState };

export interface QuorumInput {
  readonly report: JoinedReport;
  readonly moment: Moment;
  /** What the members that responded have observed. For the others, what the reporting node knows is used. */
  readonly observations?: readonly Observation[] | undefined;
}

export interface NamedNode {
  readonly id: NodeId;
  readonly name: string;
}

/** A member, or else a remote or guest node. */
export interface LostNode {
  readonly name: string;
  readonly id?: NodeId;
  readonly remote?: RemoteNode;
}

export interface Survivors {
  readonly nodes: readonly NamedNode[];
  /** Their view and quorum before the lost node is fenced. */
  readonly standing: QuorumState;
  /** They may start services only once the lost node is fenced, as in a two-node cluster. */
  readonly needsFence: boolean;
  readonly outlook: QuorumOutlook;
  readonly doubts: readonly Remark[];
}

export function membersOf({ nodes, standing }: JoinedReport): NamedNode[] {
  return nodes.filter(({ id }) => standing.view.members.some((member) => member.id === id));
}

/**
 * Counts the votes without the lost node, and without the members in `alsoGone`. The arbiter counts unless it is known
 * to be unreachable from the coordinator of the remaining nodes. If that is not known either way, a quorum that needs
 * the arbiter comes with a doubt.
 */
export function survivorsOf(input: QuorumInput, lost: LostNode, alsoGone: readonly NamedNode[] = []): Survivors {
  const { report, moment, observations } = input;
  const before = report.standing;
  const remains = (id: NodeId): boolean => id !== lost.id && alsoGone.every((gone) => gone.id !== id);
  const view = remainingView(before, remains);
  const nodes = membersOf(report).filter(({ id }) => remains(id));
  const isElected = !remains(before.coordinator) && nodes.length > 0;
  const coordinator = isElected ? coordinatorOf(view) : before.coordinator;

  // The coordinator of the remaining nodes is the one that asks the arbiter.
  const asker = nodes.find(({ id }) => id === coordinator)?.name;
  const observed = observations?.find(({ node }) => node === asker);
  const reachesArbiter = observed === undefined ? report.arbiter?.reachable : observed.reachesArbiter;
  const isGranted = report.arbiter?.votes === true && reachesArbiter !== false;
  const verdict = verdictAfterLoss(quorumConfigOf(report, moment), before, view, isGranted);
  const isUnverified = reachesArbiter === undefined || (observed === undefined && asker !== report.node.name);
  const doubt = { code: "arbiter-unasked", text: `It is unknown whether ${asker} reaches the arbiter.` };

  const objection = before.quorate ? engineObjection(report, moment, verdict) : undefined;
  const quorate = verdict.quorate && before.quorate && objection?.code !== "lost";
  const { votes, expectedVotes } = verdict;
  return {
    nodes,
    standing: { ...before, view, coordinator, quorate, primary: quorate && verdict.primary, votes, missing: [] },
    needsFence: lost.remote === undefined && !runsServices(verdict),
    outlook: { ...(objection ?? describe(report, moment, verdict, nodes)), votes, expectedVotes },
    doubts: verdict.arbiter === "granted" && isUnverified ? [doubt] : [],
  };
}

/** Whether the node has quorum when it starts while all others are down. */
export function startsAlone({ report, moment }: QuorumInput, { id }: NamedNode): boolean {
  if (isUnfenced(report.cib)) return true;
  const waits = report.quorum.waitForAll && report.nodes.length > 1;
  const coldView = { ...report.standing.view, members: [] };
  return !waits && holdsQuorumAlone(effectiveQuorum(quorumConfigOf(report, moment), coldView), [id]);
}

/** The quorum settings in effect. If the CIB has no recorded rules, they are taken from the report. */
export function quorumConfigOf(report: JoinedReport, moment: Moment): QuorumConfig {
  const { expectedVotes, view } = report.standing;
  const settings = {
    nodes: report.nodes,
    expectedVotes: expectedVotes - (view.backendVotes?.device ?? 0),
    mode: reportedMode(report),
    // Only matters at a start of the whole cluster.
    waitForAll: false,
    acceptLoss: report.acceptsLoss,
  };
  return quorumUnder(report.cib, settings, moment);
}

function reportedMode({ quorum, arbiter }: JoinedReport): QuorumConfig["mode"] {
  if (quorum?.twoNode) return "fence";
  if (quorum?.autoTieBreaker) return "lowest-id";
  return arbiter === undefined ? "majority" : "arbiter";
}

/** Why Corosync, if it is the backend, may deny a quorum that the kernel counts. Both must agree. */
function engineObjection(
  report: JoinedReport,
  moment: Moment,
  { quorate, unfenced, votes, expectedVotes }: QuorumVerdict,
): Pick<QuorumOutlook, "code" | "text"> | undefined {
  const engine = report.standing.view.backendVotes;
  if (!quorate || unfenced || !lacksEngineQuorum(engine, votes)) return undefined;

  const count = `${votes} of ${expectedVotes} votes remain`;
  const fix = engineRemedy(quorumConfigOf(report, moment).mode, engine);
  return fix === undefined
    ? { code: "unknown", text: `${count}. That is a quorum only if corosync.conf has "auto_tie_breaker: 1" too.` }
    : { code: "lost", text: `Quorum is lost: ${count}, and Corosync gives no quorum to a half. ${fix}` };
}

function describe(
  report: JoinedReport,
  moment: Moment,
  verdict: QuorumVerdict,
  nodes: readonly NamedNode[],
): Pick<QuorumOutlook, "code" | "text"> {
  const { quorate, votes, expectedVotes, quorumVotes, arbiter } = verdict;
  const count = `${votes} of ${expectedVotes} votes`;
  if (!report.standing.quorate) return { code: "already-lost", text: "The cluster has no quorum even now." };
  if (nodes.length === 0) return { code: "last-node", text: "No other node is online." };
  if (verdict.unfenced) return { code: "kept", text: `The unfenced mode continues with ${count}.` };

  if (quorate) {
    const isTie = votes < quorumVotes && report.standing.view.backendVotes?.device === undefined;
    const help = votes >= quorumVotes ? "" : `, with the ${isTie ? "tie breaker" : "quorum device"}`;
    const { twoNode } = effectiveQuorum(quorumConfigOf(report, moment), report.standing.view);
    const how = arbiter === "granted" ? ", with the arbiter" : twoNode ? ", by the two-node rule" : help;
    return { code: "kept", text: `Quorum is kept: ${count}${how}.` };
  }

  const policy = propertiesOf(report.cib, moment).noQuorumPolicy;
  const loss = `Quorum is lost: ${count} remain, and ${quorumVotes} are needed (no-quorum-policy is ${policy}).`;
  return { code: "lost", text: `${loss} ${remedy(report, arbiter)}` };
}

function remedy(report: JoinedReport, arbiter: QuorumVerdict["arbiter"]): string {
  if (arbiter === "wanted") return 'The arbiter would decide, but is not available. "systole status" says why.';
  if (report.standing.view.backendVotes?.device === 0) return "The quorum device would decide, but gives no vote.";
  const members = membersOf(report);
  const offline = report.nodes.filter((node) => node.votes > 0 && !members.includes(node));
  if (offline.length > 0) return `Start ${offline.map(({ name }) => name).join(", ")}.`;
  if (recordedRules(report.cib)?.mode === "arbiter" && report.nodes.length === 2)
    return 'The arbiter has no vote. "systole status" says why.';
  return report.nodes.length === 2
    ? `${TWO_NODE_REMEDY} ${UNFENCED_REMEDY}`
    : "Add a node, or distribute the votes evenly.";
}
