// Implements `ctx.cluster` under Pacemaker with its command-line tools. Without a cluster, the lists are empty.
// Source: crm_node(8), crm_resource(8), attrd_updater(8).

import { spawnSync } from "node:child_process";
import type { RunningInstance } from "../../../sdk/mod.ts";
import { given } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import type { ClusterView } from "../../plugin-host/contracts.ts";

/** Half of Pacemaker's default timeout of an operation: a tool that hangs leaves the agent time to report it. */
const TOOL_TIMEOUT_MS = 10_000;

export interface PacemakerCluster extends ClusterView {
  readonly setAttribute: (name: string, value: string | null, dampeningMs?: number) => void;
}

/** Enough for the CIB of a large cluster. */
const MAX_OUTPUT_BYTES = 256 * 1024 * 1024;

/** Runs a Pacemaker tool. `stderr` also reports a failure to start it. */
export function runTool(tool: string, args: readonly string[], input?: string) {
  const env = { ...process.env, PATH: `${process.env["HA_SBIN_DIR"] ?? "/usr/sbin"}:${process.env["PATH"] ?? ""}` };
  const options = {
    encoding: "utf8",
    env,
    ...given({ input }),
    timeout: TOOL_TIMEOUT_MS,
    maxBuffer: MAX_OUTPUT_BYTES,
  } as const;
  const { stdout, stderr, status, error } = spawnSync(tool, args, options);
  return { status, stdout, stderr: stderr?.trim() || error?.message || "" };
}

function toolOutput(tool: string, ...args: readonly string[]): string {
  const { stdout, status } = runTool(tool, args);
  return status === 0 ? stdout : "";
}

const linesOf = (text: string): string[] => text.split("\n").filter((line) => line.trim() !== "");

/**
 * Whether Pacemaker is the caller: it names the node in each call. A tool such as ocf-tester does not, and may run
 * where there is no cluster.
 */
export function isCalledByCluster(): boolean {
  return process.env["OCF_RESKEY_CRM_meta_on_node"] !== undefined;
}

export function clusterOfPacemaker(): PacemakerCluster {
  // Attributes that were set without a cluster, so that an agent can read back its own.
  const unsent = new Map<string, string | undefined>();

  return {
    nodes: () =>
      linesOf(toolOutput("crm_node", "--list")).flatMap((line) => {
        const [, name, state] = /^\d+ (\S+) ?(\S*)/.exec(line) ?? [];
        return name === undefined ? [] : [{ name, online: state !== "lost" }];
      }),

    instances: (resource) =>
      linesOf(toolOutput("crm_resource", "--locate", "--resource", baseId(resource))).flatMap(
        (line): RunningInstance[] => {
          const [, node, role] = /is running on: (\S+) ?(\S*)/.exec(line) ?? [];
          if (node === undefined) return [];
          const isPromoted = role === "Promoted" || role === "Master";
          return [{ instance: baseId(resource), node, role: isPromoted ? "promoted" : "running" }];
        },
      ),

    attribute: (node, name) =>
      unsent.has(name)
        ? unsent.get(name)
        : /value="(.*)"/.exec(toolOutput("attrd_updater", "--query", "--name", name, "--node", node))?.[1],

    setAttribute: (name, value, dampeningMs = 0) => {
      const change = value === null ? ["--delete"] : ["--update", value];
      const delay = dampeningMs > 0 ? ["--delay", `${dampeningMs}ms`] : [];
      const isSent = unsent.size === 0 && runTool("attrd_updater", ["--name", name, ...change, ...delay]).status === 0;
      if (!isSent && !isCalledByCluster()) unsent.set(name, value ?? undefined);
    },
  };
}
