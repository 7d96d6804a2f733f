// The page of one plugin: where it comes from, what it may do, and what it does.

import type { Inventory, InventoryPlugin } from "../../../client/plugins/inventory.ts";
import type { PluginsStatus } from "../../../model/status/schema.ts";
import { type QueryState, useQuery } from "../../data/queries.ts";
import { href } from "../../data/route.ts";
import { configurationVersion } from "../../data/state.ts";
import { counted } from "../../ui/format.tsx";
import { Card, Facts, Page, Table } from "../../ui/layout.tsx";
import { Badge, Callout, Empty, Loaded } from "../../ui/status.tsx";
import { Isolation, KINDS, ORIGINS, PluginState, PluginUsers, pluginHref, processOf } from "./labels.tsx";
import { Trace } from "./trace.tsx";

/** As in docs/reference/permissions.md. */
const PERMISSIONS: ReadonlyMap<string, string> = new Map([
  ["run", "Runs these commands"],
  ["shell", "Runs any script and any command"],
  ["daemon", "Starts programs that outlive a call"],
  ["env", "Sets variables that decide which code runs"],
  ["user", "Runs programs as these users"],
  ["group", "Starts daemons with these groups"],
  ["limits", "Sets these resource limits"],
  ["net", "Connects to"],
  ["legacyTls", "Uses obsolete TLS for old devices"],
  ["listen", "Listens on"],
  ["network", "Reads or changes interfaces, addresses and routes"],
  ["unix", "Connects to Unix sockets"],
  ["read", "Reads files"],
  ["write", "Changes files"],
  ["attributes", "Reads and sets node attributes"],
  ["processes", "Finds and kills processes"],
  ["promotionScore", "Sets this node's promotion score"],
  ["cluster", "Lists the nodes and the clone's instances"],
  ["record", "Keeps a record that its instances share"],
  ["schedule", "Requests an earlier monitor"],
  ["corosync", "Joins groups of Corosync"],
]);

interface Props {
  name: string;
  search: URLSearchParams;
  inventory: QueryState<Inventory>;
  status: PluginsStatus | undefined;
}

export function PluginPage({ name, search, inventory, status }: Props) {
  const named =
    inventory.data?.plugins.filter((candidate) => candidate.name === name || candidate.reference === name) ?? [];
  const ofKind = named.filter(({ kind }) => kind === (search.get("kind") ?? kind));
  const plugin = ofKind.find(({ origin }) => origin === search.get("origin")) ?? ofKind[0];
  const namesakes = named.filter((candidate) => candidate !== plugin);

  return (
    <Page
      title={name}
      parent={{ title: "Plugins", href: href("plugins") }}
      badges={plugin && <PluginState plugin={plugin} status={status} />}
      subtitle={plugin?.summary && <span class="plugin-text">{plugin.summary}</span>}
      actions={namesakes.map((other) => (
        <a key={pluginHref(other)} href={pluginHref(other)}>
          {other.origin === "drop-in" ? "Drop-in" : KINDS[other.kind]} of the same name
        </a>
      ))}
    >
      <Loaded of={inventory}>
        {({ node }) =>
          plugin ? (
            <Details key={pluginHref(plugin)} plugin={plugin} node={node} status={status} />
          ) : (
            <Empty icon="search" title={`Node ${node} has no such plugin.`} />
          )
        }
      </Loaded>
    </Page>
  );
}

function Details({ plugin, node, status }: { plugin: InventoryPlugin; node: string; status: Props["status"] }) {
  const { kind, name, state, locked } = plugin;
  const missing = state === "missing" ? `The configuration uses this plugin, but node ${node} lacks it.` : undefined;
  const problem = plugin.problem?.text ?? processOf(plugin, status)?.problem ?? missing;
  const runs = state === "usable" || state === "outdated";
  return (
    <div class="page plugin-text">
      {problem && <Callout tone={state === "unapproved" || state === "outdated" ? "warn" : "bad"} title={problem} />}
      <div class="columns">
        <Identity plugin={plugin} />
        {(runs || locked) && <Permissions plugin={plugin} />}
      </div>
      {locked && <Verification plugin={plugin} node={node} />}
      {runs && kind !== "transport" && kind !== "unknown" && <Trace kind={kind} name={name} node={node} />}
      {plugin.parameters.length > 0 && <Parameters parameters={plugin.parameters} />}
    </div>
  );
}

function Identity({ plugin }: { plugin: InventoryPlugin }) {
  const { kind, reference, origin, file, verbs, locked } = plugin;
  const code = (text: string | undefined) => text && <code>{text}</code>;
  const facts = [
    ["Kind", KINDS[kind]],
    ["Reference", code(reference)],
    ["Origin", origin && ORIGINS[origin]],
    ["Source", code(locked?.source ?? file)],
    ["Version", locked?.version],
    ["Digest", code(locked?.digest) ?? (origin === "bundled" && "None: it is part of the program.")],
    ["Previous digest", code(locked?.previousDigest)],
    ["Signatures", locked && (locked.signatures === 0 ? "None" : counted(locked.signatures, "signature"))],
    ["Isolation", <Isolation key="isolation" plugin={plugin} />],
    ["Functions", verbs.join(", ")],
    ["Used by", <PluginUsers key="users" plugin={plugin} limit={12} />],
  ] as const;
  return (
    <Card title="About">
      <Facts facts={facts.filter(([, value]) => value)} />
    </Card>
  );
}

function Permissions({ plugin: { permissions, trust } }: { plugin: InventoryPlugin }) {
  return (
    <Card title="Permissions" flush>
      <ul class="list">
        {trust !== "sandboxed" && <li>It does not run in the sandbox, so it can do more than this.</li>}
        {permissions.length === 0 && <li class="muted">It asks for none.</li>}
        {[...Map.groupBy(permissions, ({ kind }) => kind)].map(([kind, all]) => (
          <li key={kind} class="plugin-permission">
            <code>{kind}</code>
            <div>
              {PERMISSIONS.get(kind)} {kind === "shell" && <Badge tone="warn">unrestricted</Badge>}
              <div class="row">
                {all.map(({ pattern, granted }) => (
                  <span key={pattern}>
                    {pattern !== "true" && <code class="plugin-pattern">{pattern}</code>}{" "}
                    {!granted && <Badge tone="warn">not granted</Badge>}
                  </span>
                ))}
              </div>
            </div>
          </li>
        ))}
      </ul>
    </Card>
  );
}

function Verification({ plugin, node }: { plugin: InventoryPlugin; node: string }) {
  const verification = useQuery("pluginVerification", {}, `${configurationVersion.value} ${node} ${plugin.state}`);
  return (
    <Card title={`Verification on ${node}`}>
      <Loaded of={verification}>
        {(all) => {
          const findings = all.find(({ kind, name }) => kind === plugin.kind && name === plugin.name)?.findings;
          if (findings === undefined) return <p class="muted">This node has not loaded it yet.</p>;
          return (
            <Facts
              facts={findings.map(({ what, good, text }) => [
                what.charAt(0).toUpperCase() + what.slice(1),
                <span key={what}>
                  <Badge tone={good ? "good" : "bad"}>{good ? "passed" : "failed"}</Badge> {text}
                </span>,
              ])}
            />
          );
        }}
      </Loaded>
    </Card>
  );
}

function Parameters({ parameters }: { parameters: InventoryPlugin["parameters"] }) {
  return (
    <Card title="Parameters" flush>
      <div class="plugin-parameters">
        <Table label="Parameters" columns={["Name", "Type", "Default", "Description"]}>
          {parameters.map(({ name, type, required, default: fallback, description }) => (
            <tr key={name}>
              <th scope="row">
                <code>{name}</code>
              </th>
              <td>{type}</td>
              <td>{fallback ? <code>{fallback}</code> : required ? "required" : <span class="muted">–</span>}</td>
              <td class="muted">{description}</td>
            </tr>
          ))}
        </Table>
      </div>
    </Card>
  );
}
