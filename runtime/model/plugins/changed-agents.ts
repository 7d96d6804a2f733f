// The bundled plugins whose changes since the previous release can need an action that no command can check.

export interface AgentChange {
  readonly code: string;
  /** Matches CLASS:PROVIDER:TYPE, or CLASS:TYPE. */
  readonly agent: RegExp;
  readonly applies: (use: AgentUse) => boolean;
  readonly text: string;
}

/** A resource on the node that is upgraded. */
interface AgentUse {
  readonly parameters: ReadonlyMap<string, string>;
  readonly isActive: boolean;
  /** For a fence device: its names for the nodes that it fences. */
  readonly targets: readonly string[];
}

const STRAY_SERVER = {
  code: "stray-server",
  text: "If this node runs the same server outside the cluster, the cluster will stop it. To keep such a server, exclude the resource from this node with a location constraint.",
};

export const AGENT_CHANGES: readonly AgentChange[] = [
  { ...STRAY_SERVER, agent: /:systole:(nginx|haproxy|redis)$/, applies: ({ isActive }) => !isActive },
  {
    ...STRAY_SERVER,
    agent: /:systole:process$/,
    applies: ({ isActive, parameters }) => !isActive && parameters.has("readyUrl"),
  },
  {
    code: "acl-user",
    agent: /:systole:redis$/,
    applies: ({ parameters }) => parameters.has("aclUser"),
    text: "A demotion now disconnects the clients. Allow the agent's ACL user +client|kill.",
  },
  {
    code: "guest-uuid",
    agent: /:systole:virtual-machine$/,
    applies: () => true,
    text: 'Until all nodes are upgraded, a start can fail if the definition has no <uuid>. Add the one that "virsh domuuid" prints.',
  },
  {
    code: "shared-meter",
    agent: /^stonith:systole:(shelly|tasmota|pdu)$/,
    applies: ({ parameters }) => !parameters.has("maxOffWatts"),
    text: "An outlet that draws power no longer counts as off. If its meter also measures other loads, fences fail until you set maxOffWatts. Set it right after the last member is upgraded.",
  },
  {
    code: "instance-name",
    agent: /^stonith:systole:ec2$/,
    applies: ({ targets }) => targets.some((target) => !/^i-[0-9a-f]+$/.test(target)),
    text: "A terminated instance now counts as off only if it is mapped by its ID. If instances may be terminated, put their IDs into pcmk_host_map.",
  },
];
