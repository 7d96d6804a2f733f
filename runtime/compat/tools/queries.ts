// crm_mon and cibadmin, as far as agents read them: the state of the cluster as XML, and the CIB or parts of it.
// Source of the form: crm_mon 2.1.5 with --output-as=xml, and what agents search in it.

import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { configSection } from "../../model/cib/sections.ts";
import type { Activity, NodeStatus, ResourceStatus } from "../../model/status/schema.ts";
import { clusterStatus } from "../../model/status.ts";
import { formatXml } from "../xml.ts";
import { type OptionNames, readOptions } from "./options.ts";
import { EXIT, fail, missing, type Tool, type ToolFacts } from "./tool.ts";

const MONITOR_OPTIONS: OptionNames = {
  values: { "output-as": "", interval: "i", "output-to": "", exclude: "", include: "" },
  flags: {
    "one-shot": "1",
    "as-xml": "X",
    inactive: "r",
    "group-by-node": "n",
    "show-node-attributes": "A",
    failcounts: "f",
    quiet: "Q",
    "show-detail": "R",
    verbose: "V",
  },
};

/** Agents search line by line. */
const LINES = { indent: "  " };

const flag = (value: boolean): string => (value ? "true" : "false");

export const crmMon: Tool = ({ words: args }, facts) => {
  const given = readOptions(args, MONITOR_OPTIONS);
  const isXml = typeof given !== "string" && (given.has("as-xml") || given.get("output-as") === "xml");
  if (!isXml)
    return fail(
      EXIT.usage,
      'crm_mon: Systole prints this once, as XML, for resource agents. For yourself use "systole status --watch".',
    );
  const status = clusterStatus(facts.cib, undefined, { epochMs: facts.epochMs, zoneMinutes: facts.zoneMinutes ?? 0 });
  const nodes = element(
    "nodes",
    {},
    status.nodes.map((node) => nodeElement(node, facts)),
  );
  const isWanted = given.has("inactive");
  const resources = element(
    "resources",
    {},
    status.resources.flatMap((one) => resourceElements(one, facts, isWanted)),
  );
  const summary = element("summary", {}, [
    element("current_dc", {
      present: flag(status.coordinator !== undefined),
      name: status.coordinator,
      with_quorum: flag(facts.quorate),
    }),
  ]);
  const parts = [summary, nodes, resources];
  const root = given.has("as-xml")
    ? element("crm_mon", { version: "2.1.5" }, parts)
    : element("pacemaker-result", { "api-version": "2.25", request: "crm_mon" }, [
        ...parts,
        element("status", { code: "0", message: "OK" }),
      ]);
  return { code: EXIT.ok, out: formatXml(root, LINES) };
};

function nodeElement(node: NodeStatus, { nodes }: ToolFacts): Element {
  const isHere =
    nodes.find(({ name }) => name === node.name)?.member === true ||
    (node.kind !== "member" && node.state === "online");
  return element("node", {
    name: node.name,
    id: node.id,
    online: flag(isHere && node.state !== "pending"),
    standby: flag(node.standby),
    maintenance: flag(node.maintenance),
    pending: flag(node.state === "pending"),
    unclean: flag(node.state === "unclean"),
    shutdown: flag(node.state === "shutting-down"),
    is_dc: flag(node.coordinator),
    resources_running: `${node.running}`,
    type: node.kind,
  });
}

/** One element for each active instance; with `inactive`, also one for a stopped resource. */
function resourceElements(resource: ResourceStatus, facts: ToolFacts, inactive: boolean): Element[] {
  const { id, kind, managed, disabled, failed } = resource;
  if (kind === "primitive") {
    const active = resource.activities.filter(({ role }) => role !== "Stopped");
    if (active.length === 0) return inactive ? [primitiveElement(resource, undefined, facts)] : [];
    return active.map((activity) => primitiveElement(resource, activity, facts));
  }
  const members = resource.members.flatMap((member) => resourceElements(member, facts, inactive));
  const common = { id, managed: flag(managed), disabled: flag(disabled) };
  if (kind === "group" || kind === "bundle")
    return [element(kind, { ...common, number_resources: `${resource.members.length}` }, members)];
  return [element("clone", { ...common, multi_state: flag(kind === "promotable"), failed: flag(failed) }, members)];
}

function primitiveElement(resource: ResourceStatus, activity: Activity | undefined, { cib }: ToolFacts): Element {
  const on =
    activity === undefined
      ? []
      : [element("node", { name: activity.node, id: idOf(cib, activity.node), cached: "true" })];
  // Agents search this line for the attributes in this order.
  const attributes = {
    id: activity?.instance ?? resource.id,
    resource_agent: resource.agent,
    role: activity?.role ?? "Stopped",
    active: flag(activity !== undefined),
    orphaned: flag(resource.orphan),
    blocked: flag(activity?.blocked === true),
    managed: flag(resource.managed),
    failed: flag(activity?.failed === true),
    failure_ignored: "false",
    nodes_running_on: `${on.length}`,
  };
  return element("resource", attributes, on);
}

function idOf(cib: Element, name: string): string {
  const nodes = configSection(cib, "nodes")?.children ?? [];
  return nodes.find(({ attributes }) => attributes["uname"] === name)?.attributes["id"] ?? name;
}

const CIB_OPTIONS: OptionNames = {
  values: { xpath: "A", scope: "o" },
  flags: { query: "Q", local: "l", "no-children": "n", verbose: "V" },
};

export const cibadmin: Tool = ({ words: args }, { cib }) => {
  const given = readOptions(args, CIB_OPTIONS);
  if (typeof given === "string" || !given.has("query"))
    return fail(
      EXIT.usage,
      'cibadmin: Systole answers queries of resource agents. To change the CIB use "systole cib apply".',
    );
  const [xpath, scope] = [given.get("xpath"), given.get("scope")];
  if (xpath === undefined) {
    const section =
      scope === undefined ? cib : (childNamed(cib, scope) ?? childNamed(childNamed(cib, "configuration"), scope));
    return section === undefined
      ? missing("cibadmin", `no section ${scope}`)
      : { code: EXIT.ok, out: formatXml(section, LINES) };
  }
  const found = select(cib, xpath);
  if (found === undefined)
    return fail(EXIT.usage, `cibadmin: Systole cannot read the path ${xpath}. It knows names and [@name='value'].`);
  const [first] = found;
  if (first === undefined) return missing("cibadmin", `nothing at ${xpath}`);
  return { code: EXIT.ok, out: formatXml(found.length === 1 ? first : element("xpath-query", {}, found), LINES) };
};

const STEP = /^(\/\/?)([\w.-]+|\*)((?:\[@[\w.:-]+=(?:'[^']*'|"[^"]*")\])*)/;

/** Evaluates a simple XPath such as `//node_state[@crmd='online']//nvpair`; undefined for unsupported syntax. */
function select(cib: Element, path: string): Element[] | undefined {
  let found: Element[] = [element("document", {}, [cib])];
  let rest = path;
  while (rest !== "") {
    const [all, slashes, name, conditions = ""] = STEP.exec(rest) ?? [];
    if (all === undefined) return undefined;
    const wanted = [...conditions.matchAll(/\[@([\w.:-]+)=['"]([^\]]*)['"]\]/g)];
    const fits = (one: Element): boolean =>
      (name === "*" || one.name === name) && wanted.every(([, key = "", value]) => one.attributes[key] === value);
    const below = (one: Element): Element[] => one.children.flatMap((child) => [child, ...below(child)]);
    const candidates = found.flatMap((one) => (slashes === "//" ? below(one) : one.children));
    found = [...new Set(candidates)].filter(fits);
    rest = rest.slice(all.length);
  }
  return found;
}
