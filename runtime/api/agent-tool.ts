// Handler of `cluster-tool`: runs one of Pacemaker's tools for a resource agent, and applies its change before reporting success.

import { randomUUID } from "node:crypto";
import { recordedWho } from "../client/caller.ts";
import { EXIT, type ToolEffect } from "../compat/tools/tool.ts";
import { runTool } from "../compat/tools/tools.ts";
import type { NodeConfig } from "../node/config/config.ts";
import type { NodeHost } from "../node/node-host.ts";
import { epochMs } from "../os/clock.ts";
import { localZone } from "../os/time-zone.ts";
import type { ApiParams, ApiResult } from "../protocol/control/schema.ts";

interface ToolDeps {
  readonly host: NodeHost;
  readonly config: NodeConfig;
}

const fromHex = (hexadecimal: string): string => Buffer.from(hexadecimal, "hex").toString("utf8");
const toHex = (text = ""): string => Buffer.from(text, "utf8").toString("hex");

export async function runAgentTool(
  { name, words, resource }: ApiParams<"cluster-tool">,
  deps: ToolDeps,
): Promise<ApiResult<"cluster-tool">> {
  const { host, config } = deps;
  const { standing } = host;
  const question = {
    name,
    words: words.map(fromHex),
    resource: resource === undefined ? undefined : fromHex(resource),
  };
  const members = new Set(standing?.view.members.map(({ id }) => id));
  const { code, out, err, effect } = runTool(question, {
    cib: host.cib,
    self: config.self.name,
    nodes: config.nodes.map(({ id, name: node }) => ({ id, name: node, member: members.has(id) })),
    quorate: standing?.primary === true,
    epochMs: epochMs(),
    zoneMinutes: localZone,
    pending: (attribute) => host.pendingAttribute(attribute),
  });
  const refusal = effect === undefined ? undefined : await applyToolRequest(effect, question.resource ?? name, deps);
  if (refusal !== undefined) return { code: EXIT.error, out: "", err: toHex(`${name}: ${refusal}\n`) };
  return { code, out: toHex(out), err: toHex(err) };
}

/** Returns the reason for a failure, or undefined. */
async function applyToolRequest(
  effect: ToolEffect,
  agent: string,
  { host, config }: ToolDeps,
): Promise<string | undefined> {
  const author = { id: randomUUID(), who: recordedWho(`the agent of ${agent} on ${config.self.name}`) };
  if (effect.kind === "change") {
    const outcome = await host.change({ ...author, edits: effect.edits, why: effect.why });
    return outcome.outcome === "done" ? undefined : outcome.reason;
  }
  const { node, name, value, dampeningMs } = effect;
  if (node === config.self.name) {
    // A local attribute is resent to each coordinator until it is in the CIB, so there is no need to wait.
    host.attribute(name, value, dampeningMs);
    return undefined;
  }
  const outcome = await host.request({ ...author, request: "attribute", node, name, value, dampeningMs });
  return outcome.outcome === "done" ? undefined : outcome.reason;
}
