// Runs Pacemaker's tools for the agents of a remote node. They see a part of the CIB, and can change only what
// write-policy.ts allows.
//
// The remote node's daemon sends each call to the member that holds its connection, where this code runs. A call's
// `placement` says how costly it is (pacemaker-tools/tool.ts). The caller's `entitlements` cover the resources that may
// run on its node.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { recordedWho } from "../../client/caller.ts";
import { BugError } from "../../kernel/assert.ts";
import { agentAuthor } from "../../kernel/cib/authors.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { runsServices } from "../../kernel/quorum/unfenced.ts";
import { grantCommand } from "../../model/cib/remote-grants.ts";
import { baseId } from "../../model/cib/resources.ts";
import { mapChildren } from "../../model/cib/sections.ts";
import type { EditResult } from "../../model/edits/plan.ts";
import type { NodeConfig } from "../../node/config/config.ts";
import type { Redactor } from "../../node/diagnostics/redactor.ts";
import type { NodeHost } from "../../node/node-host.ts";
import type { ToolCaller } from "../../node/remote/session.ts";
import { nowMs } from "../../os/clock.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { refused } from "../../os/errors.ts";
import { withClusterProperties } from "../../pacemaker-tools/cib/presentation.ts";
import type { LocalNode, ToolContext } from "../../pacemaker-tools/context.ts";
import { ToolError } from "../../pacemaker-tools/exit-codes.ts";
import { failing } from "../../pacemaker-tools/tool.ts";
import { loadTool } from "../../pacemaker-tools/tools.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { LinkParams, LinkResult } from "../../protocol/remote/methods.ts";
import type { RemoteAttribute } from "../../services/remote/contract.ts";
import { AgentChanges } from "../agent-changes.ts";
import { hasAtMost } from "../cluster-tool.ts";
import { takeTurn } from "../turns.ts";
import { editedValues } from "./edited-values.ts";
import type { Refusals } from "./refusals.ts";
import { visibleConfiguration, withAgentValues } from "./visible-cib.ts";
import type { Target } from "./write-policy.ts";
import { type Refusal, refusalOf, subjectOf, type Write, type Writer } from "./write-policy.ts";

/** The tools that agents use, with the options that write. The others administer the cluster, or run on files. */
const TOOLS: ReadonlyMap<string, readonly string[]> = new Map([
  ["attrd_updater", ["update", "delete"]],
  ["cibadmin", ["create", "modify", "replace", "delete", "delete-all", "patch", "erase", "upgrade", "bump"]],
  ["crm_attribute", ["update", "delete"]],
  ["crm_failcount", ["delete", "attr-value"]],
  ["crm_master", ["update", "delete"]],
  ["crm_mon", []],
  ["crm_node", ["remove"]],
  ["crm_resource", "set-parameter delete-parameter move ban clear cleanup refresh delete fail restart".split(" ")],
  ["crm_standby", ["update", "delete"]],
  ["crm_ticket", ["grant", "revoke", "standby", "activate", "set-attr", "delete-attr", "cleanup"]],
]);

/**
 * The largest CIB on which a tool runs. The limit is high, because a remote node has no process that could read the CIB
 * instead. A status of this size keeps the main thread busy for some 100 ms.
 */
const MAX_CIB_ELEMENTS = 40_000;
/** Calls whose cost grows with the CIB get at most a quarter of the main thread. */
const PAUSE_FACTOR = 3;

/** A result without `code` tells the daemon that the call needs a process of its own. */
const NEEDS_PROCESS: LinkResult<"tool"> = { out: "", err: "", writes: [] };

export interface RemoteToolDeps {
  readonly host: Pick<NodeHost, "cib" | "standing" | "change" | "request">;
  readonly config: Pick<NodeConfig, "cluster" | "nodes">;
  readonly redactor: Pick<Redactor, "redactCib">;
  readonly report: () => Promise<StatusReport>;
}

/** One call of a tool. */
interface Invocation {
  readonly params: LinkParams<"tool">;
  readonly caller: ToolCaller;
  readonly writer: Writer;
  readonly output: { out: string; err: string; readonly writes: RemoteAttribute[] };
  /** What a refusal calls the change, if that is not of properties or attributes. */
  readonly subject: string;
  refusal?: Refusal | undefined;
}

export class RemoteTools {
  readonly #deps: RemoteToolDeps;
  readonly #refusals: Refusals;
  readonly #changes: AgentChanges;
  readonly #expensive = concurrencyLimit(1);
  /** Caches the visible part (`shown`) of a configuration section (`of`), for each remote node. */
  readonly #visible = new WeakMap<ToolCaller["entitlements"], { readonly of: Element; readonly shown: Element }>();

  constructor(deps: RemoteToolDeps, refusals: Refusals) {
    this.#refusals = refusals;
    this.#deps = deps;
    this.#changes = new AgentChanges(deps.host);
  }

  /**
   * Runs a call here, unless its tool is not in TOOLS or the call needs a process. Then the daemon is told to start
   * that process, but a known writing call is refused. A refused write of an agent is reported to refusals.ts.
   */
  async run(params: LinkParams<"tool">, caller: ToolCaller): Promise<LinkResult<"tool">> {
    const { name, args, resource } = params;
    if (!TOOLS.has(name)) return NEEDS_PROCESS;

    const tool = await loadTool(name);
    await takeTurn("agents");
    const call = tool(name, args);
    const option = TOOLS.get(name)?.find((writing) => call.options?.includes(writing));
    const isExpensive = call.placement === "node-if-small";
    const needsProcess =
      call.placement === "process" || (isExpensive && !hasAtMost(this.#deps.host.cib, MAX_CIB_ELEMENTS));
    if (needsProcess && option === undefined) return NEEDS_PROCESS;

    const { node, entitlements } = caller;
    const instance = resource !== undefined && entitlements.covers(resource) ? resource : undefined;
    const action = this.#refusals.actionOf(node, resource ?? "");
    const writer = { node, instance, isMonitor: action === "monitor" };
    const subject = `the CIB with ${name}${option === undefined ? "" : ` --${option}`}`;
    const output: Invocation["output"] = { out: "", err: "", writes: [] };
    const invocation: Invocation = { params, caller, writer, output, subject };

    // A writing call that needs a process is refused, because a process on the remote node has no access to the CIB.
    const chosen = needsProcess ? failing(name, this.#refuse(invocation, { subject })) : call;
    const run = () => chosen.run(this.#context(invocation));
    const code = await (isExpensive ? this.#paced(run) : run());
    if (invocation.refusal === undefined) return { code, ...output };

    if (instance !== undefined) await this.#refusals.refused(node, instance, invocation.refusal);
    // During a stop the tool reports success: an agent that passed the error on would fail the stop, and get the node
    // fenced.
    return { code: action === "stop" ? 0 : code, ...output };
  }

  #context(invocation: Invocation): ToolContext {
    const { params, writer, output } = invocation;
    return {
      // A tool with a `resource`, even an empty one, acts as for an agent and does not wait for its write to be
      // committed. An operator's call must not wait either: the daemon writes attributes only after the call.
      resource: params.resource ?? "",
      cib: {
        isLive: true,
        read: () => this.#read(invocation),
        change: async (edit) => {
          const author = agentAuthor(params.resource ?? params.name, writer.node);
          await this.#changes.commit(author, (cib) => this.#checkEdits(invocation, cib, edit(cib)));
          return await this.#read(invocation);
        },
      },
      print: (text) => (output.out += text),
      printError: (text) => (output.err += text),
      localNode: async () => this.#localNode(invocation),
      onWritten: (node, name) => this.#written(writer, { node, name }),
      process: () => {
        throw new BugError(`This call of ${params.name} must be placed in a process`);
      },
    };
  }

  /** Runs the expensive calls one at a time, each followed by a pause that its caller does not wait for. */
  #paced(run: () => Promise<number>): Promise<number> {
    return new Promise((resolve, reject) => {
      void this.#expensive(async () => {
        const beganMs = nowMs();
        await run().then(resolve, reject);
        await sleep(PAUSE_FACTOR * (nowMs() - beganMs), undefined, { ref: false });
      });
    });
  }

  async #read({ caller, writer }: Invocation): Promise<Element> {
    const { host, config, redactor } = this.#deps;
    const { cib } = host;
    const shown = this.#restrict(await redactor.redactCib(cib), caller);
    return withClusterProperties(withAgentValues(shown, cib, writer), config.cluster);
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

  #localNode(invocation: Invocation): LocalNode {
    const { params, caller, writer, output } = invocation;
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
      pendingAttribute: (name) => [...params.pending, ...output.writes].findLast((write) => write.name === name)?.value,
      setAttribute: async (node, name, value, dampeningMs, increment) => {
        this.#check(invocation, host.cib, { node, name, value, isTransient: true });

        if (node === caller.node) output.writes.push({ name, value, dampeningMs });
        else {
          const who = recordedWho(agentAuthor(writer.instance ?? params.name, caller.node));
          const update = { node, name, value, dampeningMs, ...given({ increment }) };
          const outcome = await host.request({ request: "attribute", id: randomUUID(), ...update, who });
          if (outcome.outcome !== "done") throw refused({ relayed: outcome.code }, outcome.reason);
        }
        this.#written(writer, { node, name });
      },
    };
  }

  #written({ node, instance }: Writer, target: Target): void {
    if (instance !== undefined) this.#refusals.written(node, instance, subjectOf(target));
  }

  /** @throws ToolError */
  #checkEdits(invocation: Invocation, cib: Element, result: EditResult): EditResult {
    // A change may be computed several times, and only the last counts.
    invocation.refusal = undefined;
    if ("refused" in result) return result;

    const writes = editedValues(cib, result.edits, invocation.writer.node);
    if (writes === undefined) throw this.#refuse(invocation, { subject: invocation.subject });
    for (const write of writes) this.#check(invocation, cib, write);
    return result;
  }

  /** @throws ToolError */
  #check(invocation: Invocation, cib: Element, write: Write): void {
    const refusal = refusalOf(cib, invocation.writer, write);
    if (refusal !== undefined) throw this.#refuse(invocation, refusal);
  }

  #refuse(invocation: Invocation, refusal: Refusal): ToolError {
    invocation.refusal = refusal;
    const { node, instance = "" } = invocation.writer;
    const { subject, grant, obstacle = "Run this on a member." } = refusal;
    const command = grant && grantCommand(this.#deps.host.cib, baseId(instance), [grant]);
    const advice = command === undefined ? obstacle : `To grant it: ${command}`;
    return new ToolError(
      "insufficientPrivileges",
      `The remote node ${node} may not write ${subject}. Nothing was changed. ${advice}`,
    );
  }
}
