// Finds the commands that a status or an error advises.

const ACCEPT_LOSS = /systole resource action \S+ accept-loss --node n\d/g;
const REINIT = /systole resource reinit \S+ --node n\d/g;

export interface Advice {
  /** Alternatives: each chooses another copy. */
  readonly acceptances: readonly string[];
  /** Each replaces the data of a replica. */
  readonly repairs: readonly string[];
}

export function adviceIn(output: string): Advice {
  // The status wraps long lines.
  const text = output.replace(/\s+/g, " ");
  return { acceptances: [...new Set(text.match(ACCEPT_LOSS))], repairs: [...new Set(text.match(REINIT))] };
}
