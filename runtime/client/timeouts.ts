// How long commands wait for the answers of their node.

/** For a question about the present state. A node answers it from memory; by default, its peers give it up after a third of this. */
export const QUERY_TIMEOUT_MS = 10_000;
/** For a question about plugins: the node starts each one that it has not described yet, which takes seconds on a slow machine. */
export const DESCRIBE_TIMEOUT_MS = 300_000;
