// The order around guests whose contents are unknown. Any resource may be active in a guest that has not been probed.

import { NONE } from "../../../kernel/objects.ts";
import { machineGuests } from "../compile/guests.ts";
import { needsMember, sharedFactOn } from "../observe/queries.ts";
import { unprobedOn } from "../steps/unprobed.ts";
import type { Context } from "./context.ts";

export function orderUnprobedGuests({ agenda, draft }: Context): void {
  const guests = machineGuests(agenda.cluster);
  if (guests.length === 0) return;

  const machines = new Set(guests.map(({ machine }) => machine));
  const starts = agenda.roleSteps.filter(
    ({ operation, instance }) => operation === "start" && !needsMember(instance) && !machines.has(instance),
  );

  // A machine that seems stopped may be found running, with resources in its guest. So starts wait for its probes.
  const probes = guests.flatMap(({ machine }) =>
    machine.active.length > 0 ? NONE : agenda.choresOf(machine, "probe"),
  );
  draft.link(draft.join("guests_probed", probes), starts, "unprobed-guest");

  // A guest that stops will not be probed, so only its stop settles the question.
  const stopping = guests.filter(({ machine }) => agenda.stepsOf(machine, "stop").length > 0);
  const stops = stopping.flatMap(({ machine }) => agenda.stepsOf(machine, "stop"));

  // A resource that was never probed in a stopping guest may be running there, so its start waits for that stop. Other
  // starts do not wait, because the stop may be held up.
  const unnoticed = new Set(
    stopping.flatMap(({ node }) => unprobedOn(agenda.cluster, node).filter((copy) => !sharedFactOn(copy, node))),
  );
  const startsOfUnprobed = starts.filter(({ instance }) => unnoticed.has(instance));
  draft.link(draft.join("guests_stopped", stops), startsOfUnprobed, "unprobed-guest");
}
