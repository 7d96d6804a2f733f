// A CIB whose status a simulation is changing.
//
// The histories are kept in maps and written back at the end, so that recording a result does not copy a node's whole
// list of resources.

import { type Element, element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { CONNECTION_AGENT } from "../../model/agent-names.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { LOST } from "../../model/cib/remote-nodes.ts";
import { filterChildren } from "../../model/cib/sections.ts";
import { historiesOf, isLastFailure } from "../../model/history/entries.ts";
import { INCARNATION, LEFT_RUNNING } from "../../model/status/nodes.ts";
import { addScores, formatScore, INFINITY, parseScore } from "../../model/values/score.ts";
import { isActive } from "../../services/controller/status/history.ts";
import {
  formatOwner,
  hasSessionRecord,
  issuedEpoch,
  OWNER,
  ownerOf,
  remoteState,
} from "../../services/remote/node-state.ts";
import type { Agent } from "../../services/scheduler/mod.ts";
import { type FakeResult, type Recorder, withResult } from "./history-edit.ts";
import {
  editBelow,
  editNodeState,
  findNodeState,
  transientAttribute,
  withNodeDown,
  withNodeState,
  withoutPairs,
  withTransientAttribute,
} from "./status-edit.ts";

export interface DraftOptions extends Recorder {
  /** A failed start sets the fail count to INFINITY, as a failed stop always does. */
  readonly startFailureFatal: boolean;
}

/** A node's lrm_resource elements. */
interface NodeHistory {
  readonly resources: Element[];
  readonly positionById: Map<string, number>;
}

/**
 * This function and the next two update the <node_state> of a remote or guest node as the coordinator would. A session
 * is one member's ownership of the node's connection.
 */
function withSessionOpened(cib: Element, remote: string, member: string): Element {
  const { id, [INCARNATION]: incarnation = "0" } = findNodeState(cib, member)?.attributes ?? {};
  const owner = formatOwner({ member: Number(id), incarnation: Number(incarnation), epoch: issuedEpoch(cib, remote) });
  const connected = { in_ccm: "true", expected: "member", node_fenced: "0" };
  return editRecord(cib, remote, { ...connected, [OWNER]: owner, [LOST]: undefined, [LEFT_RUNNING]: undefined });
}

/** Only the owner's stop ends a session. `isBusy`: resources are still active on the node. */
function withSessionClosed(cib: Element, remote: string, member: string, isBusy: boolean): Element {
  if (ownerOf(cib, remote)?.member !== Number(findNodeState(cib, member)?.attributes["id"])) return cib;
  return editRecord(cib, remote, { in_ccm: "false", expected: isBusy ? "member" : "down", [OWNER]: undefined });
}

function withSessionFenced(cib: Element, remote: string, epochSeconds: number): Element {
  const down = { in_ccm: "false", expected: "down", node_fenced: `${epochSeconds}` };
  return editRecord(cib, remote, { ...down, [OWNER]: undefined, [LEFT_RUNNING]: undefined });
}

/**
 * Edits the attributes of the session. A state that has none, such as Pacemaker's, gets only `node_fenced`: the
 * scheduler derives the rest from the histories.
 */
function editRecord(cib: Element, remote: string, changes: Readonly<Record<string, string | undefined>>): Element {
  const state = remoteState(cib, remote);
  if (state === undefined) return cib;

  const recorded = hasSessionRecord(state) ? changes : given({ node_fenced: changes["node_fenced"] });
  return editNodeState(cib, remote, () => withAttributes(state, recorded));
}

export class StatusDraft {
  readonly #options: DraftOptions;
  /** By node name in lower case. */
  readonly #histories = new Map<string, NodeHistory>();
  #cib: Element;

  constructor(cib: Element, options: DraftOptions) {
    this.#cib = cib;
    this.#options = options;
  }

  /** Gives the node a state, which the other methods need. */
  addNode(node: string, id?: string): void {
    this.#cib = withNodeState(this.#cib, node, id);
  }

  takeDown(node: string): void {
    this.#histories.delete(node.toLowerCase());
    this.#cib = withSessionFenced(withNodeDown(this.#cib, node), node, this.#options.nowEpochSeconds);
  }

  /** Records that the node was unfenced. `attributes` are those of the unfencing action. */
  unfence(node: string, attributes: Readonly<Record<string, string>>): void {
    const records = given({
      "#node-unfenced": `${this.#options.nowEpochSeconds}`,
      "#digests-all": attributes["CRM_meta_digests_all"],
      "#digests-secure": attributes["CRM_meta_digests_secure"],
    });
    for (const [name, value] of Object.entries(records))
      this.#cib = editNodeState(this.#cib, node, (state) => withTransientAttribute(state, name, value));
  }

  fenceGuest(node: string): void {
    this.#histories.set(node.toLowerCase(), indexed([]));
    this.#cib = withSessionFenced(this.#cib, node, this.#options.nowEpochSeconds);
  }

  /** Adds a result to the history of the resource, or else to an existing one under its `alias`. */
  record(ran: FakeResult, agent: Agent, alias = ran.resource): void {
    const { resource, node } = ran;
    const { resources, positionById } = this.#historyOf(node);
    const position = positionById.get(resource) ?? positionById.get(alias) ?? resources.length;
    if (position === resources.length) positionById.set(resource, position);

    const history =
      resources[position] ??
      element("lrm_resource", { id: resource, class: agent.class, provider: agent.provider, type: agent.type });
    resources[position] = withResult(history, ran, this.#options);
    if (agent.type === CONNECTION_AGENT.type && ran.result === OCF.ok) this.#recordSession(ran);
  }

  #recordSession({ resource: remote, operation, node }: FakeResult): void {
    if (operation === "start" || operation === "migrate_from") this.#cib = withSessionOpened(this.#cib, remote, node);
    if (operation !== "stop") return;

    const histories =
      this.#histories.get(remote.toLowerCase())?.resources ?? historiesOf(findNodeState(this.#cib, remote));
    this.#cib = withSessionClosed(this.#cib, remote, node, histories.some(isActive));
  }

  forget(node: string, resource: string): void {
    const { resources } = this.#historyOf(node);
    this.#histories.set(
      node.toLowerCase(),
      indexed(resources.filter(({ attributes }) => attributes["id"] !== resource)),
    );
  }

  clearFailures(node: string, resource: string): void {
    const { resources, positionById } = this.#historyOf(node);
    const position = positionById.get(resource) ?? resources.length;
    const history = resources[position];
    if (history !== undefined) resources[position] = filterChildren(history, (entry) => !isLastFailure(entry));

    const isCount = (name: string) =>
      name.startsWith(`fail-count-${resource}#`) || name.startsWith(`last-failure-${resource}#`);
    this.#cib = editNodeState(this.#cib, node, (state) => withoutPairs(state, isCount));
  }

  /** Raises the fail count if the result is a failure, and describes the attributes that were set. */
  countFailure({ resource, operation, intervalMs, result, node }: FakeResult): string[] {
    const state = findNodeState(this.#cib, node);
    if (state === undefined || result === OCF.ok || (result === OCF.notRunning && intervalMs === 0)) return [];

    const subject = `${resource}#${operation}_${intervalMs}`;
    const isFatal = operation === "stop" || (operation === "start" && this.#options.startFailureFatal);
    const count = parseScore(transientAttribute(state, `fail-count-${subject}`) ?? "0") ?? 0;
    const values = Object.entries({
      [`fail-count-${subject}`]: formatScore(addScores(count, isFatal ? INFINITY : 1)),
      [`last-failure-${subject}`]: `${this.#options.nowEpochSeconds}`,
    });
    const counted = values.reduce((edited, [name, value]) => withTransientAttribute(edited, name, value), state);
    this.#cib = editNodeState(this.#cib, node, () => counted);
    return values.map(
      ([name, value]) => `Injecting attribute ${name}=${value} into /node_state '${state.attributes["id"]}'`,
    );
  }

  toCib(): Element {
    let cib = this.#cib;
    for (const [node, { resources }] of this.#histories) {
      cib = editNodeState(cib, node, (state) => {
        const path = [element("lrm", { id: state.attributes["id"] }), element("lrm_resources")];
        return editBelow(state, path, (list) => withChildren(list, [...resources]));
      });
    }
    return cib;
  }

  #historyOf(node: string): NodeHistory {
    const known = this.#histories.get(node.toLowerCase());
    if (known !== undefined) return known;

    const history = indexed([...historiesOf(findNodeState(this.#cib, node))]);
    this.#histories.set(node.toLowerCase(), history);
    return history;
  }
}

function indexed(resources: Element[]): NodeHistory {
  const positions = resources.map(({ attributes }, position) => [attributes["id"] ?? "", position] as const);
  // Of two histories with one id, the scheduler reads the first.
  return { resources, positionById: new Map(positions.reverse()) };
}
