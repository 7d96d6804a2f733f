// Computes the view and the quorum of the nodes that remain after a loss, with the kernel's own vote counting.

import { coordinatorOf, type NodeId } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import type { QuorumVerdict } from "../../kernel/quorum/types.ts";
import { evaluateQuorum } from "../../kernel/quorum/votes.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { TWO_NODE_REMEDY } from "../../model/two-nodes.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { quorumUnder } from "../../services/validation.ts";
import type { QuorumOutlook } from "./types.ts";

/** A report of a node that has joined. */
export type JoinedReport = StatusReport & { readonly standing: QuorumState };

export interface NamedNode {
  readonly id: NodeId;
  readonly name: string;
}

export interface Survivors {
  readonly nodes: readonly NamedNode[];
  /** Before the lost node is fenced. */
  readonly standing: QuorumState;
  /** They may start services only once the lost node is fenced, as in a two-node cluster. */
  readonly needsFence: boolean;
  readonly outlook: QuorumOutlook;
}

export function membersOf({ nodes, standing }: JoinedReport): NamedNode[] {
  return nodes.filter(({ id }) => standing.view.members.some((member) => member.id === id));
}

export function survivorsOf(report: JoinedReport, moment: Moment, lost: NamedNode): Survivors {
  const before = report.standing;
  const view = { ...before.view, members: before.view.members.filter(({ id }) => id !== lost.id) };
  const nodes = membersOf(report).filter(({ id }) => id !== lost.id);
  const verdict = countVotes(report, moment, view);
  const quorate = verdict.quorate && before.quorate;
  const isElected = before.coordinator === lost.id && nodes.length > 0;
  const coordinator = isElected ? coordinatorOf(view) : before.coordinator;
  const { votes, expectedVotes } = verdict;
  return {
    nodes,
    standing: { ...before, view, coordinator, quorate, primary: quorate && verdict.primary, votes, missing: [] },
    needsFence: !verdict.primary,
    outlook: { ...describe(report, moment, verdict, nodes), votes, expectedVotes },
  };
}

function countVotes(report: JoinedReport, moment: Moment, view: QuorumState["view"]): QuorumVerdict {
  const { standing, arbiter } = report;
  const settings = {
    nodes: report.nodes,
    expectedVotes: standing.expectedVotes - (view.backendVotes?.device ?? 0),
    twoNode: report.quorum?.twoNode ?? false,
    autoTieBreaker: report.quorum?.autoTieBreaker ?? false,
    // Only matters at a start of the whole cluster.
    waitForAll: false,
    acceptLoss: report.acceptsLoss,
  };
  const config = quorumUnder(report.cib, settings, moment);
  const promised = { promisedPrimary: 1, promisedMembers: standing.view.members, intact: true, fenced: [] };
  const states = view.members.map(({ id, incarnation }) => ({ id, incarnation, ...promised }));
  const isGranted = arbiter?.votes === true && arbiter.reachable !== false;
  return evaluateQuorum(config, view, states, { register: config.arbiter ?? "", number: Number(isGranted), text: "" });
}

function describe(
  report: JoinedReport,
  moment: Moment,
  { quorate, votes, expectedVotes, quorumVotes, arbiter }: QuorumVerdict,
  nodes: readonly NamedNode[],
): Pick<QuorumOutlook, "code" | "text"> {
  const count = `${votes} of ${expectedVotes} votes`;
  if (!report.standing.quorate) return { code: "already-lost", text: "The cluster has no quorum even now." };
  if (nodes.length === 0) return { code: "last-node", text: "No other node is online." };
  if (quorate) {
    const isTie = votes < quorumVotes && report.standing.view.backendVotes?.device === undefined;
    const help = votes >= quorumVotes ? "" : `, with the ${isTie ? "tie breaker" : "quorum device"}`;
    const how = arbiter === "granted" ? ", with the arbiter" : report.quorum?.twoNode ? ", by the two-node rule" : help;
    return { code: "kept", text: `Quorum is kept: ${count}${how}.` };
  }
  if (report.quorum === undefined && arbiter === "none" && votes * 2 === expectedVotes) {
    const text = `${count} remain. ${report.node.name} runs an older release, which does not report whether that is a quorum.`;
    return { code: "unknown", text };
  }
  const policy = propertiesOf(report.cib, moment).noQuorumPolicy;
  const loss = `Quorum is lost: ${count} remain, and ${quorumVotes} are needed (no-quorum-policy is ${policy}).`;
  return { code: "lost", text: `${loss} ${remedy(report, arbiter)}` };
}

function remedy(report: JoinedReport, arbiter: QuorumVerdict["arbiter"]): string {
  if (arbiter === "wanted") return 'The arbiter would decide, but is not available. "systole status" says why.';
  const members = membersOf(report);
  const offline = report.nodes.filter((node) => node.votes > 0 && !members.includes(node));
  if (offline.length > 0) return `Start ${offline.map(({ name }) => name).join(", ")}.`;
  return report.nodes.length === 2 ? TWO_NODE_REMEDY : "Add a node, or distribute the votes evenly.";
}
