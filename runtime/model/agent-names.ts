// Converts between short agent names and CIB attributes: `nginx` is class="ocf" provider="systole" type="nginx".

import { isFenceAgent } from "./plugin-kinds.ts";

/** `class`, `provider` and `type`. */
export type AgentAttributes = Readonly<Record<string, string>>;

/** System services. Only a node knows which ones it has installed. */
const SYSTEM_SERVICE = /^(systemd|lsb|service):(.+)$/;
const FOREIGN_OCF = /^ocf:(?!systole:)([^:]+):([^:]+)$/;

/** One file name, which is neither a path, an option of systemctl nor a pattern for several units. */
const SERVICE_NAME = /^[\w@][\w@:.\\-]{0,254}$/;

/**
 * The error for an invalid service name in an `lsb`, `systemd` or `service` resource; undefined if it is valid, and for
 * other classes.
 */
export function serviceNameProblem({ class: kind, type }: Partial<AgentAttributes>): string | undefined {
  if (type === undefined || !SYSTEM_SERVICE.test(`${kind}:x`) || SERVICE_NAME.test(type)) return undefined;
  return `${JSON.stringify(type.slice(0, 80))} is not the name of a service. Give the name of an init script or a unit, such as "postfix", without a directory or a leading "-".`;
}

/** Parses a resource agent name: `nginx`, `ocf:heartbeat:IPaddr2`, `systemd:postfix`. */
export function parseAgentName(text: string): AgentAttributes {
  const [, kind, service] = SYSTEM_SERVICE.exec(text) ?? [];
  if (kind !== undefined && service !== undefined) return { class: kind, type: service };
  const [, provider = "systole", type = text.replace(/^(ocf:)?systole:/, "")] = FOREIGN_OCF.exec(text) ?? [];
  return { class: "ocf", provider, type };
}

/** Parses a fence agent name: `pdu`, `fence_ipmilan`, `watchdog`. */
export function parseFenceAgentName(text: string): AgentAttributes {
  const name = text.replace(/^(stonith:)?(systole:)?/, "");
  return { class: "stonith", type: isFenceAgent(name) ? name : `systole:${name}` };
}

/** The shortest name that parses back to these attributes, if there is one. */
export function shortName({ class: kind, provider, type = "" }: AgentAttributes): string | undefined {
  const name =
    kind === "stonith" || provider === "systole"
      ? type.replace(/^systole:/, "")
      : [kind, provider, type].filter((part) => part !== undefined).join(":");
  const parsed = kind === "stonith" ? parseFenceAgentName(name) : parseAgentName(name);
  const isSame = parsed["class"] === kind && parsed["provider"] === provider && parsed["type"] === type;
  return isSame && name !== "" ? name : undefined;
}

/** The built-in agent of the connection to a remote node. */
export const CONNECTION_AGENT = { class: "ocf", provider: "pacemaker", type: "remote" } as const;
export const REMOTE_AGENT = `${CONNECTION_AGENT.class}:${CONNECTION_AGENT.provider}:${CONNECTION_AGENT.type}` as const;

/** The unit of a resource of the class `systemd`. */
export function unitOf(type: string): string {
  return /\.(service|socket|timer|target|mount|path)$/.test(type) ? type : `${type}.service`;
}
