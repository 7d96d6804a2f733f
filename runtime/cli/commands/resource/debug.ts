// Handler of `resource debug-start`: starts a resource and shows the calls of its agent.

import { cleanupResources, startResources } from "../../../client/resources/control.ts";
import { checkDebugStart } from "../../../client/resources/debug.ts";
import type { CliIo } from "../../io.ts";
import { runChange } from "../../run-change.ts";
import { type ChangeOptions, withClient } from "../../session.ts";
import { showCalls } from "../dev/calls.ts";

export async function debugStart(io: CliIo, options: ChangeOptions, id: string): Promise<void> {
  const start = () => runChange(io, { ...options, wait: true }, (session) => startResources(session, id));

  await withClient(io, options, async (client) => {
    const { resource, plugin: name, hasFailed } = await checkDebugStart(client, id);
    const print = (text: string): void => (options.json ? undefined : io.out(`${text}\n`));
    if (options.plan) {
      if (hasFailed) print(`The failures of "${resource}" would be cleared first. This plan still counts them.`);
      return start();
    }
    if (name !== undefined && !options.json) {
      print(`Calls of the agent on ${client.hello.node} are shown. For those on another node, run this command there.`);
      // Prints until the connection closes.
      void showCalls(io, client, { kind: "resource-agent", name }, resource);
    }
    if (hasFailed) print(await cleanupResources(client, resource));
    await start();
  });
}
