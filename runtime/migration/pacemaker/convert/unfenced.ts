// Converts a cluster without fencing to the unfenced mode. For two nodes whose operator has not chosen how they fail
// over, it lists the choices.

import { FAILOVER_CHOICES } from "../../../client/cluster/failover-choices.ts";
import { formatStateful, statefulResources, unfencedEdits, unfencedObstacle } from "../../../model/unfenced.ts";
import { blocking, type Choices, difference, type MigrationNote } from "../types.ts";
import type { Draft } from "./draft.ts";

const HOW: Readonly<Record<(typeof FAILOVER_CHOICES)[number]["name"], string>> = {
  "A fence device": "add it to Pacemaker first, and set stonith-enabled=true",
  "A watchdog with an arbiter": "--watchdog /dev/watchdog --arbiter URL",
  "The unfenced mode": "--unfenced",
};

export function unfencedChoice(): MigrationNote {
  const choices = FAILOVER_CHOICES.map(
    ({ name, consequence }, at) => `(${at + 1}) ${name}: ${HOW[name]}. ${consequence}`,
  );
  const text = `These two nodes have no fencing. Under Systole they fail over only with one of these: ${choices.join(" ")}`;
  return blocking("failover-choice", text);
}

export function convertUnfenced(draft: Draft, { force = false }: Choices): void {
  if (draft.properties.fencingEnabled) {
    const text = "This cluster has fencing, which the unfenced mode would disable. Leave out --unfenced.";
    draft.report(blocking("fencing-enabled", text));
    return;
  }
  draft.edit(unfencedEdits(draft.cib, true, { force }));

  const stateful = statefulResources(draft.cib);
  if (stateful.length > 0 && !force) {
    const remedy = `If that does no harm, add --stateless ${stateful.join(",")}. Otherwise use fencing, or accept the risk with --force.`;
    draft.report(blocking("not-stateless", `${formatStateful(stateful)} ${remedy}`));
    return;
  }
  if (stateful.length > 0) draft.report(difference("not-stateless", formatStateful(stateful)));

  const obstacle = unfencedObstacle(draft.cib);
  if (obstacle !== undefined) draft.report(blocking("unfenced-refused", obstacle));
}
