// The wording of availability, shared by `systole availability` and the console.

import type { StyledText } from "../../../model/status/format.ts";
import { compareNames } from "../../../model/values/text.ts";
import { formatRange } from "../incidents/format.ts";
import type { GroupAvailability } from "./groups.ts";
import type { ServiceAvailability } from "./totals.ts";

export const STATE_LABELS: Readonly<Record<ServiceAvailability["state"], StyledText>> = {
  up: { text: "up", tone: "good" },
  planned: { text: "stopped", tone: "dim" },
  unplanned: { text: "down", tone: "bad" },
};

export function leastAvailableFirst(first: ServiceAvailability, second: ServiceAvailability): number {
  return first.availability.min - second.availability.min || compareNames(first.id, second.id);
}

/** The rows of a table: a group takes the place of its members. */
export function shownServices(
  services: readonly ServiceAvailability[],
  groups: readonly GroupAvailability[],
): ServiceAvailability[] {
  const members = new Set(groups.flatMap((group) => group.members));
  return [...groups, ...services.filter(({ id }) => !members.has(id))].sort(leastAvailableFirst);
}

/** "99.982 %", or "99.950 to 99.982 %". Rounded down, so that any downtime shows. */
export function formatAvailability({ min, max }: ServiceAvailability["availability"]): string {
  const [least, most] = [min, max].map((share) => (share === 1 ? "100" : (Math.floor(share * 1e5) / 1e3).toFixed(3)));
  return least === most ? `${least} %` : `${least} to ${most} %`;
}

/** "none", or "3 s to 12 s (2)" with the number of outages. */
export function formatTotal(total: ServiceAvailability["planned"]): string {
  return total.outages === 0 ? "none" : `${formatRange(total)} (${total.outages})`;
}
