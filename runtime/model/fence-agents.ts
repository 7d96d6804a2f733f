// Rules for calling the fence agents of ClusterLabs (`fence_NAME`): refusals, reboots and the plug argument. A plug is
// the name by which a device knows its target, such as an outlet or a virtual machine.
// Source: ClusterLabs/fence-agents, agents/*.

import type { Element } from "../kernel/cib/element.ts";
import { configSection } from "./cib/sections.ts";

type Settings = Readonly<Record<string, string>>;

/** Two names of one option; `plug` is the current one. Of two lines on stdin, the later one wins. */
export const PLUG_PARAMETERS: readonly string[] = ["plug", "port"];

/**
 * The advice for a device that uses `fence_sbd`. The agent is never called. A configuration that has it stays valid,
 * because otherwise the cluster could be neither changed nor restored.
 */
export const SBD_ADVICE = {
  cause: 'fence_sbd is refused: it reads "off" as soon as its message is on the disk, while the node may still run.',
  fix: "Replace it by the device watchdog, which uses the same disk: systole fence-device create watchdog watchdog --param disk=DISK",
};

export const SBD_REFUSAL = `${SBD_ADVICE.cause} ${SBD_ADVICE.fix}`;

/** The reason why this agent must never be called, if there is one. */
export function agentRefusal(type: string): string | undefined {
  return type === "fence_sbd" ? SBD_REFUSAL : undefined;
}

/**
 * The error if a change adds a device with a refused agent. Existing devices may stay, so that a cluster remains
 * editable after an upgrade.
 */
export function addedRefusedAgent(next: Element, previous: Element): string | undefined {
  const [after, before] = [next, previous].map((cib) => configSection(cib, "resources"));
  if (after === before) return undefined;
  const added = refusedDevices(after);
  if (added.length === 0) return undefined;
  const known = new Set(refusedDevices(before).map(({ attributes }) => attributes["id"]));
  return agentRefusal(added.find(({ attributes }) => !known.has(attributes["id"]))?.attributes["type"] ?? "");
}

function refusedDevices(element: Element | undefined): readonly Element[] {
  if (element === undefined) return [];
  const { class: agentClass, type = "" } = element.attributes;
  if (agentClass === undefined) return element.children.flatMap(refusedDevices);
  return agentClass === "stonith" && agentRefusal(type) !== undefined ? [element] : [];
}

/**
 * True if a reboot must be just "off": the agent isolates a running machine from the network, and "on" would lift the
 * fence.
 */
export function staysOff(type: string, settings: Settings): boolean {
  if (type === "fence_aws_vpc_net") return true;
  // The agent treats even network_fencing=false as enabled.
  return type === "fence_azure_arm" && (settings["network_fencing"] ?? settings["network-fencing"]) !== undefined;
}

/** The plug value that is replaced by the target's plug. */
const DYNAMIC_PLUG = "dynamic";

/** The parameter that passes the plug to an agent. */
export interface PlugArgument {
  readonly name: string;
  readonly aliases: readonly string[];
  /** The device configures a fixed plug, which is used for every target. */
  readonly isFixed: boolean;
}

/**
 * The parameter in which an agent gets the plug, or undefined if it takes none. `declared`: the parameters in its
 * metadata.
 */
export function plugArgument(settings: Settings, declared: readonly string[]): PlugArgument | undefined {
  // An undeclared `port` may be a TCP port; `plug` is understood even by agents that declare only `port`.
  const plugs = PLUG_PARAMETERS.filter((name) => name === "plug" || declared.includes(name));
  const wanted = settings["pcmk_host_argument"] ?? plugs.find((name) => declared.includes(name)) ?? "none";
  if (wanted === "none") return undefined;
  const aliases = plugs.includes(wanted) ? plugs : [wanted];
  const fixed = aliases.find((name) => ![undefined, "", DYNAMIC_PLUG].includes(settings[name]));
  return { name: fixed ?? wanted, aliases, isFixed: fixed !== undefined };
}
