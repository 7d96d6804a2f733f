// What the configuration files of the nodes say of votes: at first one for each node, and the quorum mode of the setup.
// Operators may change the files, on all computers; a process knows what its file said when it started.

import type { VoteSettings } from "../../runtime/services/judgement.ts";
import type { NodeName } from "./configuration.ts";
import type { Dials } from "./dials.ts";

/** The file with which a cluster is founded. */
export function firstVoteFile(names: readonly NodeName[], { setup, arbiter }: Dials): VoteSettings {
  return {
    nodes: names.map(({ id, name }) => ({ id, name, votes: 1, place: `the file of ${name}` })),
    twoNode: setup.quorum === "twoNode",
    waitForAll: arbiter?.waitForAll ?? setup.quorum === "twoNode",
    autoTieBreaker: setup.quorum === "autoTieBreaker",
    acceptLoss: false,
  };
}

/** The same file with other votes for one node, and one for each of the others. */
export function withVotes(file: VoteSettings, node: number, votes: number): VoteSettings {
  return { ...file, nodes: file.nodes.map((each) => ({ ...each, votes: each.id === node ? votes : 1 })) };
}
