// Resolves agent names such as `nginx`, `ocf:heartbeat:IPaddr2` or `systemd:postfix` to their metadata.

import type { Element } from "../kernel/cib/element.ts";
import { given } from "../kernel/objects.ts";
import { parseAgentName, parseFenceAgentName } from "../model/agent-names.ts";
import { agentOf } from "../model/cib/resources.ts";
import type { CloneMeta } from "../model/clone-requirements.ts";
import { didYouMean, nearest } from "../model/nearest.ts";
import { referenceOf } from "../model/plugin-kinds.ts";
import { renamesIn } from "../model/records/renamed-parameters.ts";
import { WATCHDOG } from "../model/watchdog.ts";
import { hasCode, refused, SystoleError } from "../os/errors.ts";
import type { Connection } from "./connection.ts";
import { findPlugin, type Plugin } from "./plugins/catalogue.ts";

const PLUGIN_PREFIX = "systole:";
/** The timeouts for agents that are not OCF agents, such as systemd units. Pacemaker's tools set the same values. */
const SERVICE_TIMEOUTS = { start: "100s", stop: "100s", monitor: "100s" } as const;

export interface Agent {
  /** The full name, such as `ocf:systole:nginx`. */
  readonly reference: string;
  /** `class`, `provider` and `type`. */
  readonly attributes: Readonly<Record<string, string>>;
  readonly timeouts: Readonly<Record<string, string>>;
  /** Absent for agents that cannot be queried. */
  readonly parameters?: Plugin["parameters"];
  readonly verbs?: Plugin["verbs"];
  readonly cloneMeta?: CloneMeta;
}

/**
 * Looks up a resource agent. With `force`, also accepts an agent that is not installed yet. `candidates` are plugins
 * that are about to be installed; each takes precedence over the installed plugin of its name.
 */
export async function findAgent(
  connection: Connection,
  agentName: string,
  force = false,
  candidates: readonly Plugin[] = [],
): Promise<Agent> {
  const attributes = parseAgentName(agentName);
  const { class: kind, provider, type = "" } = attributes;
  if (kind !== "ocf") return { reference: agentName, attributes, timeouts: SERVICE_TIMEOUTS };
  const isForeign = provider !== "systole";
  const reference = `ocf:${provider}:${type}`;
  try {
    const { timeouts, parameters, verbs, cloneMeta } = isForeign
      ? await findPlugin(connection, agentName, undefined)
      : await pluginNamed(connection, type, agentName, "resource-agent", candidates);
    return { reference, attributes, timeouts, parameters, verbs, ...given({ cloneMeta }) };
  } catch (error) {
    if (!force || !isLookupFailure(error)) throw error;
    return { reference, attributes, timeouts: {} };
  }
}

/**
 * Looks up a fence device by a name such as `pdu`, `fence_ipmilan` or `watchdog`. With `force`, also accepts a device
 * that is not installed yet.
 */
export async function findDevice(
  connection: Connection,
  agentName: string,
  force = false,
  candidates: readonly Plugin[] = [],
): Promise<Agent> {
  const attributes = parseFenceAgentName(agentName);
  const { type = "" } = attributes;
  const isPlugin = type.startsWith(PLUGIN_PREFIX);
  const found = { reference: `stonith:${type}`, attributes };

  // The nodes validate the options of fence agents, and implement the watchdog themselves.
  if (!isPlugin || type === WATCHDOG) return { ...found, timeouts: isPlugin ? {} : { monitor: "60s" } };

  try {
    const { timeouts, parameters } = await pluginNamed(
      connection,
      type.slice(PLUGIN_PREFIX.length),
      agentName,
      "fence-device",
      candidates,
    );
    return { ...found, timeouts: given({ monitor: timeouts["check"] ?? timeouts["power"] }), parameters };
  } catch (error) {
    if (!force || !isLookupFailure(error)) throw error;
    return { ...found, timeouts: {} };
  }
}

/** The agent or device of a configured primitive, also if it is not installed. */
export function findAgentOf(connection: Connection, config: Element): Promise<Agent> {
  return (config.attributes["class"] === "stonith" ? findDevice : findAgent)(connection, agentOf({ config }), true);
}

/** Whether the node has answered that the agent is missing or invalid, as opposed to a failure of the connection. */
function isLookupFailure(error: unknown): boolean {
  return error instanceof SystoleError && error.category === "failed";
}

const KIND_TEXTS = {
  "resource-agent": {
    what: "agent",
    others: "Other agents need their full name, such as ocf:heartbeat:IPaddr2 or systemd:postfix.",
  },
  "fence-device": { what: "fence device", others: "Fence agents have names such as fence_ipmilan." },
} as const;

async function pluginNamed(
  connection: Connection,
  name: string,
  agentName: string,
  kind: keyof typeof KIND_TEXTS,
  candidates: readonly Plugin[],
): Promise<Plugin> {
  const candidate = candidates.find((plugin) => plugin.kind === kind && plugin.name === name);
  if (candidate !== undefined) return candidate;

  const { what, others } = KIND_TEXTS[kind];
  const missing = (hint = ""): SystoleError =>
    refused(
      "not-found",
      `There is no ${what} "${agentName}".${hint || ` ${others}`} "systole plugin list" shows the available ones.`,
    );
  // No timeout here: the node limits the start of a plugin, and knows how busy its machine is.
  const { plugins } = await connection
    .call("plugin-describe", { name: referenceOf(kind, name) })
    .catch(async (error: unknown) => {
      if (!hasCode(error, "not-found")) throw error;
      const { plugins: all } = await connection.call("plugin-list", {});
      const names = all.filter((plugin) => plugin.kind === kind).map((plugin) => plugin.name);
      throw missing(didYouMean(name, names));
    });

  // A plugin with a problem still has verbs if an earlier version of it runs.
  const found = plugins.find((plugin) => plugin.problem === undefined || plugin.verbs.length > 0);
  if (found !== undefined) return found;
  const problem = plugins[0]?.problem;
  throw problem === undefined ? missing() : refused("plugin-invalid", problem.text);
}

/** Refuses a resource that lacks required parameters, and lists them. */
export function refuseMissing({ reference, parameters = [] }: Agent, given: ReadonlySet<string>): void {
  const renames = renamesIn(parameters);
  const current = new Set([...given].map((name) => renames.get(name) ?? name));
  const missing = parameters.filter(
    (parameter) => parameter.required && !parameter.default && !current.has(parameter.name),
  );
  // If a missing name is only misspelt, do not refuse here: the check of the whole resource reports the misspelling.
  const unknown = [...given].filter((name) => parameters.every((parameter) => parameter.name !== name));
  if (missing.length === 0 || missing.some(({ name }) => nearest(name, unknown) !== undefined)) return;

  const what = missing.length === 1 ? "one more parameter" : `${missing.length} more parameters`;
  const lines = missing.map(({ name, description, type }) => `${name}=…  ${description || type}`);
  const text = `${reference} needs ${what}. Nothing was changed.`;
  throw new SystoleError("missing-parameter", text, { details: lines, data: { option: "parameters" } });
}
