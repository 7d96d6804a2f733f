// Finds the nodes that a change leaves without fencing. It needs no scheduler.

import type { Element } from "../../kernel/cib/element.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { memberEntries } from "../../model/cib/remote-nodes.ts";
import { runToCompletion } from "../../model/steps.ts";
import { fenceTargets, unfenceableNodes } from "../../services/fence-coverage.ts";
import type { CibPair, Risk } from "./types.ts";

/** One risk for the nodes that can be fenced before the change, but not after it. Empty if there are no such nodes. */
export function lostFencing({ before, after }: CibPair, moment: Moment): Risk[] {
  const nodes = memberEntries(after).flatMap(({ attributes }) => attributes["uname"] ?? []);
  const targets = fenceTargets(after, moment, nodes.length < 2 ? [] : nodes);
  const fenceableIn = (cib: Element): string[] => {
    if (!propertiesOf(cib, moment).fencingEnabled) return [];
    const gaps = runToCompletion(unfenceableNodes(cib, moment, nodes));
    return fenceTargets(cib, moment, nodes).filter((node) => targets.includes(node) && !gaps.has(node));
  };

  const remaining = fenceableIn(after);
  const subjects = fenceableIn(before).filter((node) => !remaining.includes(node));
  if (subjects.length === 0) return [];
  const text = propertiesOf(after, moment).fencingEnabled
    ? `No device will be able to fence ${subjects.join(", ")}. If such a node fails, its services are not recovered.`
    : "Fencing will be disabled: after a failure, a service can run twice and corrupt its data.";
  return [{ code: "fencing-lost", subjects, text }];
}
