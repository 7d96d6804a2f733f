// The variables that all installed agents of a kind get. They were written for Pacemaker, and change their behaviour
// with its variables. Source: the environment of agents under Pacemaker 2.1.5; test/interop/agent-environment.test.ts
// compares the two.

import { delimiter } from "node:path";
import { environmentFor } from "../../os/programs/environment.ts";
import { releaseFile } from "../package/release-file.ts";

type Variables = Readonly<Record<string, string>>;

export interface AgentEnvironmentOptions {
  /** The node's control socket, for the cluster tools that agents call. */
  readonly socket?: string;
  /** From the node's configuration. These override the inherited variables and Pacemaker's. */
  readonly agentEnvironment?: Variables;
}

/** The proxy variables that agents inherit, in any case, because programs differ in the case that they read. */
const PROXY_VARIABLE = /^(https?|ftp|all|no)_proxy$/i;

/**
 * The variables that describe the cluster. Pacemaker's variables for its log destinations are left out: with them, the
 * messages of a shell agent would bypass the node's log.
 */
const CLUSTER_VARIABLES = {
  HA_cluster_type: "corosync",
  HA_debug: "0",
  HA_mcp: "true",
  HA_quorum_type: "corosync",
  PCMK_cluster_type: "corosync",
  PCMK_debug: "0",
  PCMK_mcp: "true",
  PCMK_quorum_type: "corosync",
  PCMK_watchdog: "false",
};

const CALLER_VARIABLES = {
  resource: { PCMK_service: "pacemaker-execd", OCF_OUTPUT_FORMAT: "text" },
  alert: { PCMK_service: "pacemaker-execd", OCF_OUTPUT_FORMAT: "text" },
  // For this caller, a fence agent disables its own short timeouts, such as 5 s for a login, and leaves the limit to
  // the cluster.
  fence: { PCMK_service: "pacemaker-fenced", OCF_OUTPUT_FORMAT: "log" },
};

/**
 * The directory of Systole's crm_attribute, crm_node and similar tools. When run from source, that of the last build.
 */
const TOOLS_DIRECTORY = releaseFile("dist/cluster-tools", "cluster-tools");

/** Variables by which agents find the tools, and the tools find this node and, without Perl, their interpreter. */
function toolVariables(socket: string | undefined, searchPath: string | undefined): Readonly<Record<string, string>> {
  if (socket === undefined) return {};
  const path = `${TOOLS_DIRECTORY}${delimiter}${searchPath}`;
  return { PATH: path, HA_SBIN_DIR: TOOLS_DIRECTORY, SYSTOLE_SOCKET: socket, SYSTOLE_JAVASCRIPT: process.execPath };
}

export function agentEnvironment(
  kind: keyof typeof CALLER_VARIABLES,
  { socket, agentEnvironment: configured }: AgentEnvironmentOptions,
): Variables {
  const proxies = Object.entries(process.env).flatMap(([name, value]) =>
    value !== undefined && PROXY_VARIABLE.test(name) ? [[name, value] as const] : [],
  );
  const variables = { ...Object.fromEntries(proxies), ...CLUSTER_VARIABLES, ...CALLER_VARIABLES[kind], ...configured };

  return { ...variables, ...toolVariables(socket, environmentFor({}, variables)["PATH"]) };
}
