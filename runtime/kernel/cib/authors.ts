// Tells the changes of agents from those of operators, by the author that the log records.

/** The author of a history entry that stands for several changes of agents. */
export const AGENTS = "agents";

/**
 * Matches an agent as the author, in the two forms that all releases record: for a shared record, and for a call of
 * Pacemaker's tools.
 */
const AGENT = /^agent on \S+$| \(for the agent of .+ on \S+\)$/;

export function agentAuthor(resource: string, node: string): string {
  return `the agent of ${resource} on ${node}`;
}

export function isByAgent({ who }: { readonly who: string }): boolean {
  return who === AGENTS || AGENT.test(who);
}
