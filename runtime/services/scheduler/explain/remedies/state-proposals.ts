// Proposals to change a node's state, and to clear the failures on it.

import { childrenNamed, type Element, element } from "../../../../kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../../../kernel/messages.ts";
import { isPlainState, OCF } from "../../../../model/cib/ocf-codes.ts";
import { baseId } from "../../../../model/cib/resources.ts";
import { maintenanceEdits, onlineEdits, standbyEdits } from "../../../../model/edits/cluster.ts";
import { stepTo } from "../../../../model/edits/plan.ts";
import { ENTRY, recordedResult } from "../../../../model/history/entries.ts";
import { isLocked } from "../../../../model/records/shutdown-lock.ts";
import { type Proposal, propose, type RemedySubject } from "./proposal.ts";

/** Bounds the failed resources considered as the cause of an on-fail=standby. */
const MAX_FAILED = 4;

const STATES = ["status", "node_state"];
const ENTRIES = ["configuration", "nodes", "node"];
const PAIRS = ["instance_attributes", "nvpair"];
const TRANSIENT_PAIRS = ["transient_attributes", ...PAIRS];
const HISTORIES = ["lrm", "lrm_resources", "lrm_resource"];

interface Located extends Element {
  readonly path: CibPath;
}

/** The descendants that these element names lead to. */
function below(parent: Located | undefined, [name, ...rest]: readonly string[]): Located[] {
  if (parent === undefined) return [];
  if (name === undefined) return [parent];
  return childrenNamed(parent, name).flatMap((one) => below({ path: [...parent.path, stepTo(one)], ...one }, rest));
}

function ofNode({ cib, node }: RemedySubject, section = STATES): Located | undefined {
  return below({ path: [], ...cib }, section).find(({ attributes }) => attributes["id"] === node.id);
}

function deletion({ path }: Located): CibEdit {
  return { edit: "delete", path };
}

function isOf(primitives: readonly string[], id = ""): boolean {
  return primitives.includes(id) || primitives.includes(baseId(id));
}

function isFailure(entry: Element): boolean {
  return !isPlainState(recordedResult(entry) ?? OCF.ok);
}

function failCounts({ primitives }: RemedySubject, state: Located | undefined): Located[] {
  const resourceOf = ({ attributes: { name = "" } }: Element) => /^fail-count-([^#]+)/.exec(name)?.[1];
  return below(state, TRANSIENT_PAIRS).filter((pair) => isOf(primitives, resourceOf(pair)));
}

function histories({ primitives }: RemedySubject, state: Located | undefined): Located[] {
  return below(state, HISTORIES).filter(({ attributes }) => isOf(primitives, attributes["id"]));
}

function cleanup(edits: readonly CibEdit[], text: string, id: string, node: string): Proposal[] {
  const proposals = propose(edits, text, ["resource", "cleanup", id, "--node", node]);
  return proposals.map((proposal) => ({ ...proposal, cleansUp: node }));
}

export function clearFailCount(subject: RemedySubject): Proposal[] {
  const { id, node } = subject;
  const edits = failCounts(subject, ofNode(subject)).map(deletion);
  return cleanup(edits, `clear the fail-count of ${id} on ${node.name}`, id, node.name);
}

/** A hard failure remains in the history. The same cleanup also clears its fail-count. */
export function clearHistory(subject: RemedySubject): Proposal[] {
  const { id, node } = subject;
  const text = `correct what failed on ${node.name}, then clear the history of ${id} there`;
  const state = ofNode(subject);
  const recorded = histories(subject, state);
  if (recorded.length === 0) return [];

  return cleanup([...recorded, ...failCounts(subject, state)].map(deletion), text, id, node.name);
}

/** Another resource's failure with on-fail=standby bans the node for as long as it is in the history. */
export function clearUnrelatedFailures(subject: RemedySubject): Proposal[] {
  const { name } = subject.node;
  const related = subject.neighbours.flatMap(({ primitives }) => primitives);
  const proposals = below(ofNode(subject), HISTORIES).flatMap((history) => {
    const { id = "" } = history.attributes;
    if (isOf(related, id) || !history.children.some(isFailure)) return [];
    return cleanup([deletion(history)], `clear the history of ${id} on ${name}`, id, name);
  });
  return proposals.slice(0, MAX_FAILED);
}

/** A failed stop blocks the resource, on whichever node it happened. It probably still runs there. */
export function clearFailedStops(subject: RemedySubject): Proposal[] {
  const isFailedStop = (entry: Element) => entry.attributes["operation"] === "stop" && isFailure(entry);
  const running = { operation: "monitor", "rc-code": `${OCF.ok}` };

  return below({ path: [], ...subject.cib }, STATES).flatMap((state) => {
    const edits = histories(subject, state).flatMap((history): CibEdit[] => {
      const [first, ...more] = below(history, [ENTRY]).filter(isFailedStop);
      return first === undefined ? [] : [{ edit: "set", path: first.path, attributes: running }, ...more.map(deletion)];
    });
    if (edits.length === 0) return [];

    const { id = "", uname = id } = state.attributes;
    const text = `clean up after the failed stop of ${subject.id} on ${uname}`;
    return cleanup([...edits, ...failCounts(subject, state).map(deletion)], text, subject.id, uname);
  });
}

export function releaseShutdownLock(subject: RemedySubject): Proposal[] {
  return below({ path: [], ...subject.cib }, STATES).flatMap((state) => {
    const { id = "", uname = id } = state.attributes;
    const edits = histories(subject, state).filter(isLocked).map(deletion);
    return cleanup(edits, `release the shutdown lock of ${subject.id} on ${uname}`, subject.id, uname);
  });
}

export function standby({ cib, node: { name } }: RemedySubject): Proposal[] {
  return propose(standbyEdits(cib, name), `put ${name} in standby`, ["standby", name]);
}

/**
 * Whether the attribute is the maintenance of a node that has left, as for an upgrade. That ends when the node returns.
 * Without it, the node would be fenced for the services that it has left running.
 */
function isUpgradeMaintenance(state: Element | undefined, { attributes }: Element): boolean {
  return attributes["name"] === "maintenance" && state?.attributes["in_ccm"] === "false";
}

/** Ends standby and maintenance, and deletes health attributes. */
export function makeAvailable(subject: RemedySubject): Proposal[] {
  const { cib } = subject;
  const node = subject.node.name;
  const state = ofNode(subject);
  const transient = below(state, TRANSIENT_PAIRS).flatMap((pair) => {
    const { name = "", value = "" } = pair.attributes;
    if (name !== "standby" && name !== "maintenance" && !name.startsWith("#health")) return [];
    if (isUpgradeMaintenance(state, pair)) return [];

    const text = `delete the attribute ${name}=${value} of ${node}`;
    return propose([deletion(pair)], text, ["attribute", "delete", node, name, "--transient"]);
  });
  const permanent = below(ofNode(subject, ENTRIES), PAIRS).flatMap((pair) => {
    const { name = "" } = pair.attributes;
    if (!name.startsWith("#health")) return [];
    return propose([deletion(pair)], `delete the attribute ${name} of ${node}`, ["attribute", "delete", node, name]);
  });

  const managed = maintenanceEdits(cib, false, node);
  return [
    ...propose(onlineEdits(cib, node), `take ${node} out of standby`, ["online", node]),
    ...propose(managed, `end the maintenance of ${node}`, ["maintenance", "off", "--node", node]),
    ...transient,
    ...permanent,
  ];
}

/** Brings back a node that is offline or shutting down. */
export function join(subject: RemedySubject): Proposal[] {
  const { id, name, element: entry } = subject.node;
  // A remote node is online when its connection runs.
  if (entry === undefined || entry.attributes["type"] === "remote") return [];

  const state = ofNode(subject);
  const keepsAway = (pair: Element) =>
    ["shutdown", "terminate"].includes(pair.attributes["name"] ?? "") || isUpgradeMaintenance(state, pair);
  const edits = below(state, TRANSIENT_PAIRS).filter(keepsAway).map(deletion);
  const member = { uname: name, in_ccm: "true", crmd: "online", join: "member", expected: "member" };
  if (state === undefined)
    edits.push({ edit: "put", parent: [{ name: "status" }], element: element("node_state", { id, ...member }) });
  else if (Object.entries(member).some(([key, value]) => state.attributes[key] !== value))
    edits.push({ edit: "set", path: state.path, attributes: member });
  return propose(edits, `start Systole on ${name}, so that it joins the cluster`);
}
