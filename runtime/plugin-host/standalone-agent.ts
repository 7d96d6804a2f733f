// Runs one resource agent or fence device without a node, with the same sandbox, permissions, checks and start records.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { PreflightResult } from "../../sdk/mod.ts";
import { given } from "../kernel/objects.ts";
import type { AgentCall, AgentOutcome } from "../services/calls.ts";
import { AgentCalls } from "./calls/agents.ts";
import { createCalls } from "./calls/calls.ts";
import type { InstanceDeps } from "./calls/instance.ts";
import type { AgentSource } from "./calls/plugin-agents.ts";
import { PreflightCalls } from "./calls/preflight.ts";
import { type StandaloneDevice, standaloneDevice } from "./calls/standalone-device.ts";
import type { CapabilityCall } from "./capabilities/call-trace.ts";
import type { HostContext } from "./capabilities/context.ts";
import type { PluginSource } from "./catalogue/loader.ts";
import type { Manifest } from "./catalogue/manifest.ts";
import { openInstanceDeps } from "./host.ts";
import { lineByLine } from "./log-lines.ts";
import type { Debugging } from "./sandbox/debugging.ts";
import { openPluginPool, type RunningPlugin } from "./sandbox/plugin-pool.ts";
import type { NodeAccess, PathsFinding, PreflightCall } from "./types.ts";

/** How long `close` waits for the agent to notice that its call is over. */
const CLOSE_GRACE_MS = 200;

export interface StandaloneAgentOptions extends Omit<NodeAccess, "childEnvironment"> {
  /** Holds the start records. */
  readonly stateDirectory: string;
  readonly onCapabilityCall: (request: CapabilityCall) => void;
  readonly onReport: NonNullable<InstanceDeps["onReport"]>;
  /** The process of the agent waits for a debugger. Its source must have `debugComments`. */
  readonly debugging?: Debugging;
  /** Replaces the capabilities of each call, to inject faults. */
  readonly interpose?: (context: HostContext) => HostContext;
}

export interface StandaloneAgent {
  readonly manifest: Manifest;
  /** Whether the resource was started or found here, and not stopped since. */
  mayRun(resource: string): boolean;
  /** Performs one call of the agent. Never rejects, and resolves by the call's deadline. */
  call(call: AgentCall): Promise<AgentOutcome>;
  /** Checks whether the resource could start here. Never rejects. */
  preflight(call: PreflightCall): Promise<PreflightResult>;
  /** The paths that the agent declares; undefined if it has no such function. Otherwise like `preflight`. */
  paths(call: PreflightCall): Promise<PathsFinding | undefined>;
  /** The calls of the plugin, if it is a fence device. */
  readonly device: StandaloneDevice;
  /** Terminates the agent's process. Its services keep running. */
  close(): Promise<void>;
}

function sourceOf(running: RunningPlugin, interpose: StandaloneAgentOptions["interpose"]): AgentSource {
  if (interpose === undefined) return { load: async () => running };

  const call: RunningPlugin["pluginProcess"]["call"] = (path, args, contextAt, { signal, contextOf }) =>
    running.pluginProcess.call(path, args, contextAt, { signal, contextOf: (one) => interpose(contextOf(one)) });
  return { load: async () => ({ manifest: running.manifest, pluginProcess: { call } }) };
}

/** Starts the plugin's process. Rejects with PluginError if the plugin cannot be loaded. */
export async function openStandaloneAgent(
  source: PluginSource,
  options: StandaloneAgentOptions,
): Promise<StandaloneAgent> {
  const directory = join(options.stateDirectory, "plugins");
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const log = lineByLine(options.log);
  const { deps, daemons } = openInstanceDeps({ ...options, log, childEnvironment: {} }, directory);

  const pool = openPluginPool({
    plugins: [],
    pluginsBase: directory,
    bundleFolder: directory,
    directory: join(directory, "empty"),
    policy: { requireSandbox: false },
    log,
    onEvent: options.onEvent,
    ...given({ debugging: options.debugging }),
  });
  const running = await pool.start(source).catch((error: unknown) => {
    daemons.close();
    throw error;
  });

  const plugins = sourceOf(running, options.interpose);
  const traced = { ...deps, onCapabilityCall: options.onCapabilityCall, onReport: options.onReport };
  const agents = new AgentCalls(plugins, traced);
  const calls = createCalls((_, text) =>
    options.onEvent({ kind: "plugin", code: "plugin-hangs", text, severity: "warning" }),
  );

  return {
    manifest: running.manifest,
    mayRun: (resource) => agents.mayRun(resource),
    async call(call) {
      // The outcome is printed, and the earlier parameters may contain secrets.
      const { outdated: _outdated, ...outcome } = await calls.make("resource-agent", call, agents.plan(call));
      return outcome;
    },
    preflight: async (call) => (await new PreflightCalls(plugins, traced).check(call)).result,
    paths: (call) => new PreflightCalls(plugins, traced).paths(call),
    device: standaloneDevice(running, traced, calls),
    async close() {
      await calls.close(CLOSE_GRACE_MS);
      await running.pluginProcess.close();
      await pool.close();
      daemons.close();
    },
  };
}
