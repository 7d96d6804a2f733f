// Cluster actions of a transition graph that only edit the status section, such as clearing failures or releasing a
// node.

import type { CibEdit } from "../../../kernel/messages.ts";
import { given } from "../../../kernel/objects.ts";
import { nodeStatePath } from "../../../model/cib/status-section.ts";
import { attributeEdit } from "../../attributes/edits.ts";
import type { GraphAction } from "../../transition.ts";
import type { ControllerContext, ExecutorNode } from "../effects.ts";
import { formatLeaving } from "../messages.ts";
import { activeResources, unreadableResources } from "../status/history.ts";
import { clearFailureEdits, forgetFailureEdits, forgetResourceEdits } from "../status/results.ts";
import { metaOf } from "./operations.ts";

/** Performs a non-fencing cluster action, which completes synchronously. */
export function clusterAction(
  action: GraphAction,
  node: ExecutorNode | undefined,
  context: Pick<ControllerContext, "writer" | "report">,
): void {
  const { writer } = context;
  const nodeId = node === undefined ? (action.nodeId ?? "") : `${node.id}`;
  const resource = action.primitive?.id;

  const edits: CibEdit[] = [];
  switch (action.operation) {
    case "clear_failcount":
      if (resource === undefined) break;
      edits.push(...clearFailureEdits(writer.working, nodeId, resource));
      edits.push(...forgetFailureEdits(writer.working, nodeId, resource));
      break;
    case "lrm_delete":
      if (resource !== undefined) edits.push(...forgetResourceEdits(writer.working, nodeId, resource));
      break;
    case "do_shutdown":
      // This is the permission to leave; the node exits when it sees it. It holds only for this view: in a later one,
      // it could let the next incarnation leave unprobed.
      writer.writeForView([{ edit: "set", path: nodeStatePath(nodeId), attributes: { expected: "down" } }], undefined);
      context.report({
        kind: "view",
        code: "may-leave",
        text: formatLeaving(
          action.node ?? nodeId,
          activeResources(writer.working, nodeId),
          unreadableResources(writer.working, nodeId),
        ),
        severity: "info",
        ...given({ node: action.node }),
      });
      break;
    default:
      context.report({
        kind: "transition",
        code: "unknown-action",
        text: `The plan has an action "${action.operation}" that this release does not know; it counts as done`,
        severity: "warning",
      });
  }

  writer.write(edits);
}

/** Digests of the unfencing parameters. Unfencing is repeated when they change. */
export function digestAttributes(action: GraphAction): Readonly<Record<string, string>> {
  return given({ "#digests-all": metaOf(action, "digests_all"), "#digests-secure": metaOf(action, "digests_secure") });
}

/** Marks a node as unfenced, for resources that require it. */
export function unfencedEdits(
  context: ControllerContext,
  node: ExecutorNode,
  digests: Readonly<Record<string, string>> = {},
): readonly CibEdit[] {
  const seconds = Math.floor(context.epochMs / 1000);
  return Object.entries({ "#node-unfenced": `${seconds}`, ...digests }).flatMap(
    ([name, value]) => attributeEdit(context.writer.working, `${node.id}`, name, value) ?? [],
  );
}
