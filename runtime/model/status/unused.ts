// Reports settings that are valid and accepted, so that Pacemaker's configurations load, but that nothing obeys.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { valuesOf } from "../cib/attribute-sets.ts";
import { cachedPerConfiguration } from "../cib/configuration.ts";
import { commandLine } from "../command-line.ts";
import { dormantSettings } from "../records/activation.ts";
import { isTrue } from "../values/text.ts";

/** The others without effect are records of Pacemaker, or tune parts of it that do not exist here. Nobody relies on them. */
const IGNORED_PROPERTIES = [
  "crmd-transition-delay",
  "fencing-max-attempts",
  "load-threshold",
  "node-action-limit",
  "stonith-max-attempts",
  "transition-delay",
];

export const unusedSettings = cachedPerConfiguration(({ element, input }): readonly string[] => {
  const properties = valuesOf(childNamed(element, "crm_config"), "cluster_property_set", input);
  const texts = dormantSettings(element).map(
    ({ name, value, effect }) =>
      `The property ${name}=${value} is not active, because an earlier release stored it and ignored it. Once it is active, ${effect}. Activate it with "${commandLine("property", "set", name, value)}".`,
  );

  if (isTrue(properties.get("enable-acl")) || (childNamed(element, "acls")?.children.length ?? 0) > 0) {
    texts.push(
      `ACLs are configured, but not enforced. Grant access by Unix group ("${commandLine("docs", "access")}"), and remove the ACLs and enable-acl.`,
    );
  }

  for (const name of IGNORED_PROPERTIES.filter((one) => properties.has(one)))
    texts.push(`The property ${name} has no effect. Remove it with "${commandLine("property", "delete", name)}".`);

  const strategy = properties.get("placement-strategy")?.toLowerCase() ?? "default";
  if (strategy === "default" && childNamed(element, "nodes")?.children.some(hasCapacity)) {
    texts.push(
      `Capacities are configured, but ignored, so nodes may be overcommitted. Enforce them with "${commandLine("property", "set", "placement-strategy", "balanced")}", or remove them.`,
    );
  }
  return texts;
});

function hasCapacity(node: Element): boolean {
  return childrenNamed(node, "utilization").some(({ children }) => children.length > 0);
}
