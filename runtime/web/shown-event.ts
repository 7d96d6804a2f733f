// Prepares an event for the page.

import { joinLines, plainText } from "../model/one-line.ts";

/**
 * Puts an event's text on one line without control characters. The text may quote a user, whose bidirectional overrides
 * would reorder the text around it.
 */
export function shownEvent<Event extends { readonly code: string; readonly text: string }>(event: Event): Event {
  // Label the reasons of a plan as decisions. They read like facts, but a failed fence may keep the plan from being
  // carried out.
  const label = event.code === "because" ? "Decided: " : "";
  return { ...event, text: label + plainText(joinLines(event.text)) };
}
