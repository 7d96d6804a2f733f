// What an alert sink takes, and the messages for what it does not take.

import type { SinkAbilities } from "../../services/calls.ts";
import type { Manifest } from "./manifest.ts";

export function abilitiesOf({ functions, reminders }: Manifest): SinkAbilities {
  const notices = functions.includes("notify");
  return { events: functions.includes("deliver"), notices, reminders: notices && reminders === true };
}

/** `path` names a plugin or a program. */
export function takesNoNotices(path: string): string {
  return `${path} takes neither problems nor heartbeats, which need a plugin with the function notify. Add the alert without --problems and --heartbeat, or use a plugin such as systole:webhook.`;
}

export function takesNoEvents(path: string): string {
  return `${path} takes no events, because it has no function deliver. Add the alert without --about, --failures-only and --outage-ends.`;
}
