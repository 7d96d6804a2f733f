// Where OCF agents find the programs by which they ask the cluster something: crm_attribute, crm_master, crm_node and others. The release has
// its own of these names, which ask this node (runtime/api/tools/).

import { delimiter } from "node:path";
import { environmentFor } from "../../os/programs/environment.ts";
import { releaseFile } from "../package/release-file.ts";

/** The folder of the programs. From source it is that of the last build. */
export const TOOLS_FOLDER = releaseFile("dist/cluster-tools", "cluster-tools");

/** Variables by which an agent finds the programs, and they this node and, where there is no Perl, the program that runs them. */
export function toolVariables(socket: string | undefined): Readonly<Record<string, string>> {
  if (socket === undefined) return {};
  const path = `${TOOLS_FOLDER}${delimiter}${environmentFor({})["PATH"]}`;
  return { PATH: path, HA_SBIN_DIR: TOOLS_FOLDER, SYSTOLE_SOCKET: socket, SYSTOLE_JAVASCRIPT: process.execPath };
}
