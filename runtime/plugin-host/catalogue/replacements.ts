// Suggests replacements for Pacemaker and Heartbeat agents and fence devices that cannot run here.

import { deviceAdvice, foreignAgent } from "../../model/plugins/foreign-agents.ts";

/** A message if the agent cannot run even where it is installed. `transport` is the backend, if it is known. */
export function needsPacemaker(
  { class: agentClass, provider, type = "" }: Readonly<Record<string, string | undefined>>,
  transport?: string,
): string | undefined {
  if (agentClass === "stonith" || provider === "systole") return undefined;
  const name = [agentClass, provider, type].filter((part) => part !== undefined).join(":");
  if (foreignAgent(name).needsCorosync && transport !== "corosync")
    return `The agent ${name} runs only with Corosync as the backend, because DLM needs it (docs/topics/shared-storage.md).`;

  const why = foreignAgent(name.replace(/\.service$/, "")).needsPacemaker;
  return why === undefined ? undefined : `The agent ${name} cannot run here: ${why}.`;
}

/** A message that names the replacement of a missing agent or fence device, if one is known. */
export function replacementOf(agent: string): string | undefined {
  const { replacement } = foreignAgent(agent);
  if (replacement !== undefined) return replacement;

  const [, agentClass, type = ""] = /^([^:]*):(.*)$/s.exec(agent) ?? [];
  if (agentClass === "stonith" && type.startsWith("rhcs/")) return deviceAdvice(type.replace("rhcs/", "fence_"));
  if (agentClass === "upstart") return `Use systemd:${type}.`;
  return agentClass === "heartbeat" ? `Use ocf:heartbeat:${type} if it exists, or an init script.` : undefined;
}
