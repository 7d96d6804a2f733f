// Adds to a status of Pacemaker what a coordinator of Systole would have recorded.

import { type Element, withAttributes, withChildren } from "../../../runtime/kernel/cib/element.ts";
import { nodeStates } from "../../../runtime/model/cib/status-section.ts";
import { entriesOf, historiesOf } from "../../../runtime/model/history/entries.ts";
import { INCARNATION } from "../../../runtime/model/status/nodes.ts";
import { isActive } from "../../../runtime/services/controller/status/history.ts";
import { ISSUED_EPOCH, OWNER } from "../../../runtime/services/remote/node-state.ts";

export function withMarks(cib: Element): Element {
  const mark = (state: Element): Element => {
    if (state.name !== "node_state") return state;
    const session = state.attributes["remote_node"] === "true" ? sessionOf(cib, state) : {};
    return withAttributes(state, { [INCARNATION]: "1", ...session });
  };
  const sections = cib.children.map((section) => withChildren(section, section.children.map(mark)));
  return withChildren(cib, sections);
}

function sessionOf(cib: Element, state: Element): Record<string, string | undefined> {
  const { id = "", in_ccm: connected, node_fenced: fenced = "0" } = state.attributes;
  const owner = lastToConnect(cib, id);
  const isInUse = connected !== "false" && (owner !== undefined || historiesOf(state).some(isActive));
  return {
    [ISSUED_EPOCH]: "7",
    [OWNER]: owner && `${owner}.1.7`,
    node_fenced: fenced,
    expected: isInUse ? "member" : "down",
  };
}

/** The id of that member. */
function lastToConnect(cib: Element, remote: string): string | undefined {
  const results = nodeStates(cib).flatMap((member) =>
    historiesOf(member)
      .filter((history) => history.attributes["id"] === remote && (isActive(history) || isLeaving(history)))
      .flatMap(entriesOf)
      .filter(({ result, intervalMs }) => result === 0 && intervalMs === 0)
      .map(({ operation, epochSeconds }) => ({ member, rank: operation === "migrate_to" ? -1 : epochSeconds })),
  );
  return results.sort((a, b) => b.rank - a.rank)[0]?.member.attributes["id"];
}

function isLeaving(history: Element): boolean {
  return entriesOf(history).at(-1)?.operation === "migrate_to";
}
