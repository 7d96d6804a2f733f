// Lists temporary overrides that an operator may have forgotten (moves, standby, maintenance), with the command that
// ends each.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { assignmentFor, assignmentsOf, effectiveValues } from "../cib/attribute-sets.ts";
import { cachedPerConfiguration, configurationAt } from "../cib/configuration.ts";
import { momentAt } from "../cib/moment.ts";
import { unmanages } from "../cib/resource-settings.ts";
import { isResource } from "../cib/resources.ts";
import { configSection } from "../cib/sections.ts";
import { commandLine } from "../command-line.ts";
import { HOLD, holdOf, startWaitOf } from "../records/cluster-stop.ts";
import { handoverId } from "../records/handover.ts";
import { lifetimeOf } from "../records/lifetimes.ts";
import { parseInstant, type ZoneOffset } from "../values/iso8601.ts";
import type { RuleInput } from "../values/rule.ts";
import { isTrue } from "../values/text.ts";
import type { LeftBehind } from "./schema.ts";

export type Override = Omit<LeftBehind, "sinceEpochMs">;

export function leftBehind(cib: Element, epochMs: number, zoneMinutes: ZoneOffset = 0): Override[] {
  const written = configSection(cib, "constraints");
  return [
    ...stoppedCluster(cib),
    ...optionLeftovers(configurationAt(cib, momentAt(epochMs, zoneMinutes))).map((override) => withEnd(override, cib)),
    ...childrenNamed(written, "rsc_location").flatMap((location) => moveLeftover(location, epochMs)),
  ];
}

/** Adds the end time to a standby or maintenance that ends by itself. */
function withEnd(override: Override, cib: Element): Override {
  const { kind, node, resource, text } = override;
  if ((kind !== "standby" && kind !== "maintenance") || resource !== undefined) return override;

  const lifetime = lifetimeOf(cib, { mode: kind, ...given({ node }) });
  const hasEnd = lifetime !== undefined && lifetime.objection === undefined;
  return hasEnd ? { ...override, text: `${text} until ${lifetime.until}` } : override;
}

function stoppedCluster(cib: Element): Override[] {
  if (holdOf(cib) === undefined) return [];

  const wait = startWaitOf(cib);
  if (wait !== undefined)
    return [{ kind: "stopped", text: wait.text, command: wait.command, element: HOLD, startsAt: wait.until }];

  const text = "managed services are kept stopped by a stop of the cluster";
  return [{ kind: "stopped", text, command: commandLine("cluster", "start"), element: HOLD }];
}

/** An option that is in effect, with the id of its nvpair. */
interface Option {
  readonly name: string;
  readonly value: string;
  readonly element?: string;
}

function optionsOf(owner: Element | undefined, kind: string, input: RuleInput): Option[] {
  const assignments = assignmentsOf([owner], kind, input);
  return [...effectiveValues(assignments)].map(([name, value]) => ({
    name,
    value,
    ...given({ element: assignmentFor(assignments, name)?.source.attributes["id"] }),
  }));
}

const optionLeftovers = cachedPerConfiguration(({ element, input }): readonly Override[] => [
  ...optionsOf(childNamed(element, "crm_config"), "cluster_property_set", input).flatMap(clusterMaintenance),
  ...childrenNamed(childNamed(element, "nodes"), "node").flatMap((node) => nodeLeftovers(node, input)),
  ...resourceLeftovers(childNamed(element, "resources"), input),
]);

function clusterMaintenance({ name, value, ...source }: Option): Override[] {
  if (name !== "maintenance-mode" || !isTrue(value)) return [];
  const text = "the cluster is in maintenance";
  return [{ kind: "maintenance", text, command: commandLine("maintenance", "off"), ...source }];
}

function nodeLeftovers(node: Element, input: RuleInput): Override[] {
  const uname = node.attributes["uname"] ?? node.attributes["id"] ?? "";
  return optionsOf(node, "instance_attributes", input).flatMap(({ name, value, ...source }): Override[] => {
    if (!isTrue(value) || (name !== "standby" && name !== "maintenance")) return [];
    const command =
      name === "standby" ? commandLine("online", uname) : commandLine("maintenance", "off", "--node", uname);
    return [{ kind: name, text: `${uname} is in ${name}`, command, node: uname, ...source }];
  });
}

function resourceLeftovers(parent: Element | undefined, input: RuleInput, found: Override[] = []): Override[] {
  for (const child of parent?.children ?? []) {
    if (!isResource(child) && child.name !== "template") continue;
    const { id = "", class: resourceClass, provider, type } = child.attributes;
    if (childNamed(child, "meta_attributes") !== undefined) {
      const options = optionsOf(child, "meta_attributes", { ...input, resourceClass, provider, type });
      found.push(...options.flatMap((option) => resourceLeftover(id, option)));
    }
    resourceLeftovers(child, input, found);
  }
  return found;
}

function resourceLeftover(id: string, { name, value, ...source }: Option): Override[] {
  if (!unmanages(name, value)) return [];
  const text = name === "is-managed" ? `${id} is not managed` : `${id} is in maintenance`;
  const command = commandLine("resource", "update", id, "--meta", `${name}=`);
  return [{ kind: "maintenance", text, command, resource: id, metaAttribute: name, ...source }];
}

/** Constraints from `resource move`, Systole's or Pacemaker's, and that of a rolling restart. */
export function moveLeftover(location: Element, epochMs: number): Override[] {
  const { id = "", rsc } = location.attributes;
  const verb = id.startsWith("cli-prefer-") ? "prefers" : id.startsWith("cli-ban-") ? "is kept off" : undefined;
  if (rsc === undefined || (verb === undefined && id !== handoverId(rsc))) return [];
  const rule = childNamed(location, "rule");
  const node = location.attributes["node"] ?? childNamed(rule, "expression")?.attributes["value"];
  const end = childNamed(rule, "date_expression")?.attributes["end"];
  const endEpochSeconds = end === undefined ? undefined : parseInstant(end);
  if (endEpochSeconds !== undefined && endEpochSeconds * 1000 <= epochMs) return [];
  const until = end === undefined ? "" : ` until ${end}`;
  const text =
    verb === undefined
      ? `${rsc} prefers another primary than ${node} for a rolling restart${until}`
      : `${rsc} ${verb} ${node ?? "a node"} because of a move${until}`;
  return [{ kind: "move", text, command: commandLine("resource", "clear", rsc), resource: rsc, element: id }];
}
