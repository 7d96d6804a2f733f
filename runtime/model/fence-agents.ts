// Facts about the fence agents of ClusterLabs (`fence_NAME`) that their metadata does not state.
// Source: ClusterLabs/fence-agents, agents/*.

import { childNamed, type Element } from "../kernel/cib/element.ts";

type Settings = Readonly<Record<string, string>>;

/** Two names of one option; `plug` is the current one. Of two lines on stdin, the later one wins. */
export const PLUG_PARAMETERS: readonly string[] = ["plug", "port"];

/** Agents that switch outlets: a power supply bridges a short gap. */
const OUTLET_AGENTS: ReadonlySet<string> = new Set(
  [
    "apc apc_snmp cdu cyberpower_ssh eaton_snmp eaton_ssh emerson eps epsr2 ipdu lindypdu netio powerman raritan",
    "raritan_px3 shelly_gen2 tripplite_snmp wti",
  ].flatMap((line) => line.split(" ").map((name) => `fence_${name}`)),
);

/** Why fence_sbd is refused, and what replaces it. */
export const SBD_REFUSAL =
  'fence_sbd is refused: it reads "off" as soon as its message is on the disk, while the node may still run. Replace it by the device watchdog, which uses the same disk: systole fence-device create watchdog watchdog --param disk=DISK';

/** Why an agent of that name must never be called, as sentences; undefined if its name says nothing against it. */
export function agentRefusal(type: string): string | undefined {
  return type === "fence_sbd" ? SBD_REFUSAL : undefined;
}

/** Why a change of the CIB is refused: it adds a device with such an agent. One that was there may stay, so that a cluster can be changed after an upgrade. */
export function addedRefusedAgent(next: Element, previous: Element): string | undefined {
  const [after, before] = [next, previous].map((cib) => childNamed(childNamed(cib, "configuration"), "resources"));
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

/** Whether the agent switches outlets of a power switch. */
export function switchesOutlets(type: string): boolean {
  return OUTLET_AGENTS.has(type);
}

/** Whether a reboot must be "off" alone: the agent isolates a running machine from the network, and its "on" lifts the fence. */
export function staysOff(type: string, settings: Settings): boolean {
  if (type === "fence_aws_vpc_net") return true;
  // The agent takes even network_fencing=false for "enabled".
  return type === "fence_azure_arm" && (settings["network_fencing"] ?? settings["network-fencing"]) !== undefined;
}

/** The value of a plug parameter that stands for the plug of the victim. */
const DYNAMIC_PLUG = "dynamic";

/** The parameter through which an agent learns the plug. */
export interface PlugArgument {
  readonly name: string;
  /** All names of this option. */
  readonly aliases: readonly string[];
  /** The device has a plug of its own there, which wins: it is the same for every node. */
  readonly isFixed: boolean;
}

/** Where the plug goes; undefined: nowhere. `declared`: the parameters in the agent's metadata. */
export function plugArgument(settings: Settings, declared: readonly string[]): PlugArgument | undefined {
  // An undeclared `port` may be a TCP port; `plug` is understood even by agents that declare only `port`.
  const plugs = PLUG_PARAMETERS.filter((name) => name === "plug" || declared.includes(name));
  const wanted = settings["pcmk_host_argument"] ?? plugs.find((name) => declared.includes(name)) ?? "none";
  if (wanted === "none") return undefined;
  const aliases = plugs.includes(wanted) ? plugs : [wanted];
  const fixed = aliases.find((name) => ![undefined, "", DYNAMIC_PLUG].includes(settings[name]));
  return { name: fixed ?? wanted, aliases, isFixed: fixed !== undefined };
}
