// The words and badges for the properties of a plugin.

import type { InventoryPlugin } from "../../../client/plugins/inventory.ts";
import type { PluginsStatus } from "../../../model/status/schema.ts";
import { href } from "../../data/route.ts";
import { ResourceLink } from "../../ui/controls.tsx";
import { thousands } from "../../ui/format.tsx";
import { Badge } from "../../ui/status.tsx";

export const KINDS = {
  "resource-agent": "Resource agent",
  "fence-device": "Fence device",
  alert: "Alert sink",
  arbiter: "Arbiter",
  transport: "Transport",
  unknown: "Unknown kind",
} as const;

export const ORIGINS = {
  bundled: "Bundled with Systole",
  configured: "Named in the node's configuration",
  agreed: "Added to the cluster",
  installed: "Installed on the node",
  "drop-in": "A drop-in on this node",
} as const;

const PROBLEMS = {
  outdated: { tone: "warn", word: "older version runs" },
  unapproved: { tone: "warn", word: "awaits approval" },
  unusable: { tone: "bad", word: "cannot be used" },
  missing: { tone: "bad", word: "not installed" },
} as const;

const PROCESSES = { running: "good", starting: "busy", refused: "bad" } as const;

/** The link to a plugin's page. It marks a drop-in, which may have the kind and name of the plugin that it updates. */
export function pluginHref({ name, kind, origin }: InventoryPlugin): string {
  return href("plugins", name, origin === "drop-in" ? { kind, origin } : { kind });
}

export function processOf(plugin: InventoryPlugin, status: PluginsStatus | undefined) {
  return plugin.origin === "drop-in" ? undefined : status?.used.find((used) => used.plugin === plugin.reference);
}

export function PluginState({ plugin, status }: { plugin: InventoryPlugin; status: PluginsStatus | undefined }) {
  if (plugin.state !== "usable") return <Badge tone={PROBLEMS[plugin.state].tone}>{PROBLEMS[plugin.state].word}</Badge>;
  const state = processOf(plugin, status)?.state;
  return state === undefined ? <Badge tone="neutral">available</Badge> : <Badge tone={PROCESSES[state]}>{state}</Badge>;
}

export function Isolation({ plugin: { trust, state } }: { plugin: InventoryPlugin }) {
  if (trust === undefined || (state !== "usable" && state !== "outdated")) return <span class="muted">–</span>;
  if (trust === "in-process, trusted") return <span class="muted">inside the node</span>;
  if (trust !== "sandboxed") return <Badge tone="warn">{trust}</Badge>;
  return (
    <Badge tone="neutral" icon="lock">
      sandboxed
    </Badge>
  );
}

/**
 * The resources that use a plugin or an agent. `agent` is the search that lists all of them. Without it, the ids are
 * those of alerts, which have no page to link to.
 */
export function Users({ ids, agent, limit }: { ids: readonly string[]; agent: string | undefined; limit: number }) {
  if (ids.length === 0) return <span class="muted">–</span>;
  if (agent === undefined) return <>{ids.join(", ")}</>;
  return (
    <span class="plugin-users">
      {ids.slice(0, limit).map((id) => (
        <ResourceLink key={id} id={id} />
      ))}
      {ids.length > limit && (
        <a class="muted" href={href("resources", undefined, { q: agent })}>
          and {thousands(ids.length - limit)} more
        </a>
      )}
    </span>
  );
}

export function PluginUsers({ plugin: { users, kind, name }, limit }: { plugin: InventoryPlugin; limit: number }) {
  const agent = kind === "alert" ? undefined : `${kind === "fence-device" ? "stonith" : "ocf"}:systole:${name}`;
  return <Users ids={users} agent={agent} limit={limit} />;
}
