// Timeouts for requests to the node.

/** A node serves queries from memory. By default, a node that hangs for a third of this time stops its heartbeats. */
export const QUERY_TIMEOUT_MS = 10_000;
/** The node starts each plugin that it has not described yet, which takes seconds on a slow machine. */
export const DESCRIBE_TIMEOUT_MS = 300_000;
/** Members answer a health check within 15 s, or not at all. */
export const CHECKUP_TIMEOUT_MS = 30_000;
