// Handler of `cluster-tool`: runs a call of one of Pacemaker's tools, such as crm_attribute. A cheap call runs within
// the node, because agents make such calls in every monitor. Any other call needs a process of its own.

import { randomUUID } from "node:crypto";
import { recordedWho } from "../client/caller.ts";
import { BugError } from "../kernel/assert.ts";
import { agentAuthor } from "../kernel/cib/authors.ts";
import type { Element } from "../kernel/cib/element.ts";
import { given } from "../kernel/objects.ts";
import { runsServices } from "../kernel/quorum/unfenced.ts";
import type { NodeConfig } from "../node/config/config.ts";
import type { NodeHost } from "../node/node-host.ts";
import { concurrencyLimit } from "../os/concurrency.ts";
import { errorText, refused, SystoleError } from "../os/errors.ts";
import { runTool } from "../os/programs/run.ts";
import { withClusterProperties } from "../pacemaker-tools/cib/presentation.ts";
import type { CibStore, LocalNode, ToolContext } from "../pacemaker-tools/context.ts";
import type { Placement } from "../pacemaker-tools/tool.ts";
import { loadTool } from "../pacemaker-tools/tools.ts";
import { releaseFile } from "../plugin-host/release.ts";
import type { ApiParams, ApiResult } from "../protocol/control/schema.ts";
import { validateAttributeName } from "../services/attributes/validate.ts";
import type { Caller } from "./access.ts";
import type { AgentChanges } from "./agent-changes.ts";
import type { ApiHandlers } from "./server.ts";
import { takeTurn } from "./turns.ts";
import type { ViewFormation } from "./view-formation.ts";

/** About 200 resources on three nodes, for which a status takes some tens of milliseconds. */
const SMALL_CIB_ELEMENTS = 4_000;
/** No client waits longer for a response. */
const PROCESS_TIMEOUT_MS = 60_000;
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;

/** Each process is a whole Node.js, so a burst of calls waits instead of exhausting the memory. */
const processes = concurrencyLimit(16);

interface ToolDeps extends Pick<ApiHandlers, "status" | "request" | "plugin-list"> {
  readonly host: NodeHost;
  readonly config: NodeConfig;
  readonly formation: ViewFormation;
  readonly agentChanges: AgentChanges;
}

interface Author {
  readonly caller: Caller;
  /** Undefined for an operator. */
  readonly agent: string | undefined;
}

const fromHex = (hexadecimal: string): string => Buffer.from(hexadecimal, "hex").toString("utf8");
const toHex = (text: string): string => Buffer.from(text, "utf8").toString("hex");
const turnOf = (isAgent: boolean): Promise<void> => takeTurn(isAgent ? "agents" : "operators");

/**
 * Runs a call within the node if its `placement` allows that (pacemaker-tools/tool.ts). Otherwise a `quick` call is
 * declined, and its client starts the process itself (tool-client/). For any other call, the node starts the process.
 * Texts travel in hexadecimal, so that a client needs no JSON library.
 * @throws SystoleError `needs-process`
 */
export async function runClusterTool(
  params: ApiParams<"cluster-tool">,
  caller: Caller,
  deps: ToolDeps,
): Promise<ApiResult<"cluster-tool">> {
  const { name, quick = false } = params;
  const args = params.words.map(fromHex);
  const resource = params.resource === undefined ? undefined : fromHex(params.resource);
  // A call without `quick` counts as that of an agent.
  const isAgent = resource !== undefined || !quick;

  const tool = await loadTool(name);
  await turnOf(isAgent);
  const call = tool(name, args);
  if (!runsInNode(call.placement, isAgent, deps.host.cib)) {
    if (quick) throw new SystoleError("needs-process", `This call of ${name} needs a process of its own.`);
    return processes(() => runInChildProcess([name, ...args], resource, deps.config.socket));
  }

  const agent = isAgent ? agentAuthor(resource ?? name, deps.config.self.name) : undefined;
  let out = "";
  let err = "";
  const context: ToolContext = {
    resource,
    cib: nodeStore(deps, agent),
    print: (text) => (out += text),
    printError: (text) => (err += text),
    localNode: async () => {
      await deps.formation.settled();
      await turnOf(isAgent);
      return localNode(deps, { caller, agent });
    },
    listPlugins: async () => await deps["plugin-list"]({}, caller),
    process: () => {
      throw new BugError(`This call of ${name} must be placed in a process`);
    },
  };

  const code = await call.run(context);
  return { code, out: toHex(out), err: toHex(err) };
}

function runsInNode(placement: Placement, isAgent: boolean, cib: Element): boolean {
  if (placement === "node-if-small") return hasAtMost(cib, SMALL_CIB_ELEMENTS);
  return placement === "node" || (placement === "node-for-agents" && isAgent);
}

/** Whether the tree has at most `limit` elements. It stops counting at the limit. */
export function hasAtMost(root: Element, limit: number): boolean {
  const found = [root];
  for (const { children } of found) {
    if (found.length + children.length > limit) return false;
    found.push(...children);
  }
  return true;
}

/**
 * The CIB as a tool within the node reads and changes it. An agent's change skips the vetoes, which would wait for that
 * same agent, and is accepted while the node stops.
 */
function nodeStore({ host, config, agentChanges }: ToolDeps, agent: string | undefined): CibStore {
  return {
    isLive: true,
    read: async () => withClusterProperties(host.cib, config.cluster),
    change: async (edit) => {
      if (agent === undefined) throw new BugError("An operator's change must be placed in a process");
      await agentChanges.commit(agent, edit);
      return host.cib;
    },
  };
}

function localNode({ host, config, status, request }: ToolDeps, { caller, agent }: Author): LocalNode {
  const members = new Set(host.standing?.view.members.map(({ id }) => id));
  const quorate = runsServices(host.standing);
  return {
    name: config.self.name,
    nodes: config.nodes.map(({ id, name }) => ({ id, name, member: members.has(id) })),
    quorate,
    report: async () => {
      const report = await status({}, caller);
      await turnOf(agent !== undefined);
      return report;
    },
    pendingAttribute: (name) => host.pendingAttribute(name),
    setAttribute: async (node, name, value, dampeningMs, increment) => {
      const invalid = validateAttributeName(name);
      if (invalid !== undefined) throw refused("bad-value", invalid);

      // An agent need not wait: the node resends the update until it is committed, and the operation's result does not
      // overtake it.
      if (node === config.self.name && (agent !== undefined || !quorate))
        return host.attribute(name, value, dampeningMs, increment);
      const body = {
        request: "attribute",
        id: randomUUID(),
        node,
        name,
        value,
        dampeningMs,
        ...given({ increment }),
      } as const;
      const outcome = await (agent === undefined
        ? request({ request: { ...body, who: "" } }, caller)
        : host.request({ ...body, who: recordedWho(agent) }));
      if (outcome.outcome !== "done") throw refused({ relayed: outcome.code }, outcome.reason);
    },
  };
}

/** Runs the tool as a child of the node, for callers that cannot start the program themselves. */
async function runInChildProcess(
  args: readonly string[],
  resource: string | undefined,
  socket: string,
): Promise<ApiResult<"cluster-tool">> {
  const program = releaseFile("dist/pacemaker-tools.mjs", "pacemaker-tools.mjs");
  const env = { SYSTOLE_SOCKET: socket, OCF_RESOURCE_INSTANCE: resource ?? "" };
  const options = { env, timeoutMs: PROCESS_TIMEOUT_MS, allowFailure: true };

  const ran = runTool([process.execPath, program, ...args], options, { outputLimitBytes: MAX_OUTPUT_BYTES });
  const { code, stdout, stderr } = await ran.catch((error) => ({ code: 1, stdout: "", stderr: errorText(error) }));
  return { code: Math.abs(code), out: toHex(stdout), err: toHex(stderr) };
}
