// The queries of the overview.

import * as Type from "typebox";
import { EVENTS_TIMEOUT_MS } from "../../client/diagnostics/events.ts";
import { closed } from "../../model/values/schema.ts";
import { shownEvent } from "../shown-event.ts";
import { defineQuery } from "./query.ts";

const RECENT_EVENTS = 50;
/** The clock of another node may be ahead. */
const CLOCK_SKEW_MS = 60_000;
/** The node may have to start its planner thread, and plan thousands of resources. */
const WHY_TIMEOUT_MS = 30_000;

/** The latest events of all members, oldest first. The feed pushes only those of the connected node. */
export const recentEvents = defineQuery(closed({}), async ({ connection }) => {
  const query = { sinceEpochMs: 0, untilEpochMs: Date.now() + CLOCK_SKEW_MS, limit: RECENT_EVENTS };
  return (await connection.call("events", query, { timeoutMs: EVENTS_TIMEOUT_MS })).events.map(shownEvent);
});

/** Why the scheduler does not run a resource. The node plans in a thread of its own, so this delays no other page. */
export const stopCauses = defineQuery(
  closed({ resource: Type.String({ minLength: 1, maxLength: 1_024 }) }),
  async ({ connection }, { resource }) => {
    const { placements } = await connection.call("why", { resource }, { timeoutMs: WHY_TIMEOUT_MS });
    const plannedOn = placements.flatMap(({ node }) => node ?? []);
    const causes =
      plannedOn.length > 0 ? [] : placements.flatMap((placement) => placement.causes.map(({ text }) => text));
    return { plannedOn, causes: [...new Set(causes)] };
  },
);
