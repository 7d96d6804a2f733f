// Forwards to client/ until the remaining commands import from there.

export * from "../../client/wait/goal.ts";
