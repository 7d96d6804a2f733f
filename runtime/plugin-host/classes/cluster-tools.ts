// Points installed agents to Systole's versions of crm_attribute, crm_master, crm_node and similar tools
// (runtime/pacemaker-tools/).

import { delimiter } from "node:path";
import { releaseFile } from "../package/release-file.ts";

/** When run from source, this is the last build's directory. */
export const TOOLS_DIRECTORY = releaseFile("dist/cluster-tools", "cluster-tools");

/** Variables by which agents find the tools, and the tools find this node and, without Perl, their interpreter. */
export function toolVariables(
  socket: string | undefined,
  searchPath: string | undefined,
): Readonly<Record<string, string>> {
  if (socket === undefined) return {};
  const path = `${TOOLS_DIRECTORY}${delimiter}${searchPath}`;
  return { PATH: path, HA_SBIN_DIR: TOOLS_DIRECTORY, SYSTOLE_SOCKET: socket, SYSTOLE_JAVASCRIPT: process.execPath };
}
