// Compares the files of services between their nodes, and declares differences as intended. See
// docs/operate/compare.md.

import { connectedRemotes } from "../../advice/forecast/remote-nodes.ts";
import { membersOf } from "../../advice/forecast/survivors.ts";
import { COMPARE_ACCEPT, COMPARE_IGNORE, type Comparison, Comparisons } from "../../advice/standbys/comparisons.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { idOf } from "../../model/cib/elements.ts";
import type { ConfiguredResource } from "../../model/cib/resources.ts";
import { commandLine } from "../../model/command-line.ts";
import { metaEdits } from "../../model/edits/meta.ts";
import { allNodes, type EditResult, findResource, joinPlans, plan, planInTurn } from "../../model/edits/plan.ts";
import { isAnyWithin } from "../../model/records/preflight/suppliers.ts";
import { declaredPaths } from "../../model/records/preflight/targets.ts";
import { primitivesById } from "../../model/records/preflight.ts";
import { orThrow } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { Binder } from "../binding/binder.ts";
import { Change } from "../change/change.ts";
import { requireWholeCib } from "../cib/whole.ts";
import type { Connection } from "../connection.ts";
import type { Session } from "../session.ts";
import { renewChecks } from "./renewal.ts";
import { joinedReport } from "./what-if.ts";

export interface ComparisonReport {
  /** One for each primitive and online standby. */
  readonly comparisons: readonly Comparison[];
  /** The primitives that do not run, list no files, or have no online standby. */
  readonly notCompared: readonly string[];
}

export interface IntendedDifferences {
  /** These paths may differ, but must not be missing. */
  readonly accept?: readonly string[];
  /** These paths are not compared at all. */
  readonly ignore?: readonly string[];
}

/** The primitives in the resource `id`. Without `id`, all primitives except fence devices. */
function primitivesIn(cib: Element, id: string | undefined): ConfiguredResource[] {
  const wanted = id === undefined ? undefined : idOf(orThrow(findResource(cib, id)).element);
  const isInside = (resource: ConfiguredResource | undefined): boolean =>
    resource !== undefined && (resource.id === wanted || isInside(resource.parent));

  return [...primitivesById(configurationAt(cib, momentNow())).values()].filter((resource) =>
    wanted === undefined ? resource.config.attributes["class"] !== "stonith" : isInside(resource),
  );
}

/** Compares the files of one resource or of all, after all nodes have listed their files again. */
export async function compareFiles(connection: Connection, id?: string): Promise<ComparisonReport> {
  const { isLate } = await renewChecks(connection);
  const report = await joinedReport(connection);
  requireWholeCib(report.cib);

  const nodes = [...membersOf(report), ...connectedRemotes(report.cib)].map(({ name }) => name);
  const comparisons = new Comparisons(report.cib, momentNow(), nodes, isLate);
  const ids = primitivesIn(report.cib, id).map((resource) => resource.id);
  return {
    comparisons: ids.flatMap((primitive) => comparisons.of(primitive)),
    notCompared: ids.filter((primitive) => comparisons.of(primitive).length === 0),
  };
}

/** Declares differences as intended. Refuses a path that is not compared, which is probably a typo. */
export async function acceptDifferences(session: Session, id: string, options: IntendedDifferences): Promise<Change> {
  const { accept = [], ignore = [] } = options;
  const wanted = [
    ...accept.map((path) => ({ name: COMPARE_ACCEPT, path })),
    ...ignore.map((path) => ({ name: COMPARE_IGNORE, path })),
  ];
  await renewChecks(session);

  return new Change(session, {
    edit: (cib) => inTurn(cib, wanted, (current, { name, path }) => declarationEdits(current, id, name, path)),
  });
}

function inTurn<Item>(...args: Parameters<typeof planInTurn<Item>>): EditResult {
  const parts = planInTurn(...args);
  return "refused" in parts ? parts : joinPlans(parts, parts.map(({ summary }) => summary).join(" "));
}

/** Adds the path to the meta attribute `name` of those primitives in the resource that use it. */
function declarationEdits(cib: Element, id: string, name: string, path: string): EditResult {
  if (!/^\/[^,]*$/.test(path))
    return { refused: `"${path}" must be an absolute path without a comma. A directory above the file will do.` };

  const nodes = allNodes(cib).map((node) => node.name);
  const comparisons = new Comparisons(cib, momentNow(), nodes);
  const differencesOf = (resource: ConfiguredResource) =>
    comparisons
      .of(resource.id)
      .flatMap((pair) => pair.differences.filter((found) => isAnyWithin([found.path], [path])));
  const isDeclared = (resource: ConfiguredResource) => isAnyWithin([path], declaredPaths(resource, name));
  const primitives = primitivesIn(cib, id);

  // A difference that is a fault, such as a missing file, can be ignored but not accepted.
  const fault = primitives.flatMap(differencesOf).find(({ severity }) => severity === "fault");
  if (name === COMPARE_ACCEPT && fault !== undefined) {
    const command = commandLine("compare", id, "--ignore", fault.path);
    return {
      refused: `${fault.path} ${fault.text}, which is a fault. Repair it. If it is not needed, run: ${command}`,
    };
  }

  const users = primitives.filter((resource) => !isDeclared(resource) && comparisons.covers(resource, path));
  if (users.length > 0)
    return inTurn(cib, users, (current, resource) =>
      metaEdits(current, resource.id, [[name, [...declaredPaths(resource, name), path].join(",")]]),
    );
  if (primitives.some(isDeclared)) return plan([], `${path} is in ${name} already.`);
  return {
    refused: `${path} is not among the files of "${id}". "${commandLine("compare", id)}" lists the differences.`,
  };
}

export const compareOperations = ({ checked, optional, options, text, someTexts }: Binder) => ({
  compare: checked(compareFiles, "compare(id)", optional(text)),
  acceptDifferences: checked(
    acceptDifferences,
    "acceptDifferences(id, options)",
    text,
    options({ accept: someTexts, ignore: someTexts }),
  ),
});
