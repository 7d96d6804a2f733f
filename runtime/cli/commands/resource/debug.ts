// `resource debug-start`: one more attempt to start a resource, with the calls of its agent on the screen.
//
// Pacemaker's tool runs the agent behind the cluster's back, which can start a second copy. Here the cluster starts the resource, so
// quorum, fencing and constraints hold, and what runs afterwards is monitored.

import { randomUUID } from "node:crypto";
import type { ApiClient } from "../../../client/connection.ts";
import { readStatus } from "../../../client/read-status.ts";
import { findStatus } from "../../../model/edits/move.ts";
import { findResource } from "../../../model/edits/plan.ts";
import { startEdits } from "../../../model/edits/resource.ts";
import { primitiveOf } from "../../../model/edits/update.ts";
import { KINDS } from "../../../model/plugin-kinds.ts";
import { refused } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { type ChangeOptions, queryCib, withClient } from "../../session.ts";
import { whoAsks } from "../../who-asks.ts";
import { showCalls } from "../dev/calls.ts";
import { isActive, isManaged } from "./create.ts";
import { startResources } from "./handlers.ts";

export async function debugStart(io: CliIo, options: ChangeOptions, id: string): Promise<void> {
  await withClient(io, options, async (client) => {
    const { cib } = await queryCib(client);
    const whole = findResource(cib, id);
    if ("refused" in whole) throw refused("not-found", whole.refused);
    const place = primitiveOf(cib, id);
    if ("refused" in place) throw refused("not-primitive", place.refused);
    const start = startEdits(cib, id);
    if ("refused" in start) throw refused("stopped", start.refused);
    const resource = place.element.attributes["id"] ?? id;
    const hasFailed = await requireStopped(client, resource);
    const say = (text: string): void => (options.json ? undefined : io.out(`${text}\n`));
    if (options.plan) {
      if (hasFailed) say(`The failures of "${resource}" would be cleared first. This plan still counts them.`);
      return startResources(io, { ...options, wait: true }, [id]);
    }
    const name = KINDS["resource-agent"].usedBy(place.element);
    if (name !== undefined && !options.json) {
      say(`Calls of the agent on ${client.hello.node} are shown. For those on another node, run this command there.`);
      // Ends with the connection.
      void showCalls(io, client, { kind: "resource-agent", name }, resource);
    }
    if (hasFailed) say(await clearFailures(io, client, resource));
    await startResources(io, { ...options, wait: true }, [id]);
  });
}

/** Whether it has failures. @throws CliFailure unless it is stopped everywhere, and the cluster may start it */
async function requireStopped(client: ApiClient, id: string): Promise<boolean> {
  const { resources, maintenance, failures, failedOperations } = await readStatus(client);
  const status = findStatus(resources, id);
  if (status !== undefined && isActive(status)) {
    const nodes = status.activities.flatMap(({ node, role, pending }) => (role !== "Stopped" || pending ? [node] : []));
    throw refused(
      "running",
      `Not started: "${id}" is active on ${nodes.join(", ")}, and must not run twice. "systole resource show ${id}" shows its state.`,
    );
  }
  if (maintenance || (status !== undefined && !isManaged(status))) {
    throw refused(
      "unmanaged",
      `Not started: "${id}" is unmanaged or in maintenance, so it may run without the cluster knowing. "systole status" shows how to end that.`,
    );
  }
  return [...failures, ...failedOperations].some(({ resource }) => resource === id);
}

async function clearFailures(io: CliIo, client: ApiClient, resource: string): Promise<string> {
  const request = { request: "cleanup", resource, id: randomUUID(), who: whoAsks(io) } as const;
  const outcome = await client.call("request", { request });
  if (outcome.outcome === "refused") throw refused(outcome.code, `Not started: ${outcome.reason}`);
  return outcome.text;
}
