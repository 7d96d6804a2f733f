// Where a resource and its members are active, and what their agents report.

import type { Activity, ResourceStatus } from "../../../model/status/schema.ts";
import type { Snapshot } from "../../../web/contract.ts";
import { NodeLink, ResourceLink, usePaged } from "../../ui/controls.tsx";
import { compareNames } from "../../ui/format.tsx";
import { Card, Table } from "../../ui/layout.tsx";
import { ResourceState, resourceWord } from "../../ui/states.tsx";
import { treeRows } from "./tree.ts";

interface Instance {
  readonly id: string;
  readonly index?: number;
  /** Absent for a member that is active nowhere. */
  readonly activity?: Activity;
}

function instancesOf({ id, activities, members }: ResourceStatus): Instance[] {
  if (activities.length === 0) return members.length === 0 ? [{ id }] : [];
  const rank = ({ failed, role }: Activity): number => (failed ? 0 : role === "Promoted" ? 1 : 2);
  return activities
    .map((activity, index) => ({ id, index, activity }))
    .sort((a, b) => rank(a.activity) - rank(b.activity) || compareNames(a.activity.node, b.activity.node));
}

export function Instances({ resource, snapshot: { states } }: { resource: ResourceStatus; snapshot: Snapshot }) {
  const all = treeRows([resource]).flatMap((row) => instancesOf(row.resource));
  const [instances, more] = usePaged(all, 8);
  const hasMembers = resource.members.length > 0;
  const hasReports = all.some(({ activity }) => reportOf(activity) !== "");
  const columns = [...(hasMembers ? ["Member"] : []), "Node", "State", ...(hasReports ? ["Agent's report"] : [])];
  const { tone, meaning } = states.legend.resources[resourceWord(states, resource.id)];

  return (
    <Card title="Where" flush>
      <Table label="Instances" columns={columns}>
        {instances.map(({ id, index, activity }) => (
          <tr key={`${id} ${activity?.instance} ${activity?.node}`}>
            {hasMembers && (
              <th scope="row" class="resource-text">
                <ResourceLink id={activity?.instance ?? id} />
              </th>
            )}
            <td>{activity ? <NodeLink name={activity.node} /> : <span class="muted">–</span>}</td>
            <td>
              <ResourceState states={states} id={id} {...(index !== undefined && { index })} />
            </td>
            {hasReports && <td class="resource-text">{reportOf(activity)}</td>}
          </tr>
        ))}
      </Table>
      {more}
      {tone !== "good" && <p class="resource-note muted">{meaning}</p>}
    </Card>
  );
}

function reportOf(activity: Activity | undefined): string {
  const figures = Object.entries(activity?.figures ?? {}).map(
    ([name, value]) => `${name} ${value.toLocaleString("en")}`,
  );
  return [...new Set([activity?.degraded, activity?.warning, activity?.detail, ...figures])]
    .filter(Boolean)
    .join(" · ");
}
