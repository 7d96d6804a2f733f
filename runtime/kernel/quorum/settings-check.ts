// Refuses quorum settings that can lose changes, or that can never give quorum.

import type { QuorumConfig } from "./types.ts";

/** Returns an error message for options that can lose acknowledged changes, unless `acceptLoss` is set. */
export function refuseLossy(config: QuorumConfig): string | undefined {
  if (config.acceptLoss) return undefined;
  const remedy = `or set acceptLoss to true to accept that acknowledged changes may be lost (status will show it).`;
  const sum = config.nodes.reduce((votes, node) => votes + node.votes, 0);
  if (config.expectedVotes !== undefined && config.expectedVotes < sum) {
    return `expected votes of ${config.expectedVotes} are fewer than the ${sum} votes that are configured, so a network partition could cause a split brain, each side losing the other's changes. Expect at least ${sum}, ${remedy}`;
  }
  if (config.mode === "fence" && !config.fencing && config.unfenced !== true && config.arbiter === undefined) {
    return `two_node without fencing allows a split brain in a network partition, each side losing the other's changes. Configure a fence device, or an arbiter in the place of two_node, or for stateless services run "systole cluster unfenced on", ${remedy}`;
  }
  if (config.mode === "fence" && config.waitForAll === false && config.arbiter === undefined) {
    return `two_node without wait_for_all lets a node that was fenced start alone with old data. Set wait_for_all, ${remedy}`;
  }
  return undefined;
}

/** Returns an error message for inconsistent vote counts. */
export function refuseImpossible(config: Omit<QuorumConfig, "fencing">): string | undefined {
  const ids = new Set(config.nodes.map((node) => node.id));
  if (ids.size !== config.nodes.length) return `Two nodes have the same id in the configuration. Give each its own.`;
  const odd = config.nodes.find((node) => !Number.isInteger(node.votes) || node.votes < 0);
  if (odd) return `Node ${odd.name} has ${odd.votes} votes. Use a whole number of at least 0.`;
  const sum = config.nodes.reduce((votes, node) => votes + node.votes, 0);
  if (sum === 0) return `No node has a vote, so nothing could ever be quorate. Give at least one node a vote.`;
  const expected = config.expectedVotes ?? sum;
  if (!Number.isInteger(expected) || expected < 1)
    return `expected_votes is ${expected}. Use a whole number of at least 1.`;
  const needed = Math.floor(expected / 2) + 1;
  if (needed > sum && config.mode !== "lowest-id") {
    return `expected_votes is ${expected}, so ${needed} votes would be a quorum and all nodes together have ${sum}: nothing could ever be quorate, and the setting could not be reverted. Use at most ${2 * sum - 1}.`;
  }
  // The mode takes effect when two votes are expected: the first node is alone at first, and a third may join.
  const fitsPair = config.nodes.every(({ votes }) => votes <= 1) && sum >= Math.min(2, config.nodes.length);
  if (config.mode === "fence" && (!fitsPair || expected !== sum)) {
    return (
      `The quorum mode fence (two_node) is for nodes of one vote each; ${config.nodes.length} nodes with ${sum} votes are configured ` +
      `(expected votes ${expected}). Use another mode.`
    );
  }
  return undefined;
}
