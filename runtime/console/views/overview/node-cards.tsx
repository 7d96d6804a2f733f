// One card for each node, with its resources, and the resources that run nowhere.

import type { ClusterStatus, NodeStatus } from "../../../model/status/schema.ts";
import type { States } from "../../../model/status/states.ts";
import type { Snapshot } from "../../../web/contract.ts";
import { NodeActions } from "../../actions/buttons.tsx";
import { DemoButtons } from "../../actions/demo-buttons.tsx";
import { href } from "../../data/route.ts";
import { NodeLink, ResourceLink } from "../../ui/controls.tsx";
import { thousands } from "../../ui/format.tsx";
import { Icon } from "../../ui/icon.tsx";
import { NodeState, ResourceState } from "../../ui/states.tsx";
import { type Instance, instancesByNode } from "../nodes/instances.ts";

const MAX_SPACIOUS_NODES = 6;
const MAX_ROWS = 8;
/** A summary lists only the resources that need attention. */
const MAX_SUMMARY_ROWS = 3;
const MAX_INACTIVE = 12;

export function isDense({ nodes }: ClusterStatus): boolean {
  return nodes.length > MAX_SPACIOUS_NODES;
}

export function NodeCards({ snapshot }: { snapshot: Snapshot }) {
  const { status, states } = snapshot;
  const byNode = instancesByNode(snapshot);
  const dense = isDense(status);
  return (
    <>
      <section class={dense ? "overview-nodes overview-dense" : "overview-nodes"} aria-label="Nodes">
        {status.nodes.map((node) => (
          <NodeCard key={node.name} node={node} states={states} instances={byNode.get(node.name) ?? []} dense={dense} />
        ))}
      </section>
      <Inactive states={states} instances={byNode.get(undefined) ?? []} />
    </>
  );
}

interface NodeCardProps {
  node: NodeStatus;
  states: States;
  instances: readonly Instance[];
  dense: boolean;
}

function NodeCard({ node, states, instances, dense }: NodeCardProps) {
  const { tone } = states.legend.nodes[states.nodes[node.name] ?? "offline"];
  const isUnknown = node.state === "unclean" || node.state === "pending";
  const isSummary = dense || instances.length > MAX_ROWS;
  const rows = isSummary ? instances.filter(({ isFine }) => !isFine).slice(0, MAX_SUMMARY_ROWS) : instances;

  return (
    <article class={`card overview-node tone-${tone}`} aria-label={`Node ${node.name}`}>
      <div class="overview-node-name">
        <Icon name="node" />
        <h3>
          <NodeLink name={node.name} />
        </h3>
        <span class="muted small-text">
          {node.coordinator && !dense ? "coordinator" : node.kind !== "member" && node.kind}
        </span>
        <NodeState states={states} name={node.name} />
      </div>
      <div class="overview-node-body">
        {instances.length === 0 && (
          <p class="muted overview-none">{isUnknown ? "Resources unknown" : "No resources"}</p>
        )}
        {isSummary && instances.length > 0 && <Summary node={node.name} states={states} instances={instances} />}
        {rows.length > 0 && (
          <ul class="overview-instances">
            {rows.map((instance) => (
              <InstanceRow key={instance.key} states={states} instance={instance} />
            ))}
          </ul>
        )}
      </div>
      {!dense && (
        <div class="row overview-node-actions">
          <DemoButtons node={node} />
          <NodeActions node={node} />
        </div>
      )}
    </article>
  );
}

function InstanceRow({ states, instance: { resource, index } }: { states: States; instance: Instance }) {
  return (
    <li>
      <ResourceLink id={resource.id} />
      <ResourceState states={states} id={resource.id} index={index} />
    </li>
  );
}

/** The number of instances in each state, as a bar and as text. */
function Summary({ node, states, instances }: { node: string; states: States; instances: readonly Instance[] }) {
  const byWord = [...Map.groupBy(instances, ({ word }) => word)];
  return (
    <a class="overview-summary" href={href("nodes", node)}>
      <span class="overview-bar">
        {byWord.map(([word, { length: count }]) => (
          <span key={word} class={`tone-${states.legend.resources[word].tone}`} style={{ flexGrow: count }} />
        ))}
      </span>
      {byWord.map(([word, { length: count }]) => `${count} ${word}`).join(", ")}
    </a>
  );
}

function Inactive({ states, instances }: { states: States; instances: readonly Instance[] }) {
  if (instances.length === 0) return null;
  const hidden = instances.length - MAX_INACTIVE;
  return (
    <section class="card overview-inactive" aria-label="Resources without a node">
      <h2>Without a node</h2>
      <ul class="overview-instances">
        {instances.slice(0, MAX_INACTIVE).map((instance) => (
          <InstanceRow key={instance.key} states={states} instance={instance} />
        ))}
        {hidden > 0 && (
          <li>
            <a href={href("resources")}>and {thousands(hidden)} more</a>
          </li>
        )}
      </ul>
    </section>
  );
}
