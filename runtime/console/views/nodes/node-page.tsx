// The page of one node: its state, problems, resources, attributes, links and fences.

import { useState } from "preact/hooks";
import type { ConnectionStatus, NodeStatus } from "../../../model/status/schema.ts";
import type { Snapshot } from "../../../web/contract.ts";
import { NodeActions } from "../../actions/buttons.tsx";
import { DemoButtons } from "../../actions/demo-buttons.tsx";
import { href } from "../../data/route.ts";
import { NodeLink, ResourceLink, SearchBox, usePaged } from "../../ui/controls.tsx";
import { Card, Facts, Page, Table } from "../../ui/layout.tsx";
import { NodeState, ResourceState } from "../../ui/states.tsx";
import { Empty } from "../../ui/status.tsx";
import { Problems } from "../overview/problems.tsx";
import { FencingHistory } from "./fencing.tsx";
import { instancesByNode } from "./instances.ts";
import { LinksCard } from "./links.tsx";
import { membershipVersion } from "./topology.ts";

const PARENT = { title: "Nodes and fencing", href: href("nodes") };
const PAGE = 20;
const KINDS = { member: "Member", remote: "Remote node", guest: "Guest node", ping: "Ping node" } as const;

export function NodePage({ name, snapshot }: { name: string; snapshot: Snapshot }) {
  const { status, states, problems } = snapshot;
  const node = status.nodes.find((candidate) => candidate.name === name);
  if (node === undefined) {
    return (
      <Page title={name} parent={PARENT}>
        <Empty icon="search" title="The cluster has no such node." />
      </Page>
    );
  }

  const facts = [
    node.coordinator ? "Coordinator" : KINDS[node.kind],
    node.connection === undefined && `id ${node.id}`,
    node.version && `Systole ${node.version}`,
    node.local && "the console is connected to this node",
  ];

  return (
    <Page
      title={name}
      parent={PARENT}
      badges={<NodeState states={states} name={name} />}
      subtitle={facts.filter(Boolean).join(" · ")}
      actions={
        <>
          <DemoButtons node={node} />
          <NodeActions node={node} />
        </>
      }
    >
      <Problems problems={problems.filter((problem) => problem.node === name)} />
      <Resources name={name} snapshot={snapshot} />
      {node.kind === "member" && <LinksCard version={membershipVersion(snapshot)} only={name} />}
      {node.connection !== undefined && <Connection name={name} connection={node.connection} />}
      <div class="columns">
        <Attributes node={node} />
        <FencingHistory status={status} only={name} />
      </div>
    </Page>
  );
}

function Connection({ name, connection }: { name: string; connection: ConnectionStatus }) {
  const { state, owner, server, port, host, hostNode, bundle } = connection;
  const resource = bundle ?? host ?? name;
  return (
    <Card title="Connection">
      <Facts
        facts={[
          ["State", state.replace("-", " ")],
          ["Held by", owner === undefined ? "no member" : <NodeLink key="owner" name={owner} />],
          ["Address", port === undefined ? "unknown" : `${server ?? hostNode ?? "its host"}, port ${port}`],
          ["Resource", state === "deleted" ? "none" : <ResourceLink key="resource" id={resource} />],
          ...(hostNode === undefined ? [] : [["Runs on", <NodeLink key="host" name={hostNode} />] as const]),
        ]}
      />
    </Card>
  );
}

function Resources({ name, snapshot }: { name: string; snapshot: Snapshot }) {
  const [search, setSearch] = useState("");
  const all = instancesByNode(snapshot).get(name) ?? [];
  const wanted = search.trim().toLowerCase();
  const [shown, more] = usePaged(
    all.filter(({ key, word, resource }) => `${key} ${word} ${resource.agent}`.toLowerCase().includes(wanted)),
    PAGE,
  );
  const canSearch = all.length > PAGE || search !== "";

  return (
    <Card
      title="Resources"
      aside={canSearch && <SearchBox label="Filter the resources" value={search} onInput={setSearch} />}
      flush
    >
      {shown.length === 0 ? (
        <Empty
          icon="resource"
          title={all.length === 0 ? `No resource is active on ${name}.` : "No resource matches."}
        />
      ) : (
        <Table label="Table of resources" columns={["Resource", "State", "Part of", "Agent"]}>
          {shown.map(({ key, resource, parent, activity, index }) => (
            <tr key={key}>
              <th scope="row">
                <ResourceLink id={resource.id} /> <span class="muted small-text">{activity?.instance}</span>
              </th>
              <td>
                <ResourceState states={snapshot.states} id={resource.id} index={index} />
              </td>
              <td>{parent !== undefined && <ResourceLink id={parent} />}</td>
              <td class="muted">{resource.agent ?? resource.kind}</td>
            </tr>
          ))}
        </Table>
      )}
      {more}
    </Card>
  );
}

function Attributes({ node }: { node: NodeStatus }) {
  const [shown, more] = usePaged(Object.entries(node.attributes), PAGE);
  return (
    <Card title="Attributes" flush>
      {shown.length === 0 ? (
        <Empty icon="node" title="No attribute is set." />
      ) : (
        <Table label="Table of attributes" columns={["Name", "Value"]}>
          {shown.map(([name, value]) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td>
                <code>{value}</code>
              </td>
            </tr>
          ))}
        </Table>
      )}
      {more}
    </Card>
  );
}
