// The view "Nodes and fencing": nodes, links, quorum and fencing, or the page of one node.

import type { Snapshot } from "../../../web/contract.ts";
import { CreateFenceDeviceButton } from "../../actions/buttons.tsx";
import { useQuery } from "../../data/queries.ts";
import { configurationVersion, freshness } from "../../data/state.ts";
import { NodeLink } from "../../ui/controls.tsx";
import { Card, Page, Table } from "../../ui/layout.tsx";
import { NodeState } from "../../ui/states.tsx";
import { Failure } from "../../ui/status.tsx";
import type { ViewProps } from "../view.ts";
import { FenceDevices, FencingHistory } from "./fencing.tsx";
import { LinksCard } from "./links.tsx";
import { NodePage } from "./node-page.tsx";
import { QuorumCard } from "./quorum.tsx";
import { ReadinessCard } from "./readiness.tsx";
import { membershipVersion, type Topology } from "./topology.ts";
import "./nodes.css";

/** With up to this many nodes, their table is about as high as the quorum card beside it. */
const MAX_EVEN_NODES = 5;

export function NodesView({ route, snapshot }: ViewProps) {
  return route.id === undefined ? <AllNodes snapshot={snapshot} /> : <NodePage name={route.id} snapshot={snapshot} />;
}

function AllNodes({ snapshot }: { snapshot: Snapshot }) {
  const { status } = snapshot;
  // This query reads the whole CIB, so its version leaves out the states of the nodes, which change in a failover.
  const topology = useQuery("topology", {}, `${configurationVersion.value} ${status.quorum.expectedVotes}`);
  return (
    <Page title="Nodes and fencing" actions={<CreateFenceDeviceButton />}>
      {topology.failure !== undefined && freshness.value.state !== "stale" && <Failure failure={topology.failure} />}
      <div class={status.nodes.length > MAX_EVEN_NODES ? "nodes-top nodes-many" : "nodes-top"}>
        <NodeTable snapshot={snapshot} topology={topology.data} />
        <QuorumCard status={status} topology={topology.data} />
      </div>
      <LinksCard version={membershipVersion(snapshot)} />
      <ReadinessCard snapshot={snapshot} />
      <div class="columns">
        <FenceDevices snapshot={snapshot} levels={topology.data?.levels} />
        <FencingHistory status={status} />
      </div>
    </Page>
  );
}

function NodeTable({ snapshot, topology }: { snapshot: Snapshot; topology: Topology | undefined }) {
  const { status, states } = snapshot;
  return (
    <Card title="Nodes" flush>
      <Table label="Table of nodes" columns={["Node", "State", "Resources", "Votes", "Release"]}>
        {status.nodes.map(({ name, kind, connection, coordinator, running, version }) => (
          <tr key={name}>
            <th scope="row">
              <NodeLink name={name} />
              <span class="nodes-role muted small-text">
                {coordinator ? "coordinator" : kind !== "member" && kind}
                {connection?.owner && `, connected to ${connection.owner}`}
              </span>
            </th>
            <td>
              <NodeState states={states} name={name} />
            </td>
            <td class="number">{running}</td>
            <td class="number">
              {connection === undefined ? topology?.votes.find((voter) => voter.name === name)?.votes : "none"}
            </td>
            <td class="muted">{version ?? "unknown"}</td>
          </tr>
        ))}
      </Table>
    </Card>
  );
}
