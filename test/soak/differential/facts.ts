// Reduces an observation to named facts, which must be equal under both managers.
//
// Only what is arbitrary is removed: the interleaving of calls that no order binds, and the numbers of anonymous clone
// instances.

import { parseXml } from "../../../runtime/formats/xml.ts";
import { childNamed, childrenNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { transientPairs } from "../../../runtime/services/attributes/edits.ts";
import type { Call, Observation } from "./recording.ts";

/** A name begins with its kind, such as "calls of db on n1". */
export type Facts = Map<string, string>;

const META = "OCF_RESKEY_CRM_meta_";

const words = (text: string | undefined): string[] => (text ?? "").split(" ").filter((word) => word !== "");

function append(facts: Facts, name: string, value: string): void {
  facts.set(name, [...words(facts.get(name)), value].join(" "));
}

/** Such as "start", "start=1" or "pre-promote". */
export function formatCall({ action, code, variables }: Call): string {
  const name =
    action === "notify" ? `${variables[`${META}notify_type`]}-${variables[`${META}notify_operation`]}` : action;
  return code === 0 ? name : `${name}=${code}`;
}

/** A list of instances is paired with its list of nodes, as agents do, and both are sorted. */
export function variablesOf({ variables }: Call): Facts {
  const facts: Facts = new Map();
  for (const [name, value] of Object.entries(variables)) {
    if (name === `${META}clone`) facts.set(name, value.replace(/^\d+$/, "NUMBER"));
    else if (/_notify_\w+_uname$/.test(name)) facts.set(name, words(value).sort().join(" "));
    else if (/_notify_\w+_resource$/.test(name)) {
      const nodes = words(variables[name.replace(/resource$/, "uname")]);
      // The history of a node without an instance gets a surplus number or a free one, by the order of the nodes in the
      // status.
      const isSurplus = (id: string) => Number(id.split(":")[1]) >= Number(variables[`${META}clone_max`]);
      const ids = words(value).filter((id) => !(name.endsWith("_inactive_resource") && isSurplus(id)));
      const instances = ids.map((id, at) => `${id.replace(/:\d+$/, ":NUMBER")}@${nodes[at] ?? ""}`);
      facts.set(name, instances.sort().join(" "));
    } else facts.set(name, value);
  }
  return facts;
}

/** The calls of a resource that is not cloned are in one list, so that its order across nodes counts. */
function addCalls(facts: Facts, calls: readonly Call[], cloned: readonly string[]): void {
  for (const call of calls) {
    const { node, resource, action } = call;
    if (action === "monitor") continue;
    if (action === "probe") {
      facts.set(`probe of ${resource} on ${node}`, `${call.code}`);
      continue;
    }
    const isCloned = cloned.includes(resource);
    const subject = isCloned ? `${resource} on ${node}` : resource;
    const list = `${action === "notify" ? "notifications" : "calls"} of ${subject}`;
    const label = isCloned ? formatCall(call) : `${formatCall(call)}@${node}`;
    append(facts, list, label);
    if (isCloned) append(facts, `order of ${subject}`, label);
    const count = words(facts.get(list)).filter((word) => word === label).length;
    for (const [name, value] of variablesOf(call))
      facts.set(`variable ${name} in ${label} #${count} of ${subject}`, value);
  }
}

/** Of members only. The managers keep the remains of an absent node for different times, and no plan reads them. */
function addStatus(facts: Facts, cib: Element): void {
  for (const state of childrenNamed(childNamed(cib, "status"), "node_state")) {
    const { id = "", uname, join } = state.attributes;
    if (join !== "member") continue;
    for (const { attributes } of transientPairs(cib, id)) {
      const { name = "", value = "" } = attributes;
      if (/^(fail-count|master)-/.test(name)) facts.set(`attribute ${name} on ${uname}`, value);
      if (name.startsWith("last-failure-")) facts.set(`attribute ${name} on ${uname}`, "TIME");
    }
    for (const history of childNamed(childNamed(state, "lrm"), "lrm_resources")?.children ?? []) {
      const isFailure = ({ attributes }: Element) =>
        attributes["id"]?.endsWith("_last_failure_0") === true &&
        attributes["operation_key"]?.endsWith("_monitor_0") === false;
      const failure = history.children.find(isFailure)?.attributes;
      if (failure !== undefined)
        facts.set(
          `failure of ${history.attributes["id"]} on ${uname}`,
          `${failure["operation_key"]}=${failure["rc-code"]}`,
        );
    }
  }
}

export function factsOf({ calls, instances, cib, command }: Observation, cloned: readonly string[]): Facts {
  const facts: Facts = new Map();
  if (command !== undefined) facts.set("exit code of pcs", `${command.code}`);
  for (const { node, resource, state } of instances) append(facts, `placement of ${resource}`, `${node}:${state}`);
  addCalls(facts, calls, cloned);
  addStatus(facts, parseXml(cib));
  return facts;
}
