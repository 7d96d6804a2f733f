// Carries out a request on the running cluster, through the client library.
//
// The request applies to the CIB as cibadmin shows it (presentation.ts), and is computed again if the configuration changes meanwhile. A replacement
// cannot be computed again, so it is compared with the version that it was made from.

import { refuseRedacted } from "../../client/change/agent-check.ts";
import { Change } from "../../client/change/change.ts";
import { checkVetoes } from "../../client/change/veto.ts";
import { readDocumentOfVersion } from "../../client/cib/history.ts";
import { queryCib, type Session } from "../../client/session.ts";
import { diffElements } from "../../kernel/cib/diff.ts";
import { childNamed, type Element, element, sameElement, withChildren } from "../../kernel/cib/element.ts";
import { compareVersions, formatVersion, statusOf, versionOf } from "../../kernel/cib/version.ts";
import type { CibEdit, CibVersion } from "../../kernel/messages.ts";
import { configuredNodes, mapChildren } from "../../model/cib/sections.ts";
import { type EditPlan, plan } from "../../model/edits/plan.ts";
import { recordName, safetyChanges } from "../../model/records/safety-state.ts";
import type { LocalNode, ToolContext } from "../context.ts";
import { keepAgentValues } from "./agent-values.ts";
import { callFailed } from "./failures.ts";
import { requireVersion } from "./patch.ts";
import { toStored, withClusterProperties, withoutRecords } from "./presentation.ts";
import { type CibRequest, requireNotOlder, transformed } from "./request.ts";
import { type AttributeChange, statusChanges } from "./status-changes.ts";
import { summarize } from "./summary.ts";

/** The attributes of <cib> that a request can set. The cluster writes the others. */
const SETTABLE = ["admin_epoch", "validate-with"];
/** With the version, these tell a copy of the cluster's CIB from a file whose epoch has risen offline. */
const STAMPS = ["cib-last-written", "update-origin", "update-client"];

interface Facts {
  readonly request: CibRequest;
  readonly clusterName: string;
  readonly members: LocalNode["nodes"];
  /** The stored CIB from which the input was made, if the history has it. */
  readonly base: Element | undefined;
}

interface Computed extends EditPlan {
  readonly attributes: readonly AttributeChange[];
  /** As cibadmin would show it. */
  readonly wanted: Element;
}

export async function changeCluster(context: ToolContext, tool: string, request: CibRequest): Promise<void> {
  const session = await context.process().session();
  const node = await context.localNode();
  const base = await baseOf(session, request);
  const facts = { request, clusterName: session.hello.cluster, members: node.nodes, base };
  let last: Computed | undefined;
  const change = new Change(session, {
    edit: (stored) => {
      last = compute(stored, facts);
      return last;
    },
    force: request.force,
    forceRemoval: request.force,
  });
  const warn = (text: string): void => context.printError(`${tool}: warning: ${text}\n`);
  const onProgress = ({ text }: { readonly text: string }): void => warn(text);
  const { before } = await change.draft();
  // A transient attribute can put a node in standby.
  if (last !== undefined && last.attributes.length > 0) await checkVetoes(session, before, last.wanted, { onProgress });
  const { notes, warnings, deferred } = await change.apply({ reason: tool, onProgress });
  for (const { node: target, name, value } of last?.attributes ?? []) await node.setAttribute(target, name, value, 0);
  for (const text of [...notes, ...warnings, ...deferred]) warn(text);
}

async function baseOf(session: Session, { origin, source }: CibRequest): Promise<Element | undefined> {
  const version = source ?? (origin && versionOf(origin.cib));
  if (version === undefined) return undefined;
  const { cib, version: present } = await queryCib(session);
  const base = compareEpochs(version, present) === 0 ? cib : await readDocumentOfVersion(session, version);
  const isCopy = STAMPS.every((name) => origin === undefined || origin.cib.attributes[name] === base?.attributes[name]);
  return isCopy ? base : undefined;
}

/** Each result of an operation raises num_updates, so that is no reason to refuse a change of the configuration. */
const epochsOf = (version: CibVersion): CibVersion => ({ ...version, numUpdates: 0 });
const compareEpochs = (a: CibVersion, b: CibVersion): number => compareVersions(epochsOf(a), epochsOf(b));
const configurationOf = (cib: Element): Element => childNamed(cib, "configuration") ?? element("configuration");

function compute(stored: Element, facts: Facts): Computed {
  const { request, clusterName } = facts;
  const shown = withoutRecords(withClusterProperties(stored, clusterName));
  refuseOutdated(stored, facts);
  const result = transformed(shown, request);
  // The status section of a whole CIB is a snapshot, not a request.
  const wanted = request.origin?.isWhole ? withChildren(result, [configurationOf(result), statusOf(shown)]) : result;
  const { attributes, edits: statusEdits } = statusChanges(shown, wanted);
  const notes = checkRecords(stored, wanted, request);
  if (request.kind === "edit") refuseMemberRemoval(shown, wanted, facts);
  let next = toStored(wanted, stored, clusterName);
  if (request.kind === "replace" && !request.force) {
    const { cib, kept } = keepAgentValues(next, stored, facts.base);
    next = cib;
    if (kept.length > 0 && facts.base === undefined)
      notes.push(`Kept as they are, because agents write them (--force overrides that): ${kept.join(", ")}.`);
  }
  const [present, configuration] = [configurationOf(stored), configurationOf(next)];
  const changes = diffElements(present, configuration);
  refuseRedacted(changes, "the input");
  const root = rootChanges(stored, wanted, request);
  const edits: CibEdit[] = [...statusEdits];
  const parts = statusEdits.length > 0 ? ["edit the status"] : [];
  if (Object.keys(root).length > 0) {
    edits.push({ edit: "set", path: [], attributes: root });
    parts.push(request.kind === "bump" ? "raise the epoch" : `set ${Object.keys(root).join(", ")}`);
  }
  if (changes.length > 0) {
    // As a whole, which keeps the order of elements. The node then refuses only what cannot run, and not the unknown parameters that `pcs --force` allows.
    edits.push({ edit: "replace-configuration", element: configuration });
    parts.push(summarize(present, configuration));
  }
  return { ...plan(edits, parts.join(", "), notes), attributes, wanted };
}

/** The operators' changes since `base`, in words; undefined if there are none. */
function changesSince(base: Element, stored: Element): string | undefined {
  const comparable = (cib: Element): Element => withoutEmptySets(configurationOf(withoutRecords(cib)));
  const [then, now] = [comparable(keepAgentValues(base, stored, base).cib), comparable(stored)];
  const isReordered = ({ operation, path }: { operation: string; path: readonly { name: string }[] }): boolean =>
    operation === "move" && /^(nvpair|instance_attributes|cluster_property_set)$/.test(path.at(-1)?.name ?? "");
  return diffElements(then, now).every(isReordered) ? undefined : summarize(then, now);
}

/** An agent or the cluster leaves one behind when it deletes its last value. */
function withoutEmptySets(parent: Element): Element {
  const isEmptySet = (one: Element): boolean =>
    /^(instance_attributes|cluster_property_set)$/.test(one.name) &&
    sameElement(one, element(one.name, { id: one.attributes["id"] }));
  return mapChildren(
    withChildren(
      parent,
      parent.children.filter((one) => !isEmptySet(one)),
    ),
    withoutEmptySets,
  );
}

/** @throws ToolError if the input was made from an earlier configuration, and would undo what operators have changed since */
function refuseOutdated(stored: Element, { request: { origin, source, force }, base }: Facts): void {
  const present = epochsOf(versionOf(stored));
  const isCurrent = base !== undefined && compareEpochs(versionOf(base), present) === 0;
  const since = base === undefined || isCurrent ? undefined : changesSince(base, stored);
  if (base !== undefined && since === undefined) return;
  if (source !== undefined) requireVersion(epochsOf(source), present);
  if (origin?.isWhole) requireNotOlder(epochsOf(versionOf(origin.cib)), present);
  // That is how pcs returns the CIB that it has just read. With a file, it is the documented way to restore an old configuration.
  if (origin?.isPiped && since !== undefined && !force)
    throw callFailed(
      "old",
      `The input was made from version ${formatVersion(versionOf(origin.cib))}, and would undo these later changes: ${since}.`,
      "Nothing was changed. Run the command again. To restore an old configuration, give it with --xml-file, or add --force.",
    );
}

/** Returns a warning if a replacement brings other records than the cluster has. @throws ToolError if an edit sets one */
function checkRecords(stored: Element, wanted: Element, { kind }: CibRequest): string[] {
  const records = safetyChanges(stored, wanted).to;
  const names = [...new Set(records.map(recordName))].join(", ");
  if (records.length === 0) return [];
  if (kind === "replace") return [`Kept as they are, because the cluster maintains them: ${names}.`];
  throw callFailed("insufficientPrivileges", `Only the cluster writes ${names}. Nothing was changed.`);
}

/** The coordinator would add the node again at once. */
function refuseMemberRemoval(shown: Element, wanted: Element, { members }: Facts): void {
  const isListed = (cib: Element, id: number) =>
    configuredNodes(cib).some(({ attributes }) => attributes["id"] === `${id}`);
  const removed = members.find(({ id }) => isListed(shown, id) && !isListed(wanted, id));
  if (removed === undefined) return;
  const text = `${removed.name} is a node of the cluster. Remove it with "systole member remove ${removed.name}".`;
  throw callFailed("insufficientPrivileges", text);
}

function rootChanges(stored: Element, wanted: Element, { kind, origin, source }: CibRequest): Record<string, string> {
  // The coordinator overwrites this stamp, and raises the epoch for it.
  if (kind === "bump") return { "cib-last-written": "now" };
  const [present, version] = [versionOf(stored), versionOf(wanted)];
  if (origin === undefined && source === undefined) {
    requireNotOlder(epochsOf(version), epochsOf(present));
    if (version.epoch !== present.epoch)
      throw callFailed(
        "insufficientPrivileges",
        "The epoch counts the changes. Raise it with --bump, or set admin_epoch.",
      );
  }
  const entries = SETTABLE.flatMap((name): [string, string][] => {
    const value = wanted.attributes[name];
    return value === undefined || value === stored.attributes[name] ? [] : [[name, value]];
  });
  return Object.fromEntries(entries);
}
