// The sections of crm_mon's output that show the fence history.

import { type List, listOf } from "../../formats/status/outline.ts";
import { parentOf } from "../../formats/status/resource-xml.ts";
import { showsNode, type View } from "../../formats/status/view.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { FenceRecord } from "../../services/fencer/types.ts";
import { describeEvent, eventElement, summarizeEvent } from "../fencing/events.ts";
import { FENCING, type Selection } from "./options.ts";

function shownEvents(view: View, events: readonly FenceRecord[], { isFenceHistoryReduced }: Selection): FenceRecord[] {
  const kindOf = ({ target, action, state }: FenceRecord): string => `${target} ${action} ${state}`;
  const isLast = (event: FenceRecord): boolean => events.find((one) => kindOf(one) === kindOf(event)) === event;
  return events.filter((event) => showsNode(view, { name: event.target }) && (!isFenceHistoryReduced || isLast(event)));
}

const isComplete = ({ sections }: Selection): boolean => FENCING.every((section) => sections.has(section));

/** Two sections, because tickets and bans stand between them. `events`: the newest first. */
export function fenceSections(
  view: View,
  events: readonly FenceRecord[],
  selection: Selection,
): { readonly failed: List[]; readonly others: List[] } {
  const { sections } = selection;
  const shown = shownEvents(view, events, selection);
  const format = view.detail ? describeEvent : summarizeEvent;
  const section = (header: string, ...states: FenceRecord["state"][]): List[] =>
    listOf(
      header,
      shown
        .filter(({ state }) => states.includes(state))
        .map((event) => format(event, isComplete(selection) ? events : undefined)),
    );
  const pending = sections.has("fencing-pending") ? section("Pending Fencing Actions", "pending") : [];
  return {
    failed: sections.has("fencing-failed") ? section("Failed Fencing Actions", "failed") : [],
    others: sections.has("fencing-succeeded") ? section("Fencing History", "pending", "done") : pending,
  };
}

export function fenceElements(view: View, events: readonly FenceRecord[], selection: Selection): Element[] {
  const shown = isComplete(selection) ? shownEvents(view, events, selection) : [];
  return parentOf("fence_history", {}, shown.map(eventElement));
}
