// The programs of the package systole-pacemaker-tools. pacemaker-tools/links puts them in Pacemaker's places.

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { put } from "./tree.ts";

export const TOOLS_PACKAGE = "systole-pacemaker-tools";
const HOME = `usr/lib/${TOOLS_PACKAGE}`;
const SOURCES = join(import.meta.dirname, "pacemaker-tools");

/** A line of the file "programs". */
function placeOf(name: string): string {
  if (name === "pacemakerd") return `daemon /usr/sbin/${name}`;
  return name.startsWith("pacemaker-") ? `daemon /usr/lib/pacemaker/${name}` : `tool /usr/sbin/${name}`;
}

/** `dist`: the build whose tools are installed. */
export function putTools(tree: string, dist: string): void {
  const names = readdirSync(join(dist, "cluster-tools")).filter((name) => !name.includes("."));
  const lines = [...names.sort().map(placeOf), "front-end /usr/sbin/pcs"];
  put(tree, `${HOME}/programs`, { text: `${lines.join("\n")}\n` });
  for (const script of ["dispatch", "links"]) put(tree, `${HOME}/${script}`, join(SOURCES, script), 0o755);
  put(tree, `${HOME}/run-pcs.py`, join(SOURCES, "run-pcs.py"));
}
