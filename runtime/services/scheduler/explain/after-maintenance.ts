// Predicts what happens when maintenance ends, by comparing the plans with and without it.

import { applyEdits } from "../../../kernel/cib/edits.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { configuredNodes } from "../../../model/cib/sections.ts";
import { maintenanceEdits } from "../../../model/edits/cluster.ts";
import { metaTarget } from "../../../model/edits/meta.ts";
import { deleteOption, readOption } from "../../../model/edits/options.ts";
import { resourcePlaces } from "../../../model/edits/plan.ts";
import { isTrue } from "../../../model/values/text.ts";
import type { Schedule } from "../result.ts";
import { type Effect, effectsOf } from "./remedies/effects.ts";
import type { Planner } from "./remedies/smallest-change.ts";

/** Ends all maintenance: of the cluster, of nodes and of resources. */
function endingEdits(cib: Element): CibEdit[] {
  const nodes = configuredNodes(cib);
  const names = nodes.flatMap(({ attributes }) => attributes["uname"] ?? []);
  const ended = [maintenanceEdits(cib, false), ...names.map((name) => maintenanceEdits(cib, false, name))];
  const resources = [...resourcePlaces(cib).values()].map(metaTarget);
  return [
    ...ended.flatMap((result) => ("refused" in result ? [] : result.edits)),
    ...resources.flatMap((home) => (isTrue(readOption(home, "maintenance")) ? deleteOption(home, "maintenance") : [])),
  ];
}

export function afterMaintenance(cib: Element, plan: Schedule, planner: Planner): Effect[] {
  const edits = endingEdits(cib);
  const ended = edits.length === 0 ? undefined : applyEdits(cib, edits);
  return ended?.ok ? effectsOf(plan, planner(ended.cib)) : [];
}
