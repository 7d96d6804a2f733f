// Records that a remote node runs nothing when it gets its first key. Otherwise nothing would be known of the node, and
// it would be fenced if its connection cannot start.
//
// A single change stores the key, spends the invitation's token and enables the connection. That change is made only
// after the inviting member has reached the daemon.

import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { LOST, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { remoteKeyRecords } from "../../model/records/cluster-secrets.ts";
import { INCARNATION } from "../../model/status/nodes.ts";
import { activeResources } from "../controller/status/history.ts";
import { ISSUED_EPOCH, issuedEpoch, remoteState, stateEdit } from "./node-state.ts";

/**
 * Marks as down each remote node that gets its first key in this change. Do not use it for a key record that a restore
 * brings back, because that node may run anything.
 */
export function withUnusedNodes(previous: Element, next: Element): Element {
  const edits = [...remoteKeyRecords(next).keys()]
    .filter((name) => !remoteKeyRecords(previous).has(name) && remoteNodes(next).get(name)?.kind === "remote")
    .filter((name) => activeResources(next, name).length === 0)
    .map((name) =>
      stateEdit(name, {
        in_ccm: "false",
        expected: "down",
        node_fenced: remoteState(next, name)?.attributes["node_fenced"] ?? "0",
        [ISSUED_EPOCH]: `${issuedEpoch(next, name)}`,
        [INCARNATION]: null,
        [LOST]: null,
      }),
    );

  const edited = applyEdits(next, edits);
  return edits.length > 0 && edited.ok ? edited.cib : next;
}
