// Facts about the fence agents of ClusterLabs (`fence_NAME`) that their metadata does not state.
// Source: ClusterLabs/fence-agents, agents/*.

type Settings = Readonly<Record<string, string>>;

/** Two names of one option; `plug` is the current one. Of two lines on stdin, the later one wins. */
export const PLUG_PARAMETERS = ["plug", "port"] as const;

/** Agents that switch outlets: a power supply bridges a short gap. */
const OUTLET_AGENTS: ReadonlySet<string> = new Set(
  [
    "apc apc_snmp cdu cyberpower_ssh eaton_snmp eaton_ssh emerson eps epsr2 ipdu lindypdu netio powerman raritan",
    "raritan_px3 shelly_gen2 tripplite_snmp wti",
  ].flatMap((line) => line.split(" ").map((name) => `fence_${name}`)),
);

/** Why fence_sbd is refused, and what replaces it. */
export const SBD_REFUSAL =
  'fence_sbd cannot be used: it reads "off" as soon as its message is on the disk, while the node may still run. Replace it by the device watchdog, which uses the same disk: systole fence-device create watchdog watchdog --param disk=DISK';

/** Why an agent of that name must never be called, as sentences; undefined if its name says nothing against it. */
export function agentRefusal(type: string): string | undefined {
  return type === "fence_sbd" ? SBD_REFUSAL : undefined;
}

/** Whether the agent switches outlets of a power switch. */
export function switchesOutlets(type: string): boolean {
  return OUTLET_AGENTS.has(type);
}

/** Whether a reboot must be "off" alone: the agent isolates a running machine from the network, and its "on" lifts the fence. */
export function staysOff(type: string, settings: Settings): boolean {
  if (type === "fence_aws_vpc_net") return true;
  if (type !== "fence_azure_arm") return false;
  // What is not clearly false counts, such as a reference to a secret: a node that stays off is the smaller harm.
  const values = [settings["network_fencing"], settings["network-fencing"]];
  return values.some((value) => value !== undefined && !/^(0|no|off|false|)$/i.test(value));
}

/** The parameter that gives an agent the same plug for every node; undefined if the plug follows the node. */
export function fixedPlugParameter(settings: Settings): string | undefined {
  const argument = settings["pcmk_host_argument"] ?? PLUG_PARAMETERS[0];
  const names = PLUG_PARAMETERS.some((name) => name === argument) ? PLUG_PARAMETERS : [argument];
  return names.find((name) => ![undefined, "", "dynamic"].includes(settings[name]));
}
