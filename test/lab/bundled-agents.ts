// Lists the bundled resource agents.

import { readdirSync } from "node:fs";

/** Sorted. An agent is a file, a directory, or a file beside a directory of the same name. */
export function bundledAgentNames(): string[] {
  const entries = readdirSync(new URL("../../plugins/agents", import.meta.url));
  const names = new Set(entries.map((entry) => entry.replace(/\.ts$/, "")));
  return [...names].filter((name) => name !== "shared").sort();
}
