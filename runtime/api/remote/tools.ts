// Runs Pacemaker's tools for the agents of a remote node. They see a part of the CIB, and can change only the
// attributes of that node.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { recordedWho } from "../../client/caller.ts";
import { BugError } from "../../kernel/assert.ts";
import { agentAuthor } from "../../kernel/cib/authors.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { childNamed, childrenNamed, type Element, sameElement, sameElements } from "../../kernel/cib/element.ts";
import { runsServices } from "../../kernel/quorum/unfenced.ts";
import { spreadsSecretReference } from "../../model/acl/secret-references.ts";
import { configuredNode, configuredNodes, mapChildren } from "../../model/cib/sections.ts";
import type { EditResult } from "../../model/edits/plan.ts";
import type { NodeConfig } from "../../node/config/config.ts";
import type { Redactor } from "../../node/diagnostics/redactor.ts";
import type { NodeHost } from "../../node/node-host.ts";
import { attributeRefusal } from "../../node/remote/own-attributes.ts";
import type { ToolCaller } from "../../node/remote/session.ts";
import { attributesOf } from "../../node/remote/view.ts";
import { nowMs } from "../../os/clock.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { refused } from "../../os/errors.ts";
import { withClusterProperties } from "../../pacemaker-tools/cib/presentation.ts";
import type { LocalNode, ToolContext } from "../../pacemaker-tools/context.ts";
import { ToolError } from "../../pacemaker-tools/exit-codes.ts";
import { loadTool } from "../../pacemaker-tools/tools.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { LinkParams, LinkResult } from "../../protocol/remote/methods.ts";
import type { RemoteAttribute } from "../../services/remote/contract.ts";
import { AgentChanges } from "../agent-changes.ts";
import { hasAtMost } from "../cluster-tool.ts";
import { takeTurn } from "../turns.ts";
import { mayWriteOnHost } from "./host-attributes.ts";
import { visibleConfiguration } from "./visible-cib.ts";

/** The tools that agents use. The others administer the cluster, or run on files. */
const TOOLS: ReadonlySet<string> = new Set([
  "attrd_updater",
  "cibadmin",
  "crm_attribute",
  "crm_failcount",
  "crm_master",
  "crm_mon",
  "crm_node",
  "crm_resource",
  "crm_standby",
]);

/**
 * A remote node has no process that could read the CIB instead. A status of this size keeps the main thread busy for
 * some 100 ms.
 */
const MAX_CIB_ELEMENTS = 40_000;
/** Calls whose cost grows with the CIB get at most a quarter of the main thread. */
const PAUSE_FACTOR = 3;

const NEEDS_PROCESS: LinkResult<"tool"> = { out: "", err: "", writes: [] };

export interface RemoteToolDeps {
  readonly host: Pick<NodeHost, "cib" | "standing" | "change" | "request">;
  readonly config: Pick<NodeConfig, "cluster" | "nodes">;
  readonly redactor: Pick<Redactor, "redactCib">;
  readonly report: () => Promise<StatusReport>;
}

export class RemoteTools {
  readonly #deps: RemoteToolDeps;
  readonly #changes: AgentChanges;
  readonly #expensive = concurrencyLimit(1);
  readonly #visible = new WeakMap<ToolCaller["entitlements"], { readonly of: Element; readonly shown: Element }>();

  constructor(deps: RemoteToolDeps) {
    this.#deps = deps;
    this.#changes = new AgentChanges(deps.host);
  }

  async run(params: LinkParams<"tool">, caller: ToolCaller): Promise<LinkResult<"tool">> {
    const { name, args, resource } = params;
    if (!TOOLS.has(name)) return NEEDS_PROCESS;

    const tool = await loadTool(name);
    await takeTurn("agents");
    const call = tool(name, args);
    const isExpensive = call.placement === "node-if-small";
    if (call.placement === "process" || (isExpensive && !hasAtMost(this.#deps.host.cib, MAX_CIB_ELEMENTS)))
      return NEEDS_PROCESS;

    let out = "";
    let err = "";
    const writes: RemoteAttribute[] = [];
    const context: ToolContext = {
      // An operator there counts as an agent: the tool cannot wait for a write that the daemon makes after it.
      resource: resource ?? "",
      cib: {
        isLive: true,
        read: () => this.#read(caller),
        change: async (edit) => {
          const author = agentAuthor(resource ?? name, caller.node);
          await this.#changes.commit(author, (cib) => requireOwnAttributes(cib, edit(cib), caller.node));
          return await this.#read(caller);
        },
      },
      print: (text) => (out += text),
      printError: (text) => (err += text),
      localNode: async () => this.#localNode(params, caller, writes),
      process: () => {
        throw new BugError(`This call of ${name} must be placed in a process`);
      },
    };

    const code = await (isExpensive ? this.#paced(() => call.run(context)) : call.run(context));
    return { code, out, err, writes };
  }

  #paced(run: () => Promise<number>): Promise<number> {
    return new Promise((resolve, reject) => {
      void this.#expensive(async () => {
        const beganMs = nowMs();
        await run().then(resolve, reject);
        await sleep(PAUSE_FACTOR * (nowMs() - beganMs), undefined, { ref: false });
      });
    });
  }

  async #read(caller: ToolCaller): Promise<Element> {
    const { host, config, redactor } = this.#deps;
    return withClusterProperties(this.#restrict(await redactor.redactCib(host.cib), caller), config.cluster);
  }

  #restrict(redacted: Element, { entitlements }: ToolCaller): Element {
    return mapChildren(redacted, (section) => {
      if (section.name !== "configuration") return section;

      const known = this.#visible.get(entitlements);
      const shown =
        known?.of === section ? known.shown : visibleConfiguration(section, (id) => entitlements.covers(id));
      this.#visible.set(entitlements, { of: section, shown });
      return shown;
    });
  }

  #localNode({ pending, resource }: LinkParams<"tool">, caller: ToolCaller, writes: RemoteAttribute[]): LocalNode {
    const { host, config, redactor, report } = this.#deps;
    const members = new Set(host.standing?.view.members.map(({ id }) => id));
    return {
      name: caller.node,
      nodes: config.nodes.map(({ id, name }) => ({ id, name, member: members.has(id) })),
      quorate: runsServices(host.standing),
      report: async () => {
        const whole = await report();
        return { ...whole, cib: this.#restrict(await redactor.redactCib(whole.cib), caller) };
      },
      pendingAttribute: (name) => [...pending, ...writes].findLast((write) => write.name === name)?.value,
      setAttribute: async (node, name, value, dampeningMs) => {
        if (node !== caller.node) return await this.#setOnHost(caller, resource, node, { name, value, dampeningMs });
        requireAllowed(host.cib, node, name, value);
        writes.push({ name, value, dampeningMs });
      },
    };
  }

  async #setOnHost(caller: ToolCaller, resource: string | undefined, node: string, write: RemoteAttribute) {
    const { host } = this.#deps;
    const { node: guest, entitlements } = caller;
    const { name, value } = write;
    const isCovered = resource !== undefined && entitlements.covers(resource);
    if (!isCovered || !mayWriteOnHost(host.cib, { guest, resource, node, name })) throw foreignChange(guest);
    requireAllowed(host.cib, node, name, value);

    const who = recordedWho(agentAuthor(resource, guest));
    const outcome = await host.request({ request: "attribute", id: randomUUID(), node, ...write, who });
    if (outcome.outcome !== "done") throw refused({ relayed: outcome.code }, outcome.reason);
  }
}

function foreignChange(node: string): ToolError {
  const text = `The remote node ${node} may change only its own attributes. Nothing was changed. Run this on a member.`;
  return new ToolError("insufficientPrivileges", text);
}

function requireAllowed(cib: Element, node: string, name: string, value: string | null): void {
  const refusal = attributeRefusal(attributesOf(cib, node), name, value);
  if (refusal !== undefined) throw new ToolError("insufficientPrivileges", refusal);
}

/** Judges the edits by their result, whichever tool has made them. */
export function requireOwnAttributes(cib: Element, result: EditResult, node: string): EditResult {
  if ("refused" in result) return result;
  const applied = applyEdits(cib, result.edits);
  if (!applied.ok) throw foreignChange(node);

  const before = configuredNode(cib, node);
  const after = configuredNode(applied.cib, node);
  const isOwnEntry = after === before || (after?.attributes["type"] === "remote" && after.attributes["uname"] === node);
  if (!isOwnEntry || !sameElements(allBut(node, cib), allBut(node, applied.cib))) throw foreignChange(node);
  if (spreadsSecretReference(cib, applied.cib)) {
    const text = `The remote node ${node} may not write a secret reference. Nothing was changed. Run this on a member.`;
    throw new ToolError("insufficientPrivileges", text);
  }

  const old = pairsOf(before);
  const now = pairsOf(after);
  const isUnchanged = (pair: Element, others: readonly Element[]) => others.some((one) => sameElement(one, pair));
  for (const { attributes } of old.filter((pair) => !isUnchanged(pair, now)))
    requireAllowed(cib, node, attributes["name"] ?? "", null);
  for (const { attributes } of now.filter((pair) => !isUnchanged(pair, old)))
    requireAllowed(cib, node, attributes["name"] ?? "", attributes["value"] ?? "");
  return result;
}

/** Everything in the CIB apart from the entry of this node. */
function allBut(node: string, cib: Element): Element[] {
  return [
    ...cib.children.filter(({ name }) => name !== "configuration"),
    ...(childNamed(cib, "configuration")?.children.filter(({ name }) => name !== "nodes") ?? []),
    ...configuredNodes(cib).filter(({ attributes }) => attributes["id"] !== node),
  ];
}

function pairsOf(entry: Element | undefined): Element[] {
  return entry?.children.flatMap((set) => childrenNamed(set, "nvpair")) ?? [];
}
