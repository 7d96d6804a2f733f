// Runs the monitor of a plugin file in the real sandbox, with the real capabilities, in a directory of the test.

import { mkdirSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import { sourceOfPlugin } from "../../../../runtime/authoring/plugin-file.ts";
import type { CapabilityCall } from "../../../../runtime/plugin-host/capabilities/call-trace.ts";
import { openStandaloneAgent } from "../../../../runtime/plugin-host/standalone-agent.ts";

const TIMEOUT_MS = 60_000;

export function scratchDirectory(): string {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "systole-commands-")));
  after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/**
 * Returns a function that runs one scenario. The plugin gets the scenario's name and an empty directory as parameters.
 */
export async function openSandboxed(file: string) {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "systole-commands-")));
  const requests: CapabilityCall[] = [];
  const logged: string[] = [];
  const ignore = (): void => undefined;
  const { source } = await sourceOfPlugin("resource-agent", file);
  const agent = await openStandaloneAgent(source, {
    nodeName: "n1",
    stateDirectory: root,
    onEvent: ignore,
    onAttribute: ignore,
    onReport: ignore,
    log: ({ text }) => void logged.push(text),
    onCapabilityCall: (request) => void requests.push(request),
  });
  after(async () => {
    await agent.close();
    rmSync(root, { recursive: true, force: true });
  });
  let id = 0;
  return async (scenario: string, prepare: (directory: string) => void = ignore) => {
    id += 1;
    const directory = join(root, `scenario-${id}`);
    const resource = { id: `r${id}`, class: "ocf", provider: "systole", type: agent.manifest.name };
    mkdirSync(directory);
    prepare(directory);
    const call = { id, resource, meta: {}, timeoutMs: TIMEOUT_MS, intervalMs: 1_000 };
    const outcome = await agent.call({ ...call, verb: "monitor", parameters: { scenario, directory } });
    const started = requests
      .filter((request) => request.resource === resource.id && request.failure === undefined)
      .filter(({ name }) => name === "spawn" || name === "shell");
    return {
      /** `running` if the scenario returned, else the code of the error. */
      result:
        outcome.outcome === "state" ? outcome.state : outcome.outcome === "error" ? outcome.code : outcome.outcome,
      reason: ("reason" in outcome && outcome.reason) || "",
      started: started.map(({ args }) => args[0]),
      directory,
      logged,
    };
  };
}
