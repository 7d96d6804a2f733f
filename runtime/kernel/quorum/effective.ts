// The effective quorum settings of a view: the configuration combined with what the backend's cluster engine reports
// (Corosync: votequorum).
//
// Everything that depends on who may continue reads them here: the vote count, the watchdog's lease, the fence delay of
// two nodes. If one of them read the configuration alone, it would disagree with the others on whether the other side
// of a partition can have quorum.
//
// The engine can raise the expected votes, add a quorum device, and set two_node. Its other options (auto_tie_breaker,
// last_man_standing, lowered expected votes) need no setting here. They cannot give quorum, because Systole's own count
// has to agree.

import type { BackendVotes, NodeId, View } from "../membership/view.ts";
import type { QuorumConfig, QuorumRules } from "./types.ts";

/** The settings that hold for one view. Options that another one overrides are already resolved. */
export interface EffectiveQuorum extends QuorumConfig {
  /** One of two votes is a quorum, and the survivor waits for the fence. */
  readonly twoNode: boolean;
  readonly waitForAll: boolean;
  /** Even the last survivor of two nodes waits. */
  readonly alwaysWaitsForAll: boolean;
  /** The votes of all nodes: what a strict majority is measured against. */
  readonly nodeVotes: number;
  /**
   * The votes that a quorum is measured against: those of the nodes, the quorum device, and any more that the engine
   * expects.
   */
  readonly expectedVotes: number;
  /** How many votes make a quorum. */
  readonly quorumVotes: number;
  /** The votes that the quorum device adds to this view; undefined: there is no device. */
  readonly deviceVotes: number | undefined;
  /** The node whose half wins a tie. */
  readonly tieBreaker: NodeId | undefined;
}

/** The sum of the nodes' votes, or the configured `expectedVotes` if that is higher. */
export function configuredVotes(config: Pick<QuorumConfig, "nodes" | "expectedVotes">): number {
  let sum = 0;
  for (const node of config.nodes) sum += node.votes;
  return Math.max(sum, config.expectedVotes ?? 0);
}

/** True if some member has been in a primary view since it started. The cluster is then running, not starting. */
export function hasRunningMember(view: View): boolean {
  return view.members.some((member) => member.seniority > 0 && member.primaryNumber > 0);
}

/** The mode as operators know it. */
export function modeOf({ mode, unfenced }: Pick<QuorumConfig, "mode" | "unfenced">): QuorumRules["mode"] | "unfenced" {
  return unfenced === true ? "unfenced" : mode;
}

/** The mode that decides which half may write the log. An unfenced pair counts as one that fences. */
export function tieModeOf({ mode, unfenced }: Pick<QuorumConfig, "mode" | "unfenced">): QuorumRules["mode"] {
  return unfenced === true && mode === "majority" ? "fence" : mode;
}

/** Resolves the recorded settings for a view. Without a view, the configuration alone counts. */
export function effectiveQuorum(recorded: QuorumConfig, view: View | undefined): EffectiveQuorum {
  const config = view?.members.length === 1 ? { ...recorded, ...recorded.loneRules } : recorded;
  const { expectedVotes: configured } = config;
  const engine = view?.backendVotes;
  const nodeVotes = configuredVotes(config);
  const isRunning = view !== undefined && hasRunningMember(view);
  const counted = countWithEngine(config, engine, configured ?? nodeVotes, isRunning);

  const mode = modeWithEngine(config, engine);
  const isPair = counted.expectedVotes === 2 && config.arbiter === undefined;
  const twoNode = isPair && mode === "fence";
  const voters = config.nodes.filter(({ votes }) => votes > 0).map(({ id }) => id);

  // Of two nodes, one that was fenced must not start alone with old data.
  const waitsByDefault = mode === "fence" && (nodeVotes <= 2 || config.pair !== undefined);
  const mustWait = engine?.twoNode === true || (isPair && config.unfenced === true);
  return {
    ...config,
    ...counted,
    mode,
    nodeVotes,
    twoNode,
    quorumVotes: twoNode ? 1 : counted.quorumVotes,
    waitForAll: mustWait || (config.waitForAll ?? waitsByDefault),
    alwaysWaitsForAll: config.waitForAll === true,
    tieBreaker: mode === "lowest-id" && voters.length > 0 ? Math.min(...voters) : undefined,
  };
}

/** The mode in effect. An arbiter that has a vote overrides all others, and the engine's two_node means `fence`. */
function modeWithEngine(config: QuorumConfig, engine: BackendVotes | undefined): QuorumRules["mode"] {
  if (config.arbiter !== undefined) return "arbiter";

  const followsEngine = config.mode === "majority" || config.mode === "lowest-id";
  return followsEngine && engine?.twoNode === true ? "fence" : tieModeOf(config);
}

/** Whether these nodes have quorum by their own votes, whatever an arbiter or a quorum device says. */
export function holdsQuorumAlone(quorum: EffectiveQuorum, ids: readonly NodeId[]): boolean {
  const votes = quorum.nodes.reduce((sum, node) => sum + (ids.includes(node.id) ? node.votes : 0), 0);
  const winsTie = votes * 2 === quorum.expectedVotes && ids.some((id) => id === quorum.tieBreaker);
  return votes >= quorum.quorumVotes || winsTie;
}

/**
 * Computes the expected and the needed votes, and those that the engine's quorum device adds. The device adds none in
 * two cases:
 * - At the start of a whole cluster, because the partition that it prefers may lack what another one has acknowledged.
 *   Any nodes that are a majority together with the device may have continued before. So the starting nodes must be
 *   enough to include one of those.
 * - With an arbiter, which would know nothing of the partitions that the device has let continue.
 */
function countWithEngine(
  { arbiter }: QuorumConfig,
  engine: BackendVotes | undefined,
  ownVotes: number,
  isRunning: boolean,
): Pick<EffectiveQuorum, "expectedVotes" | "quorumVotes" | "deviceVotes"> {
  // The device's votes are added to those of the nodes, whatever was set in the engine at run time.
  const expectedVotes = Math.max(ownVotes + (engine?.device ?? 0), engine?.expected ?? 0);
  const majority = Math.floor(expectedVotes / 2) + 1;
  if (engine?.device === undefined) return { expectedVotes, quorumVotes: majority, deviceVotes: undefined };
  if (isRunning)
    return { expectedVotes, quorumVotes: majority, deviceVotes: arbiter === undefined ? engine.device : 0 };
  const quorumVotes = Math.max(Math.floor(ownVotes / 2) + 1, Math.ceil(expectedVotes / 2));
  return { expectedVotes, quorumVotes, deviceVotes: 0 };
}
