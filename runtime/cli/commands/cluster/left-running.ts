// Moved.

export * from "../../../client/cluster/left-running.ts";
