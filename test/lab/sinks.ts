// Calls the bundled alert sinks as a node does: in their sandbox, with real sockets.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createPluginHost } from "../../runtime/plugin-host/host.ts";
import type { AlertOutcome } from "../../runtime/services/calls.ts";
import type { Notice } from "../../sdk/mod.ts";
import type { Scope } from "../scope.ts";
import { WAIT_MS } from "./command.ts";

type Notify = (notice: Notice, parameters?: Readonly<Record<string, string>>) => Promise<AlertOutcome>;

/** Returns a function that sends a notice to the plugin, and to the recipient that the notice names. */
export function notifierFor(scope: Scope, plugin: string): Notify {
  const directory = mkdtempSync(join(tmpdir(), "systole-sinks-"));
  const host = createPluginHost({
    nodeName: "node1",
    stateDirectory: directory,
    plugins: [],
    pluginsBase: directory,
    childEnvironment: {},
    sandbox: { requireSandbox: true },
    log: () => undefined,
    onEvent: () => undefined,
    onAttribute: () => undefined,
  });
  scope.after(async () => {
    await host.close();
    rmSync(directory, { recursive: true, force: true });
  });

  let id = 0;
  return (notice, parameters = {}) => {
    id += 1;
    const { recipient } = notice;
    const sink = { id: "ops", path: `systole:${plugin}`, parameters, ...(recipient !== undefined && { recipient }) };
    return host.call("alert", { id, sink, timeoutMs: WAIT_MS, verb: "notify", notice });
  };
}
