// The nodes of a resource, in one short line.

import type { ResourceStatus } from "../../../model/status/schema.ts";
import { NodeLink } from "../../ui/controls.tsx";
import { compareNames } from "../../ui/format.tsx";
import { Icon } from "../../ui/icon.tsx";
import { nodesOf, primariesOf } from "./tree.ts";

const MAX_NODES = 4;

/** Primaries first. */
export function NodeLinks({ resource }: { resource: ResourceStatus }) {
  const primaries = primariesOf(resource);
  const nodes = [...new Set([...primaries, ...nodesOf(resource).sort(compareNames)])];
  if (nodes.length === 0) return <span class="muted">–</span>;
  const shown = nodes.length > MAX_NODES ? nodes.slice(0, MAX_NODES - 1) : nodes;
  return (
    <span class="resource-nodes">
      {shown.map((name) => (
        <span key={name}>
          <NodeLink name={name} />
          {primaries.includes(name) && (
            <span title="primary">
              <Icon name="star" />
              <span class="visually-hidden">(primary)</span>
            </span>
          )}{" "}
        </span>
      ))}
      {shown.length < nodes.length && <span class="muted">and {nodes.length - shown.length} more</span>}
    </span>
  );
}
