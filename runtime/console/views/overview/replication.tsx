// The primary and the replicas of each promotable resource, with the reports of their monitors.

import type { Replication } from "../../../model/status/replication.ts";
import type { States } from "../../../model/status/states.ts";
import type { Snapshot } from "../../../web/contract.ts";
import { href } from "../../data/route.ts";
import { NodeLink, ResourceLink, usePaged } from "../../ui/controls.tsx";
import { Card } from "../../ui/layout.tsx";
import { ResourceState, resourceWord } from "../../ui/states.tsx";

const PAGE = 4;
const MAX_INSTANCES = 5;

export function ReplicationCard({ snapshot: { replication, states } }: { snapshot: Snapshot }) {
  const [shown, more] = usePaged(replication, PAGE);
  if (replication.length === 0) return null;
  return (
    <Card title="Replication" flush>
      <ul class="list">
        {shown.map((entry) => (
          <Replicated key={entry.resource} replication={entry} states={states} />
        ))}
      </ul>
      {more}
    </Card>
  );
}

function Replicated({ replication: { resource, instances }, states }: { replication: Replication; states: States }) {
  const hidden = instances.length - MAX_INSTANCES;
  return (
    <li class="overview-replicated">
      <div class="row">
        <h3>
          <ResourceLink id={resource} />
        </h3>
        <ResourceState states={states} id={resource} />
      </div>
      <ul>
        {instances.slice(0, MAX_INSTANCES).map(({ node, index, isPrimary, report }) => {
          const word = resourceWord(states, resource, index);
          const role = word !== "primary" && word !== "replica" && (isPrimary ? "as primary" : "as replica");
          return (
            <li key={index}>
              <NodeLink name={node} />
              <ResourceState states={states} id={resource} index={index} />
              <span class="muted">{[role, report].filter(Boolean).join(", ")}</span>
            </li>
          );
        })}
      </ul>
      {hidden > 0 && <a href={href("resources", resource)}>and {hidden} more</a>}
    </li>
  );
}
