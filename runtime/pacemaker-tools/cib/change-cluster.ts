// Carries out a change by cibadmin or crm_shadow (request.ts) on the running cluster, through the client library.
//
// The request applies to the CIB as cibadmin shows it (presentation.ts), and is computed again if the configuration
// changes meanwhile.

import { refuseRedacted } from "../../client/change/agent-check.ts";
import { Change } from "../../client/change/change.ts";
import { checkVetoes } from "../../client/change/veto.ts";
import { diffElements } from "../../kernel/cib/diff.ts";
import { type Element, element, withChildren } from "../../kernel/cib/element.ts";
import { configurationOf } from "../../kernel/cib/rebase.ts";
import { statusOf, versionOf } from "../../kernel/cib/version.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { configuredNodes } from "../../model/cib/sections.ts";
import { type EditPlan, plan } from "../../model/edits/plan.ts";
import { keepAgentValues } from "../../model/records/agent-values.ts";
import { changesOnlyDrbdFences } from "../../model/records/drbd/fences.ts";
import { keepDrbdFences } from "../../model/records/drbd/kept-fences.ts";
import { type KeptState, recordName, safetyChanges } from "../../model/records/safety-state.ts";
import type { LocalNode, ToolContext } from "../context.ts";
import { warningPrinter } from "../output.ts";
import { checkOutdated, epochsOf, findBase, isUndisturbed, mergedResult, refuseUnseenDeletions } from "./base.ts";
import { callFailed } from "./failures.ts";
import {
  toStored,
  updateSection,
  withClusterProperties,
  withFrontEndDeviceTypes,
  withoutRecords,
} from "./presentation.ts";
import { type CibRequest, requireNotOlder, transformed } from "./request.ts";
import { type AttributeChange, statusChanges, withAttributeChanges } from "./status-changes.ts";
import { summarize } from "./summary.ts";

/** The attributes of <cib> that a request can set. The cluster writes the others. */
const SETTABLE = ["admin_epoch", "validate-with"];

interface Facts {
  readonly request: CibRequest;
  readonly clusterName: string;
  readonly members: LocalNode["nodes"];
  /** The version of the CIB from which the input was made, if it is known (base.ts). */
  readonly base: Element | undefined;
}

interface Computed extends EditPlan {
  /** The transient attributes to write after the edits. */
  readonly attributes: readonly AttributeChange[];
}

export async function changeCluster(context: ToolContext, tool: string, request: CibRequest): Promise<void> {
  const session = await context.process().session();
  const node = await context.localNode();
  // Leave out a node that is named in the local configuration file, but is not in the CIB yet.
  const listed = configuredNodes((await node.report()).cib).map(({ attributes }) => attributes["id"]);
  const members = node.nodes.filter(({ id }) => listed.includes(`${id}`));
  const base = await findBase(session, request);
  const facts = { request, clusterName: session.hello.cluster, members, base };

  let last: Computed | undefined;
  const change = new Change(session, {
    edit: async (stored) => {
      const merges = base !== undefined && (await isUndisturbed(session, base, stored));
      last = compute(stored, facts, merges ? base : undefined);
      return last;
    },
    force: request.force,
    forceRemoval: request.force,
  });

  const warn = warningPrinter(tool, context);
  const onProgress = ({ text }: { readonly text: string }): void => warn([text]);
  const { before, after } = await change.draft();
  // Agents may also veto a change of transient attributes, because such an attribute can put a node in standby.
  if (last?.attributes.length) await checkVetoes(session, before, withAttributeChanges(after, last.attributes), {});

  const { notes, warnings, deferred } = await change.apply({ reason: tool, onProgress, onDanger: warn });
  for (const { node: target, name, value } of last?.attributes ?? []) await node.setAttribute(target, name, value, 0);
  warn([...notes, ...warnings, ...deferred]);
}

/**
 * Translates the request into edits of the stored CIB. `undisturbed` is the input's base, if only agents and the
 * cluster have written since; their changes are then merged.
 */
function compute(stored: Element, facts: Facts, undisturbed: Element | undefined): Computed {
  const { request, clusterName } = facts;
  const show = (cib: Element) => withFrontEndDeviceTypes(withoutRecords(withClusterProperties(cib, clusterName)));
  const shown = show(stored);

  const merged = undisturbed && mergedResult(shown, request, show(undisturbed));
  const notes = merged === undefined ? checkOutdated(stored, request, facts.base) : [];
  const result = merged ?? transformed(shown, request);
  // Ignore the status section of a whole CIB. It shows the state when the copy was made, and requests nothing.
  const wanted = request.origin?.isWhole ? withChildren(result, [configurationOf(result), statusOf(shown)]) : result;

  const { attributes, edits: statusEdits } = statusChanges(shown, wanted);
  notes.push(...checkRecords(stored, wanted, request));

  const converted = toStored(withMembers(wanted, facts), stored, clusterName);
  const { cib: next, kept } =
    request.kind === "replace" && !request.force ? keepState(converted, stored, facts) : { cib: converted, kept: [] };
  if (kept.length > 0)
    notes.push(`Kept as they are, because agents write them (--force overrides that): ${kept.join(", ")}.`);

  refuseUnseenDeletions(request, { base: facts.base, stored, wanted: next });
  const present = configurationOf(stored);
  const configuration = configurationOf(next);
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
    // Replace the configuration as a whole, which keeps the order of elements. The node then refuses only what cannot
    // run, and accepts the unknown parameters that `pcs --force` allows.
    edits.push({ edit: "replace-configuration", element: configuration });
    parts.push(summarize(present, configuration));
  }

  return { ...plan(edits, parts.join(", "), notes), attributes, ...(attributes.length > 0 && { confirmation: [] }) };
}

/**
 * Checks whether the input differs from the cluster's protected `systole-*` records, which only the cluster writes.
 * Returns a warning for a replacement.
 * @throws ToolError if an edit sets a record
 */
function checkRecords(stored: Element, wanted: Element, { kind }: CibRequest): string[] {
  const records = safetyChanges(stored, wanted).to;
  const names = [...new Set(records.map(recordName))].join(", ");
  if (records.length === 0) return [];
  if (kind === "replace") return [`Kept as they are, because the cluster maintains them: ${names}.`];
  throw callFailed("insufficientPrivileges", `Only the cluster writes ${names}. Nothing was changed.`);
}

/**
 * Carries the values of agents and the constraints of DRBD's fence-peer handler over into a replacement, unless the
 * operator has evidently changed them. `kept` names what was kept although the operator may have meant to change it.
 */
function keepState(wanted: Element, stored: Element, { request, base }: Facts): KeptState {
  const values = keepAgentValues(wanted, stored, base);
  const doubtful = base === undefined ? values.kept : [];
  // The input's DRBD constraints count as the operator's choice in two cases. Without a base: they are its only change,
  // as when pcs deletes a constraint by replacing the section. With a base: the cluster's constraints are still those
  // of the base.
  const isDeliberate =
    base === undefined
      ? request.origin === undefined && changesOnlyDrbdFences(stored, values.cib)
      : keepDrbdFences(base, stored).kept.length === 0;
  if (isDeliberate) return { cib: values.cib, kept: doubtful };
  const fences = keepDrbdFences(values.cib, stored);
  return { cib: fences.cib, kept: [...doubtful, ...fences.kept] };
}

/**
 * Adds the cluster's members that the input lacks, as the coordinator would do at once.
 * @throws ToolError if an edit removes a member
 */
function withMembers(wanted: Element, { request, members }: Facts): Element {
  const listed = configuredNodes(wanted).map(({ attributes }) => attributes);
  const missing = members.filter(
    ({ id, name }) => !listed.some((node) => node["id"] === `${id}` || node["uname"] === name),
  );
  const [first] = missing;
  if (first !== undefined && request.kind === "edit")
    throw callFailed(
      "insufficientPrivileges",
      `${first.name} is a node of the cluster. Remove it with "systole member remove ${first.name}".`,
    );
  const added = missing.map(({ id, name }) => element("node", { id: `${id}`, uname: name }));
  return updateSection(wanted, "nodes", (nodes) => withChildren(nodes, [...nodes.children, ...added]));
}

/** The attributes of <cib> that the request changes. */
function rootChanges(stored: Element, wanted: Element, { kind, origin, source }: CibRequest): Record<string, string> {
  // The coordinator overwrites this stamp, and raises the epoch for it.
  if (kind === "bump") return { "cib-last-written": "now" };
  const present = versionOf(stored);
  const version = versionOf(wanted);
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
