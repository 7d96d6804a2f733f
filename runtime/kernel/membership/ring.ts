// Ring and quorum reports from a transport with its own membership (see backend.ts).

import type { BackendVotes, NodeId } from "./view.ts";

export interface RingWord {
  /** The ring id: equal on all its nodes, and never reused. */
  readonly ring: string;
  readonly quorate: boolean;
  readonly votes?: BackendVotes;
}

export interface BackendView extends RingWord {
  readonly members: readonly NodeId[];
}

/** Initial state, before the backend's first report. */
export const NO_RING: RingWord = { ring: "", quorate: false };

/** True if all report the same quorate ring. */
export function isOneQuorum(words: readonly (RingWord | undefined)[]): boolean {
  const [first] = words;
  return first !== undefined && words.every((word) => word?.quorate === true && word.ring === first.ring);
}
