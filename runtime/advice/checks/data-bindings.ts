// Reports the services that wait for the node with their data, and those that an upgrade will bind to it.

import type { Element } from "../../kernel/cib/element.ts";
import { FEATURES } from "../../kernel/release.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { baseId, isDisabled } from "../../model/cib/resources.ts";
import { bindingText, boundServices, recordedBindings, releaseText } from "../../model/records/data-bindings.ts";
import { BindingRule } from "../../model/records/preflight/binding-rule.ts";
import { pathList } from "../../model/records/preflight/local-data.ts";
import { withMembers } from "../../model/status/kinds.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { problem } from "../table.ts";
import { lacksQuorum } from "./cluster.ts";

export function waitingForData(cib: Element, status: ClusterStatus, moment: Moment): Problem[] {
  const bound = [...boundServices(cib, moment).values()].filter(({ resource }) => !isDisabled(resource));
  if (bound.length === 0 || lacksQuorum(status) || status.leftBehind.some(({ kind }) => kind === "stopped")) return [];

  const activities = new Map(status.resources.flatMap(withMembers).map(({ id, activities }) => [id, activities]));
  const isActive = (id: string, node: string): boolean =>
    (activities.get(id) ?? activities.get(baseId(id)) ?? []).some(
      (activity) => activity.role !== "Stopped" && (id === baseId(id) || activity.node === node),
    );
  return bound
    .filter(({ id, node }) => !isActive(id, node))
    .map((one) => {
      const outlook = one.lacking.includes(one.node) ? "" : `It starts as soon as ${one.node} can run it. `;
      return problem("waits-for-data", one.id, one.node, bindingText(one), outlook + releaseText(one));
    });
}

/** The running services that get a binding once the last member is upgraded. */
export function comingBindings({ cib, standing }: StatusReport, moment: Moment): Problem[] {
  if (standing?.view.members.some(({ featureLevel }) => featureLevel < FEATURES.dataBindings) !== true) return [];

  const rule = new BindingRule(cib, moment);
  return rule.surveyed().flatMap((id) => {
    const binding = recordedBindings(cib).has(id) ? undefined : rule.verdictOn(id)?.binding;
    return binding?.lacking.length ? problem("will-stay-with-data", id, binding.node, pathList(binding.paths)) : [];
  });
}
