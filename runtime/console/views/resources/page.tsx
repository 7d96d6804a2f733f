// The page of one resource. Its state comes with each snapshot; reasons and settings are read on demand.

import { useRef } from "preact/hooks";
import type { Configured } from "../../../client/resources/inspect.ts";
import type { Snapshot } from "../../../web/contract.ts";
import { ConstraintActions, CreateConstraintButton, ResourceActions } from "../../actions/buttons.tsx";
import { useQuery } from "../../data/queries.ts";
import { href } from "../../data/route.ts";
import { ResourceLink, usePaged } from "../../ui/controls.tsx";
import { Card, Page } from "../../ui/layout.tsx";
import { ResourceState } from "../../ui/states.tsx";
import { Callout, Empty } from "../../ui/status.tsx";
import { Failures } from "./failures.tsx";
import { Dependencies } from "./graph.tsx";
import { Instances } from "./instances.tsx";
import { Logs } from "./logs.tsx";
import { Operations } from "./operations.tsx";
import { Reasons } from "./reasons.tsx";
import { resourceKey, settledNodesKey } from "./reload-key.ts";
import { SettingsCards } from "./settings.tsx";
import { kindOf, type TreeRow, treeRows, withoutInstance } from "./tree.ts";

const PARENT = { title: "Resources", href: href("resources") };

export function ResourcePage({ id, snapshot }: { id: string; snapshot: Snapshot }) {
  const rows = new Map(treeRows(snapshot.status.resources).map((row) => [row.resource.id, row]));
  const row = rows.get(id) ?? rows.get(withoutInstance(id));
  if (row !== undefined) return <Known row={row} rows={rows} snapshot={snapshot} />;
  return (
    <Page title={id} parent={PARENT}>
      <Empty icon="search" title="There is no such resource.">
        <p>
          If it was deleted, the <a href={href("changes", undefined, { q: id })}>changes</a> say when and by whom.
        </p>
      </Empty>
    </Page>
  );
}

function Known({ row, rows, snapshot }: { row: TreeRow; rows: ReadonlyMap<string, TreeRow>; snapshot: Snapshot }) {
  const { resource } = row;
  const { status, states } = snapshot;
  const nodesKey = useRef("");
  nodesKey.current = settledNodesKey(status) ?? nodesKey.current;
  const inspection = useQuery("resource", { id: resource.id }, resourceKey(status, resource) + nodesKey.current);
  const configured = inspection.data?.configured;

  return (
    <Page
      title={resource.id}
      parent={PARENT}
      badges={<ResourceState states={states} id={resource.id} />}
      subtitle={<Subtitle row={row} configured={configured} />}
      actions={<ResourceActions resource={resource} />}
    >
      {configured?.description && <p class="resource-text">{configured.description}</p>}
      {resource.orphan && (
        <Callout tone="warn" title="This resource is no longer in the configuration.">
          It has no settings or constraints, but it has not stopped.
        </Callout>
      )}
      <Failures resource={resource} status={status} />
      <div class="resource-summary">
        <Instances resource={resource} snapshot={snapshot} />
        <Reasons of={inspection} />
      </div>
      {configured && (
        <>
          <Dependencies id={resource.id} graph={configured.graph} rows={rows} states={states} />
          <Constraints id={resource.id} configured={configured} />
          <Operations id={resource.id} operations={configured.operations} />
          {!resource.agent?.startsWith("stonith:") && <Logs id={resource.id} />}
          <SettingsCards id={resource.id} settings={configured.settings} />
        </>
      )}
    </Page>
  );
}

function Subtitle({ row: { resource, parents }, configured }: { row: TreeRow; configured: Configured | undefined }) {
  const { plugin, tags = [] } = configured ?? {};
  const kind = kindOf(resource);
  const agent = <code>{resource.agent}</code>;
  return (
    <span class="resource-text">
      {kind.charAt(0).toUpperCase() + kind.slice(1)}
      {resource.agent && " · "}
      {resource.agent && (plugin ? <a href={href("plugins", plugin.name, { kind: plugin.kind })}>{agent}</a> : agent)}
      {parents.toReversed().map((parent) => (
        <span key={parent.id}>
          {` · in the ${kindOf(parent)} `}
          <ResourceLink id={parent.id} />
        </span>
      ))}
      {tags.length > 0 && ` · tagged ${tags.join(", ")}`}
    </span>
  );
}

function Constraints({ id, configured }: { id: string; configured: Configured }) {
  const [constraints, more] = usePaged(configured.constraints, 10);
  return (
    <>
      <Card title="Constraints" aside={<CreateConstraintButton resource={id} />} flush>
        <ul class="list">
          {constraints.map((constraint) => (
            <li key={constraint.id} class="resource-constraint">
              <span class="resource-text">
                {constraint.text} <code class="muted">{constraint.id}</code>
              </span>
              <span class="row">
                <ConstraintActions id={constraint.id} />
              </span>
            </li>
          ))}
          {constraints.length === 0 && <li class="muted">No constraint names it.</li>}
        </ul>
        {more}
      </Card>
      {configured.fenceLevels.length > 0 && (
        <Card title="Fence levels" flush>
          <ul class="list resource-text">
            {configured.fenceLevels.map(({ target, level, devices }) => (
              <li key={`${target} ${level}`}>
                {target}, level {level}: {devices.join(" and ")}
              </li>
            ))}
          </ul>
        </Card>
      )}
    </>
  );
}
