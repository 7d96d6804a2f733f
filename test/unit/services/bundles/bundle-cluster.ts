// Adds the bundle `box` to the scripted cluster. Each of its containers runs a real daemon.

import assert from "node:assert/strict";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import type { NodeId } from "../../../../runtime/kernel/membership/view.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import type { AgentCall, AgentOutcome } from "../../../../runtime/services/calls.ts";
import type { NodeEffect } from "../../../../runtime/services/messages.ts";
import type { DaemonEffect, DaemonInput } from "../../../../runtime/services/remote/contract.ts";
import { RemoteDaemon } from "../../../../runtime/services/remote/daemon.ts";
import { Cluster, MESSAGE_MS } from "../cluster.ts";

const SETTLE_MS = 30_000;
const CALL_MS = 200;
const TICK_MS = 100;
const FAILED: AgentOutcome = { outcome: "error", code: "generic", reason: "scripted" };

export interface Setup {
  readonly replicas?: number;
  readonly perHost?: number;
  /** box-0 is then the only replica that can be promoted. */
  readonly isPromotable?: boolean;
  readonly isEmpty?: boolean;
  readonly failureTimeout?: string;
}

/** The image "missing" has no container, "mute" no daemon, and in "broken" the service does not start. */
interface Container {
  readonly host: string;
  readonly parameters: AgentCall["parameters"];
  readonly daemon: RemoteDaemon;
  /** By the daemon's id. */
  readonly links: { readonly member: NodeId; readonly link: number }[];
  service: "stopped" | "running" | "promoted";
}

function configuration({
  replicas = 3,
  perHost = 1,
  isPromotable = false,
  isEmpty,
  failureTimeout = "0",
}: Setup): string {
  const content = `<primitive id="app" class="ocf" provider="lab" type="app">
<operations><op id="app-monitor" name="monitor" interval="10s"/></operations></primitive>`;
  const primary = `<node id="box-0" uname="box-0" type="remote"><instance_attributes id="s"><nvpair id="s1" name="master-app" value="5"/></instance_attributes></node>`;
  const members = [1, 2, 3].map((id) => `<node id="${id}" uname="n${id}"/>`).join("");

  return `<crm_config/><nodes>${members}${isPromotable ? primary : ""}</nodes>
<resources><primitive id="power" class="stonith" type="systole:dummy"/><bundle id="box">
<podman image="old" replicas="${replicas}" replicas-per-host="${perHost}" promoted-max="${Number(isPromotable)}"/>
${isEmpty ? "" : `<network ip-range-start="192.0.2.20"/>${content}`}</bundle></resources><constraints/>
<rsc_defaults><meta_attributes id="d"><nvpair id="d1" name="failure-timeout" value="${failureTimeout}"/></meta_attributes></rsc_defaults>`;
}

export class BundleCluster extends Cluster {
  /** By the name of the replica. */
  readonly containers = new Map<string, Container>();
  /** The replicas whose running containers were stopped, in that order. */
  readonly stopped: string[] = [];
  /** The lowest number of replicas that have served at once. */
  leastServing = Number.POSITIVE_INFINITY;
  readonly #isEmpty: boolean;

  constructor(setup: Setup = {}) {
    super(3, configuration(setup));
    this.#isEmpty = setup.isEmpty === true;
    this.onAgentCall = (host, call) => (call.resource.type === "podman" ? this.#callPodman(host, call) : undefined);
    this.beforeEffect = (member, effect) => {
      this.#fromMember(member, effect);
      return false;
    };

    this.start(1, 2, 3);
    this.view([1, 2, 3]);
    this.#tick();
    this.settle();
    this.leastServing = this.serving.length;
  }

  get cib(): Element {
    return this.node(3).machine.cib;
  }

  /** The images of the replicas that serve, sorted. */
  get serving(): string[] {
    const serving = [...this.containers.values()].filter(({ service }) => this.#isEmpty || service !== "stopped");
    return serving.map(({ parameters }) => parameters["image"] ?? "").sort();
  }

  settle(): void {
    this.run(SETTLE_MS);
  }

  edit(edits: readonly CibEdit[]): void {
    this.input(3, { type: "change", request: { id: `at-${this.nowMs}`, who: "test", why: "test", edits } });
  }

  cleanUp(): void {
    const id = `cleanup-${this.nowMs}`;
    this.input(3, { type: "request", request: { id, who: "test", request: "cleanup", resource: "box" } });
    this.settle();
    assert.equal(this.answers.get(id)?.outcome, "done");
  }

  override kill(id: NodeId): void {
    super.kill(id);
    for (const [name, { host }] of this.containers) if (host === `n${id}`) this.containers.delete(name);
  }

  #tick(): void {
    for (const container of this.containers.values()) this.#tell(container, { type: "tick" });
    this.after(TICK_MS, () => this.#tick());
  }

  #count(): void {
    this.leastServing = Math.min(this.leastServing, this.serving.length);
  }

  #callPodman(host: string, { resource, verb, parameters, intervalMs }: AgentCall): AgentOutcome | undefined {
    const name = resource.id.replace("-podman", "");
    if (verb === "start") {
      if (parameters["image"] === "missing") return FAILED;
      const daemon = new RemoteDaemon({ name, incarnation: 1, boot: host, ownership: undefined, recorded: () => [] });
      this.containers.set(name, { host, parameters, daemon, links: [], service: "stopped" });
    }

    const container = this.containers.get(name);
    if (container?.host !== host) return undefined;

    if (verb === "stop") {
      this.containers.delete(name);
      this.stopped.push(name);
      this.#count();
      for (const { member, link } of container.links) this.#close(member, link);
    }

    // A probe reports the start record.
    const isOutdated = verb === "monitor" && intervalMs === 0 && parameters["image"] !== container.parameters["image"];
    return isOutdated
      ? { outcome: "exit", code: 0, reason: "", outdated: { parameters: container.parameters } }
      : undefined;
  }

  #callService(container: Container, { verb }: AgentCall): AgentOutcome {
    if (verb === "monitor") return { outcome: "state", state: container.service };
    if (verb === "start" && container.parameters["image"] === "broken") return FAILED;

    container.service = verb === "stop" ? "stopped" : verb === "promote" ? "promoted" : "running";
    this.#count();
    return { outcome: "done" };
  }

  #close(member: NodeId, link: number): void {
    this.after(MESSAGE_MS, () => this.input(member, { type: "link-closed", link, reason: "closed" }));
  }

  #fromMember(member: NodeId, effect: NodeEffect): void {
    if (!("link" in effect)) return;

    const { link } = effect;
    if (effect.type === "link-dial") {
      const container = this.containers.get(effect.endpoint.node);
      if (container === undefined || container.parameters["image"] === "mute") this.#close(member, link);
      else {
        container.links.push({ member, link });
        this.after(MESSAGE_MS, () => this.input(member, { type: "link-opened", link }));
      }
    }

    for (const container of this.containers.values()) {
      const id = container.links.findLastIndex((end) => end.member === member && end.link === link);
      if (id < 0) continue;

      const tell = (input: DaemonInput) => this.after(MESSAGE_MS, () => this.#tell(container, input));
      if (effect.type === "link-send") tell({ type: "link-message", link: id, message: effect.message });
      if (effect.type === "link-close") tell({ type: "link-closed", link: id });
    }
  }

  #tell(container: Container, input: DaemonInput): void {
    if (![...this.containers.values()].includes(container)) return;

    for (const effect of container.daemon.step(input, this.nowMs))
      this.after(effect.type === "plugin-call" ? CALL_MS : MESSAGE_MS, () => this.#fromDaemon(container, effect));
  }

  #fromDaemon(container: Container, effect: DaemonEffect): void {
    if (effect.type === "save-ownership") {
      this.#tell(container, { type: "ownership-saved", epoch: effect.ownership.epoch });
    } else if (effect.type === "plugin-call" && effect.kind === "resource-agent") {
      const { kind, call } = effect;
      this.#tell(container, { type: "plugin-outcome", kind, id: call.id, outcome: this.#callService(container, call) });
    } else if (effect.type === "link-send" || effect.type === "link-close") {
      const { member, link } = container.links[effect.link] ?? assert.fail("no such link");
      if (effect.type === "link-send") this.input(member, { type: "link-message", link, message: effect.message });
      else this.#close(member, link);
    }
  }
}
