// What people have switched on for a while and may have forgotten: moves, standby, maintenance. With the command that ends each.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/members.ts";
import { commandLine } from "../command-line.ts";
import { parseInstant } from "../iso8601.ts";
import { HOLD, holdOf } from "../standstill.ts";
import { isTrue, parseBoolean } from "../text.ts";
import type { LeftBehind } from "./schema.ts";

/** One of them, before anybody has looked up since when it holds. */
export type Leftover = Omit<LeftBehind, "sinceEpochMs">;

/** All that is in force at that moment. */
export function leftBehind(cib: Element, epochMs: number): Leftover[] {
  const configuration = childNamed(cib, "configuration");
  const constraints = childrenNamed(childNamed(configuration, "constraints"), "rsc_location");
  const nodes = childrenNamed(childNamed(configuration, "nodes"), "node");
  return [
    ...stoppedCluster(cib),
    ...optionsOf(childNamed(configuration, "crm_config")).flatMap((pair) => clusterMaintenance(pair)),
    ...nodes.flatMap(nodeLeftovers),
    ...leftOfResources(childNamed(configuration, "resources")),
    ...constraints.flatMap((location) => moveLeftover(location, epochMs)),
  ];
}

/** The name-value pairs directly below an element's sets. */
function optionsOf(owner: Element | undefined): Element[] {
  return (owner?.children ?? []).flatMap((set) => childrenNamed(set, "nvpair"));
}

/** `systole cluster stop` holds all services. */
function stoppedCluster(cib: Element): Leftover[] {
  const hold = holdOf(cib);
  const text = "all services are stopped by a stop of the cluster";
  return hold === undefined ? [] : [{ kind: "stopped", text, command: commandLine("cluster", "start"), element: HOLD }];
}

function clusterMaintenance({ attributes }: Element): Leftover[] {
  if (attributes["name"] !== "maintenance-mode" || !isTrue(attributes["value"])) return [];
  const text = "the cluster is in maintenance";
  return [
    { kind: "maintenance", text, command: commandLine("maintenance", "off"), ...given({ element: attributes["id"] }) },
  ];
}

function nodeLeftovers(node: Element): Leftover[] {
  const name = node.attributes["uname"] ?? node.attributes["id"] ?? "";
  const sets = childrenNamed(node, "instance_attributes");
  return sets
    .flatMap((set) => childrenNamed(set, "nvpair"))
    .flatMap(({ attributes }): Leftover[] => {
      const element = given({ element: attributes["id"] });
      if (!isTrue(attributes["value"])) return [];
      if (attributes["name"] === "standby") {
        return [{ kind: "standby", text: `${name} is in standby`, command: commandLine("online", name), ...element }];
      }
      if (attributes["name"] !== "maintenance") return [];
      const command = commandLine("maintenance", "off", "--node", name);
      return [{ kind: "maintenance", text: `${name} is in maintenance`, command, ...element }];
    });
}

/** Asked for with every status, and changes seldom. */
const known = new WeakMap<Element, readonly Leftover[]>();

function leftOfResources(resources: Element | undefined): readonly Leftover[] {
  if (resources === undefined) return [];
  const found = known.get(resources) ?? resourceLeftovers(resources);
  known.set(resources, found);
  return found;
}

function resourceLeftovers(parent: Element, found: Leftover[] = []): Leftover[] {
  const id = parent.attributes["id"] ?? "";
  for (const set of parent.children)
    if (set.name === "meta_attributes")
      found.push(...childrenNamed(set, "nvpair").flatMap((pair) => optionLeftover(id, pair)));
  for (const child of parent.children) resourceLeftovers(child, found);
  return found;
}

function optionLeftover(id: string, { attributes }: Element): Leftover[] {
  const { name = "", value } = attributes;
  const unmanaged = name === "is-managed" && parseBoolean(value) === false;
  if (!unmanaged && !(name === "maintenance" && isTrue(value))) return [];
  const text = unmanaged ? `${id} is not managed` : `${id} is in maintenance`;
  const command = commandLine("resource", "update", id, "--meta", `${name}=`);
  return [{ kind: "maintenance", text, command, ...given({ element: attributes["id"] }) }];
}

/** What `resource move` has made, here or under Pacemaker. */
function moveLeftover(location: Element, epochMs: number): Leftover[] {
  const { id = "", rsc } = location.attributes;
  const kept = id.startsWith("cli-prefer-") ? "on" : id.startsWith("cli-ban-") ? "off" : undefined;
  if (kept === undefined || rsc === undefined) return [];
  const rule = childNamed(location, "rule");
  const node = location.attributes["node"] ?? childNamed(rule, "expression")?.attributes["value"];
  const end = childNamed(rule, "date_expression")?.attributes["end"];
  const endEpochSeconds = end === undefined ? undefined : parseInstant(end);
  if (endEpochSeconds !== undefined && endEpochSeconds * 1000 <= epochMs) return [];
  const until = end === undefined ? "" : ` until ${end}`;
  const text = `${rsc} is kept ${kept} ${node ?? "a node"} by a move${until}`;
  return [{ kind: "move", text, command: commandLine("resource", "clear", rsc), element: id }];
}
