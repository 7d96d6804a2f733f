// The tree of all resources, with its search and filters.

import { useMemo, useState } from "preact/hooks";
import type { ResourceStatus } from "../../../model/status/schema.ts";
import type { Snapshot } from "../../../web/contract.ts";
import { CreateResourceButton } from "../../actions/buttons.tsx";
import { matchesSearch } from "../../data/search.ts";
import { NodeLink, ResourceLink, SearchBox, usePaged } from "../../ui/controls.tsx";
import { type Choice, Choices, setFilters } from "../../ui/filters.tsx";
import { compareNames, counted } from "../../ui/format.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Card, Page, Table } from "../../ui/layout.tsx";
import { ResourceState, resourceWord } from "../../ui/states.tsx";
import { Badge, Empty } from "../../ui/status.tsx";
import type { ViewProps } from "../view.ts";
import { filterRows, kindOf, nodesOf, primariesOf, type TreeRow, treeRows, withoutInstance } from "./tree.ts";

const PAGE_ROWS = 60;
/**
 * An extra value of the state filter. It also finds a resource that has failed and recovered, whose state is "running".
 */
const WITH_FAILURES = "failures";

export function ResourceList({ route, snapshot }: ViewProps) {
  const { status, states } = snapshot;
  const [search = "", state = "", node = ""] = ["q", "state", "node"].map((name) => route.search.get(name) ?? "");
  const all = useMemo(() => treeRows(status.resources), [status.resources]);
  const failing = new Set(
    [...status.failures, ...status.failedOperations].map((failure) => withoutInstance(failure.resource)),
  );

  const found = all.filter(
    ({ resource, parents }) =>
      resource.members.length === 0 &&
      (node === "" || nodesOf(resource).includes(node)) &&
      matchesSearch(search, [...[resource, ...parents].flatMap((part) => [part.id, kindOf(part)]), resource.agent]),
  );
  const having = (value: string): TreeRow[] =>
    found.filter(({ resource: { id } }) =>
      value === WITH_FAILURES ? failing.has(id) : value === "" || resourceWord(states, id) === value,
    );

  const choices: Choice[] = [
    { value: "", label: "All" },
    ...Object.entries(states.legend.resources).map(([value, { tone }]) => ({ value, label: value, tone })),
    { value: WITH_FAILURES, label: "with failures", tone: "warn" as const },
  ].map((choice) => ({ ...choice, count: having(choice.value).length }));
  const matching = new Set(having(state));
  const offered = choices.filter(({ value, count }) => count > 0 || value === state || value === "");

  return (
    <Page title="Resources" actions={<CreateResourceButton />}>
      {all.length > 0 && (
        <div class="filters">
          <Choices label="State" name="state" value={state} choices={offered} />
          <div class="row">
            <SearchBox label="Search by name or agent" value={search} onInput={(q) => setFilters({ q })} />
            <NodeFilter value={node} names={status.nodes.map(({ name }) => name)} />
          </div>
        </div>
      )}
      <Card title={counted(matching.size, "resource")} flush>
        {matching.size > 0 ? (
          <Tree
            key={route.search.toString()}
            rows={filterRows(all, (row) => matching.has(row))}
            failing={failing}
            snapshot={snapshot}
          />
        ) : (
          <Nothing isFiltered={all.length > 0} />
        )}
      </Card>
    </Page>
  );
}

function NodeFilter({ value, names }: { value: string; names: readonly string[] }) {
  return (
    <select aria-label="Node" value={value} onChange={(event) => setFilters({ node: event.currentTarget.value })}>
      <option value="">All nodes</option>
      {[...new Set([...names, value])].filter(Boolean).map((name) => (
        <option key={name}>{name}</option>
      ))}
    </select>
  );
}

function Nothing({ isFiltered }: { isFiltered: boolean }) {
  return isFiltered ? (
    <Empty icon="search" title="No resource matches.">
      <button type="button" onClick={() => setFilters({ q: "", state: "", node: "" })}>
        Clear the filters
      </button>
    </Empty>
  ) : (
    <Empty icon="resource" title="This cluster has no resources yet.">
      A resource is a service that the cluster keeps running, such as a virtual IP or a database.
    </Empty>
  );
}

function Tree(props: { rows: readonly TreeRow[]; failing: ReadonlySet<string>; snapshot: Snapshot }) {
  const [collapsed, setCollapsed] = useState<readonly string[]>([]);
  const toggle = (id: string) =>
    setCollapsed(collapsed.includes(id) ? collapsed.filter((other) => other !== id) : [...collapsed, id]);
  const visible = props.rows.filter(({ parents }) => parents.every(({ id }) => !collapsed.includes(id)));
  const [rows, more] = usePaged(visible, PAGE_ROWS);

  return (
    <div class="resource-tree">
      <Table label="Resources" columns={["Name", "State", "Nodes", "Type"]}>
        {rows.map(({ resource, parents }) => (
          <tr key={resource.id}>
            <th scope="row">
              <span class="resource-name" style={{ "--depth": parents.length }}>
                {resource.members.length > 0 && (
                  <button
                    type="button"
                    class="quiet"
                    aria-label={`Members of ${resource.id}`}
                    aria-expanded={!collapsed.includes(resource.id)}
                    onClick={() => toggle(resource.id)}
                  >
                    <Icon name="down" />
                  </button>
                )}
                <ResourceLink id={resource.id} />
                {parents.length > 0 && <span class="visually-hidden">in {parents.at(-1)?.id}</span>}
              </span>
            </th>
            <td>
              <ResourceState states={props.snapshot.states} id={resource.id} />{" "}
              {props.failing.has(resource.id) && !resource.failed && <Badge tone="warn">has failed</Badge>}
            </td>
            <td>
              <NodeLinks resource={resource} />
            </td>
            <td class="muted">{resource.agent === undefined ? kindOf(resource) : <code>{resource.agent}</code>}</td>
          </tr>
        ))}
      </Table>
      {more}
    </div>
  );
}

const MAX_NODES = 4;

/** Links to the nodes of a resource, primaries first. */
function NodeLinks({ resource }: { resource: ResourceStatus }) {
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
