// Operations on the CIB as a whole: query, replace, compare and recover.

import { cautions, diagnosticProblem } from "../../advice/table.ts";
import { diffElements } from "../../kernel/cib/diff.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { childNamed, type Element, withChildren } from "../../kernel/cib/element.ts";
import { isSameConfiguration } from "../../kernel/cib/precondition.ts";
import { configurationOf, rebase, withConfiguration } from "../../kernel/cib/rebase.ts";
import { formatVersion, versionOf, withToolFeatureSet, withVersion } from "../../kernel/cib/version.ts";
import type { CibVersion } from "../../kernel/messages.ts";
import { configuredNode } from "../../model/cib/sections.ts";
import { plan } from "../../model/edits/plan.ts";
import { didYouMean } from "../../model/nearest.ts";
import { keepAgentValues } from "../../model/records/agent-values.ts";
import { keepDrbdFences } from "../../model/records/drbd/kept-fences.ts";
import { differsOnlyInRecords, type KeptState, keepSafetyState } from "../../model/records/safety-state.ts";
import { SECTIONS } from "../../model/validate/grammar.ts";
import { problemText } from "../../model/validate.ts";
import { refused, SystoleError } from "../../os/errors.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { missingNodes } from "../../services/controller/status/node-states.ts";
import type { Binder } from "../binding/binder.ts";
import { refuseRedacted, refuseUnusable } from "../change/agent-check.ts";
import { Change } from "../change/change.ts";
import type { Connection } from "../connection.ts";
import { queryCib, queryReport, type Session } from "../session.ts";
import { watch } from "../watch.ts";
import { uncarriedProblems } from "./carried-state.ts";
import { readUndisturbedBase } from "./history.ts";
import { requireWithinLimits } from "./limits.ts";

/**
 * How long `acceptLoss` waits for quorum. This covers a new view and its wait for a lost arbiter; if it takes longer,
 * something else is missing.
 */
const RECOVERY_TIMEOUT_MS = 8_000;

/** The running CIB, or one section of it. */
export async function querySection(connection: Connection, section?: string) {
  const { version, cib } = await queryCib(connection);
  return { version, element: section === undefined ? withToolFeatureSet(cib) : sectionOf(cib, section) };
}

function sectionOf(cib: Element, name: string): Element {
  const configuration = childNamed(cib, "configuration");
  const found = childNamed(cib, name) ?? childNamed(configuration, name);
  if (found !== undefined) return found;
  const known = ["configuration", "status", ...SECTIONS];
  if (known.includes(name)) return { name, attributes: {}, children: [] };
  const hint = didYouMean(name, known);
  throw refused(
    "not-found",
    `There is no section "${name}".${hint === "" ? ` The sections are ${known.join(", ")}.` : hint}`,
  );
}

export interface ReplaceOptions {
  /** Names the document in messages and in the history. */
  readonly source: string;
  /**
   * Accepts a document that is based on an older version, agents that cannot run, and the removal of a service that an
   * offline node has left running.
   */
  readonly force?: boolean;
}

/** Replaces the running configuration by that of a <cib> document. */
export async function replaceConfiguration(
  session: Session,
  document: Element,
  { source, force = false }: ReplaceOptions,
): Promise<Change> {
  if (childNamed(document, "configuration") === undefined)
    throw refused("invalid", "There is no <configuration> to apply.");
  const { version, cib } = await queryCib(session);
  const running = childNamed(cib, "configuration");
  await requireWithinLimits(session, document, cib);

  // The version that the document was made from. It is not checked with `force`, for a document without a version, or
  // for an empty cluster, which may take over the configuration of another cluster.
  const isEmpty = (childNamed(running, "resources")?.children ?? []).length === 0;
  const origin = force || isEmpty || document.attributes["epoch"] === undefined ? version : versionOf(document);
  // Undefined if the document is stale: see `withLaterAgentWrites`.
  const current = isSameConfiguration(origin, version)
    ? { cib: document, kept: [] }
    : await withLaterAgentWrites(session, document, cib);
  const wanted = configurationOf(current?.cib ?? document);

  // Keep the members, the cluster's own records and DRBD's fence constraints as they are now.
  const safe = keepSafetyState(await withMembers(session, withChildren(cib, [wanted]), cib), cib);
  const { cib: guarded, kept: fences } = keepDrbdFences(safe.cib, cib);
  const kept = [...safe.kept, ...fences];
  const element = childNamed(guarded, "configuration") ?? wanted;
  const changes = running === undefined ? [] : diffElements(running, element);
  refuseRedacted(changes, source);

  return new Change(session, {
    base: { version, cib },
    edit: () => plan(changes.length === 0 ? [] : [{ edit: "replace-configuration", element }], `cib apply ${source}`),
    check: async () => {
      if (current === undefined) throw staleError(origin, version);
      return refuseUnusable(session, element, running, { force });
    },
    problems: [
      ...cautions([...keptWarning("the cluster maintains", kept), ...keptWarning("agents write", current?.kept ?? [])]),
      ...uncarriedProblems(document, cib).map((diagnostic) => diagnosticProblem(diagnostic, diagnostic.text)),
    ],
    format: problemText,
    force,
    forceRemoval: force,
  });
}

/** Adds the members that `wanted` does not list, as the coordinator does on every commit (services/guard.ts). */
async function withMembers(session: Session, wanted: Element, running: Element): Promise<Element> {
  // A node that only this node's file names is no member yet.
  const members = (await queryReport(session)).nodes.filter(({ id }) => configuredNode(running, `${id}`) !== undefined);
  const listed = applyEdits(wanted, missingNodes(wanted, members));
  return listed.ok ? listed.cib : wanted;
}

function keptWarning(writer: string, names: readonly string[]): string[] {
  return names.length === 0 ? [] : [`Kept as they are, because ${writer} them: ${names.join(", ")}.`];
}

function staleError(base: CibVersion, running: CibVersion): SystoleError {
  const text = `Nothing was changed: the file was made from configuration ${formatVersion(base)}, and ${formatVersion(running)} runs now. To apply it would undo the changes in between. Run "systole cib query" again and repeat your edit. "systole cib diff FILE" shows the difference.`;
  return new SystoleError("stale", text, { data: { option: "force" } });
}

/** The CIB that replacing the configuration would produce: one version later, if it differs. */
export function withConfigurationOf(running: Element, document: Element): Element {
  const configuration = childNamed(document, "configuration");
  const children = running.children.map((child) => (child.name === "configuration" ? (configuration ?? child) : child));
  const after: Element = { ...running, children };
  if (diffElements(running, after).length === 0) return running;
  const version = versionOf(running);
  return withVersion(after, { ...version, epoch: version.epoch + 1, numUpdates: 0 });
}

/**
 * Lets the cluster start without a majority of intact stores, which can lose acknowledged changes. Returns the quorum
 * state afterwards.
 */
export async function acceptLoss(session: Session): Promise<StatusReport["standing"]> {
  await session.call("start-override", { who: session.who });
  let quorumState: StatusReport["standing"];
  for await (const _ of watch(session, { timeoutMs: RECOVERY_TIMEOUT_MS })) {
    quorumState = (await queryReport(session)).standing;
    if (quorumState?.primary && quorumState.rivalry === undefined) break;
  }
  return quorumState;
}

export const documentOperations = ({ bind }: Binder) => ({
  query: bind(querySection),
  replace: bind(replaceConfiguration),
  acceptLoss: bind(acceptLoss),
});

/**
 * Brings a document that an operator has edited up to date with what agents have written since it was read. Undefined
 * if another operator has changed the configuration since, or if an agent has changed a setting that the document
 * changes too. `kept` names the values of agents that differ in the document, where the history cannot tell whether the
 * operator has edited them.
 */
async function withLaterAgentWrites(
  connection: Connection,
  document: Element,
  running: Element,
): Promise<KeptState | undefined> {
  const found = await readUndisturbedBase(connection, versionOf(document), running);
  if (found === undefined) return undefined;
  const isExact = isSameConfiguration(versionOf(document), versionOf(found));
  if (isExact && differsOnlyInRecords(found, running)) return { cib: document, kept: [] };

  const { cib: wanted, kept } = keepAgentValues(document, running, isExact ? found : document);
  const base = keepAgentValues(found, running, found).cib;
  const rebased = rebase({ base, wanted, head: running }, []);
  if ("conflict" in rebased) return undefined;
  return { cib: withConfiguration(document, rebased.configuration), kept: isExact ? [] : kept };
}
