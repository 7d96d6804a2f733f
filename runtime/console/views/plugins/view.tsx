// The view "Plugins": the plugins of the node that the console is connected to, or the page of one plugin.

import type { Inventory, InventoryPlugin } from "../../../client/plugins/inventory.ts";
import type { PluginsStatus } from "../../../model/status/schema.ts";
import { useQuery } from "../../data/queries.ts";
import { matchesSearch } from "../../data/search.ts";
import { configurationVersion } from "../../data/state.ts";
import { SearchBox } from "../../ui/controls.tsx";
import { Choices, setFilters } from "../../ui/filters.tsx";
import { Card, Page, Table } from "../../ui/layout.tsx";
import { Callout, Empty, Loaded } from "../../ui/status.tsx";
import type { ViewProps } from "../view.ts";
import { Isolation, KINDS, PluginState, PluginUsers, pluginHref, processOf, Users } from "./labels.tsx";
import { PluginPage } from "./page.tsx";
import "./plugins.css";

const CONFINEMENTS = {
  sandboxed: { tone: "good", title: "Plugins run in the sandbox." },
  "not sandboxed": { tone: "warn", title: "Plugins run without a sandbox." },
  refused: { tone: "bad", title: "No plugin runs, because no sandbox is available." },
} as const;

type Status = PluginsStatus | undefined;

export function PluginsView({ route, snapshot }: ViewProps) {
  const { plugins: status, localNode } = snapshot.status;
  const inventory = useQuery("plugins", {}, JSON.stringify([configurationVersion.value, localNode, status]));
  if (route.id !== undefined)
    return <PluginPage name={route.id} search={route.search} inventory={inventory} status={status} />;
  const node = inventory.data?.node ?? localNode;
  return (
    <Page
      title="Plugins"
      subtitle={node && `On node ${node}. Other nodes may differ in their drop-ins and their sandbox.`}
    >
      {status && <Sandbox status={status} />}
      <Loaded of={inventory}>{(data) => <Lists inventory={data} status={status} filters={route.search} />}</Loaded>
    </Page>
  );
}

function Sandbox({ status: { confinement, held, fullTrust = [] } }: { status: PluginsStatus }) {
  const { tone, title } = CONFINEMENTS[confinement];
  return (
    <Callout tone={tone === "good" && fullTrust.length > 0 ? "warn" : tone} title={title}>
      <p>{held}</p>
      {fullTrust.length > 0 && <p>Outside the sandbox, with all rights of the node: {fullTrust.join(", ")}.</p>}
    </Callout>
  );
}

function Lists({ inventory, status, filters }: { inventory: Inventory; status: Status; filters: URLSearchParams }) {
  const search = filters.get("q") ?? "";
  const kind = filters.get("kind") ?? "";
  const found = inventory.plugins.filter((plugin) =>
    matchesSearch(search, [plugin.name, plugin.summary, plugin.reference]),
  );
  const ofKind = (value: string): InventoryPlugin[] =>
    value === "" ? Object.keys(KINDS).flatMap(ofKind) : found.filter((plugin) => plugin.kind === value);
  const choices = Object.entries({ "": "All", ...KINDS })
    .map(([value, label]) => ({ value, label, count: ofKind(value).length }))
    .filter(({ value, count }) => count > 0 || value === kind || value === "");

  const sections = Map.groupBy(ofKind(kind), (plugin) => {
    if (plugin.origin === "drop-in") return "Drop-ins";
    return plugin.users.length > 0 || processOf(plugin, status) !== undefined ? "In use" : "Installed";
  });
  const others = inventory.otherAgents.filter(({ agent }) => kind === "" && matchesSearch(search, [agent]));
  const section = (title: "Drop-ins" | "In use" | "Installed") => (
    <Plugins title={title} plugins={sections.get(title) ?? []} status={status} />
  );

  return (
    <>
      <div class="filters">
        <Choices label="Kind" name="kind" value={kind} choices={choices} />
        <SearchBox label="Search plugins" value={search} onInput={(q) => setFilters({ q })} />
      </div>
      {sections.size + others.length === 0 && <Empty icon="search" title="No plugin matches." />}
      {section("Drop-ins")}
      {section("In use")}
      {others.length > 0 && <OtherAgents agents={others} />}
      {section("Installed")}
    </>
  );
}

function Plugins({ title, plugins, status }: { title: string; plugins: readonly InventoryPlugin[]; status: Status }) {
  if (plugins.length === 0) return null;
  return (
    <Card title={title} aside={<span class="muted number">{plugins.length}</span>} flush>
      <div class="plugin-list">
        <Table label={title} columns={["Plugin", "State", "Kind", "Isolation", "Used by"]}>
          {plugins.map((plugin) => (
            <tr key={`${plugin.kind} ${plugin.name} ${plugin.file}`}>
              <th scope="row">
                <a href={pluginHref(plugin)}>{plugin.name}</a>
                <p class="muted small-text">{plugin.problem?.text ?? plugin.summary}</p>
              </th>
              <td>
                <PluginState plugin={plugin} status={status} />
              </td>
              <td>{KINDS[plugin.kind]}</td>
              <td>
                <Isolation plugin={plugin} />
              </td>
              <td>
                <PluginUsers plugin={plugin} limit={3} />
              </td>
            </tr>
          ))}
        </Table>
      </div>
    </Card>
  );
}

function OtherAgents({ agents }: { agents: Inventory["otherAgents"] }) {
  const note = <span class="muted">They are not plugins, and run outside the sandbox.</span>;
  return (
    <Card title="Other agents in use" aside={note} flush>
      <Table label="Other agents" columns={["Agent", "Used by"]}>
        {agents.map(({ agent, users }) => (
          <tr key={agent} class="plugin-text">
            <th scope="row">
              <code>{agent}</code>
            </th>
            <td>
              <Users ids={users} agent={agent} limit={5} />
            </td>
          </tr>
        ))}
      </Table>
    </Card>
  );
}
