// Implements `testCluster`: injects faults, runs operator commands and waits until the cluster settles.

import type { FakeWorld } from "../../sdk/testing/mod.ts";
import { applyEdits } from "../kernel/cib/edits.ts";
import type { Element } from "../kernel/cib/element.ts";
import { given } from "../kernel/objects.ts";
import { onlineEdits, standbyEdits } from "../model/edits/cluster.ts";
import { moveEdits } from "../model/edits/move.ts";
import type { EditResult } from "../model/edits/plan.ts";
import { startEdits, stopEdits } from "../model/edits/resource.ts";
import { updateEdits } from "../model/edits/update.ts";
import { sharedRecord } from "../model/records/shared-record.ts";
import type { Activity, ResourceStatus } from "../model/status/schema.ts";
import { clusterStatus } from "../model/status.ts";
import { transientAttribute } from "../services/attributes/edits.ts";
import type { NodeMachine } from "../services/node.ts";
import { ownerOf } from "../services/remote/node-state.ts";
import type { Promoted } from "../services/switchovers.ts";
import { ClusterHarness } from "./harness.ts";
import type { SimulatedHost } from "./host.ts";
import { refuseIfVetoed, runAction } from "./operator.ts";
import type { RemoteHost } from "./remote-host.ts";
import { buildScenario, type Scenario } from "./scenario.ts";
import type { ClusterSetup, ConfiguredCluster, Role, Service, SwitchoverOptions, TestCluster, Verb } from "./types.ts";

/** The cluster has settled after this long without an event. */
const QUIET_MS = 3_000;
const POLL_MS = 250;
/** A cluster that has not settled by then never will. */
const SETTLE_TIMEOUT_MS = 600_000;
/** Log lines included in a failure message. */
const SHOWN_LINES = 40;

class SimulatedCluster implements TestCluster {
  readonly #harness: ClusterHarness;
  readonly #scenario: Scenario;
  readonly #partitions = new Map<string, () => void>();
  readonly #frozen = new Map<string, () => void>();
  #changes = 0;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#harness = new ClusterHarness(scenario);
  }

  get nodes(): readonly string[] {
    return this.#harness.names.map(({ name }) => name);
  }

  get remoteNodes(): readonly string[] {
    return this.#harness.remotes.map(({ name }) => name);
  }

  get log(): readonly string[] {
    return this.#harness.log;
  }

  kill(node: string): void {
    this.#node(node).switchPower("off", "by the test");
  }

  boot(node: string): void {
    this.#node(node).switchPower("on", "by the test");
  }

  isolate(node: string): void {
    const { id } = this.#node(node);
    const others = this.#harness.machines.map((each) => each.id).filter((each) => each !== id);
    this.#harness.record(`${node} is isolated`);
    this.#partitions.get(node)?.();
    this.#partitions.set(node, this.#harness.network.partition([[id], others]));
  }

  heal(): void {
    for (const heal of this.#partitions.values()) heal();
    this.#partitions.clear();
    this.#harness.record("The network is healed");
  }

  freeze(node: string): void {
    const thaw = this.#node(node).life?.stop("all");
    this.#harness.record(`Systole is frozen on ${node}`);
    if (thaw !== undefined) this.#frozen.set(node, thaw);
  }

  thaw(node: string): void {
    this.#frozen.get(node)?.();
    this.#frozen.delete(node);
    this.#harness.record(`Systole resumes on ${node}`);
  }

  crash(resource: string, node = this.where(resource)): void {
    const machine = this.#node(node ?? "");
    this.#service(resource);
    this.#harness.record(`${resource} crashes on ${machine.name}`);
    machine.agents.crash(resource);
  }

  hang(resource: string, verb: Verb): void {
    this.#service(resource);
    this.#harness.faults.set(`${resource} ${verb}`, "hang");
  }

  fail(resource: string, verb: Verb): void {
    this.#service(resource);
    this.#harness.faults.set(`${resource} ${verb}`, "fail");
  }

  async move(resource: string, node: string, options: SwitchoverOptions = {}): Promise<void> {
    const topLevelId = this.#topLevelId(resource);
    await this.#change(`move ${resource} to ${node}`, (cib) => moveEdits(cib, topLevelId, { to: node }), {
      ...options,
      named: { resource, node },
    });
  }

  async promote(resource: string, node: string, options: SwitchoverOptions = {}): Promise<void> {
    const topLevelId = this.#topLevelId(resource);
    const edits = (cib: Element): EditResult => moveEdits(cib, topLevelId, { to: node, promoted: true });
    await this.#change(`promote ${resource} on ${node}`, edits, { ...options, named: { resource, node } });
  }

  async stop(resource: string, options: SwitchoverOptions = {}): Promise<void> {
    const topLevelId = this.#topLevelId(resource);
    await this.#change(`stop ${resource}`, (cib) => stopEdits(cib, topLevelId), options);
  }

  async start(resource: string, options: SwitchoverOptions = {}): Promise<void> {
    const topLevelId = this.#topLevelId(resource);
    await this.#change(`start ${resource}`, (cib) => startEdits(cib, topLevelId), options);
  }

  async reload(resource: string, options: SwitchoverOptions = {}): Promise<void> {
    // Change a dummy parameter, which only the scheduler sees. Agents always get the parameters from the test's setup.
    const params = [["story-revision", String(this.#changes)]] as const;
    await this.#change(`reload ${resource}`, (cib) => updateEdits(cib, resource, { params }), options);
  }

  async standby(node: string, options: SwitchoverOptions = {}): Promise<void> {
    await this.#change(`standby ${node}`, (cib) => standbyEdits(cib, node), options);
  }

  async online(node: string, options: SwitchoverOptions = {}): Promise<void> {
    await this.#change(`online ${node}`, (cib) => onlineEdits(cib, node), options);
  }

  async action(resource: string, name: string, node: string): Promise<string> {
    this.#service(resource);
    return await runAction(this.#harness, resource, name, this.#node(node).name);
  }

  async advance(ms: number): Promise<void> {
    await this.#harness.advance(ms);
    this.#check();
  }

  async settle(): Promise<void> {
    const endMs = this.#harness.queue.nowMs + SETTLE_TIMEOUT_MS;
    do {
      await this.#harness.advance(POLL_MS);
      this.#check();
      if (this.#harness.queue.nowMs > endMs)
        throw this.#failure(this.#undetectedFailure() ?? "The cluster does not settle.");
    } while (!this.#isSettled() || this.#undetectedFailure() !== undefined);
  }

  where(resource: string): string | undefined {
    const promotable = this.#service(resource).promotable === true;
    const roles = Object.entries(this.roles(resource)).filter(([, role]) => !promotable || role === "promoted");
    return roles[0]?.[0];
  }

  roles(resource: string): Readonly<Record<string, Role>> {
    const active = this.#activities(resource).filter(({ role, failed }) => role !== "Stopped" || failed);
    return Object.fromEntries(
      active.map(({ node, role, failed }) => [node, failed ? "failed" : role === "Promoted" ? "promoted" : "running"]),
    );
  }

  report(resource: string, node: string): ReturnType<TestCluster["report"]> {
    const { name } = this.#node(node);
    const activity = this.#activities(resource).find((found) => found.node === name);
    const { degraded, warning, detail, figures } = activity ?? {};
    return given({ degraded, warning, detail, figures });
  }

  record(resource: string): string | undefined {
    this.#service(resource);
    const nodeMachine = this.#nodeMachine();
    return nodeMachine && sharedRecord(nodeMachine.cib, resource);
  }

  owner(remoteNode: string): string | undefined {
    const cib = this.#nodeMachine()?.cib;
    const owner = cib && ownerOf(cib, this.#node(remoteNode).name);
    return this.#harness.names.find(({ id }) => id === owner?.member)?.name;
  }

  isOn(node: string): boolean {
    return this.#node(node).power === "on";
  }

  world(resource: string, node: string): FakeWorld {
    this.#service(resource);
    return this.#node(node).agents.world(resource);
  }

  #node(name: string): SimulatedHost | RemoteHost {
    const found = this.#harness.machines.find((node) => node.name === name);
    if (found !== undefined) return found;
    throw new Error(`There is no node ${name}: there are ${[...this.nodes, ...this.remoteNodes].join(", ")}.`);
  }

  #topLevelId(resource: string): string {
    this.#service(resource);
    return this.#scenario.topLevelIds[resource] ?? resource;
  }

  #service(resource: string): Service {
    const found = this.#scenario.resources[resource];
    if (found !== undefined) return found;
    throw new Error(`There is no resource ${resource}: there are ${Object.keys(this.#scenario.resources).join(", ")}.`);
  }

  /** A node of the quorate partition. Other nodes may have stale state. */
  #quorateNode(): SimulatedHost | undefined {
    const quorate = this.#harness.nodes.filter(
      (node) => node.life?.standing?.established && node.life.standing.primary,
    );
    return quorate.find((node) => node.life?.runningSinceMs !== undefined) ?? quorate[0];
  }

  #nodeMachine(): NodeMachine | undefined {
    const quorateNode = this.#quorateNode();
    return quorateNode && this.#harness.nodeMachineOf(quorateNode);
  }

  #activities(resource: string): readonly Activity[] {
    this.#service(resource);
    const nodeMachine = this.#nodeMachine();
    return nodeMachine === undefined
      ? []
      : activitiesOf(clusterStatus(nodeMachine.cib, nodeMachine.standing).resources, resource);
  }

  #promotedWithVeto(): Promoted[] {
    return Object.entries(this.#scenario.resources)
      .filter(([, { agent }]) => (agent.spec.promotion?.veto ?? agent.spec.promotion?.vetoStop) !== undefined)
      .flatMap(([resource]) => {
        const node = this.where(resource);
        return node !== undefined && this.roles(resource)[node] === "promoted" ? [{ resource, node }] : [];
      });
  }

  #isSettled(): boolean {
    const { queue, lastEventMs: lastNewsMs, nodes } = this.#harness;
    if (queue.nowMs - lastNewsMs < QUIET_MS) return false;
    if (this.#harness.machines.some(({ power, life }) => power === "on" && life === undefined)) return false;
    if (this.#harness.remotes.some((remote) => this.#isMisjudged(remote))) return false;
    // A frozen or isolated node has pending work for as long as that lasts.
    const awake = nodes.filter(({ name, life }) => life?.runningSinceMs !== undefined && !this.#partitions.has(name));
    return awake.every((node) => {
      const nodeMachine = this.#harness.nodeMachineOf(node);
      if (node.sinks?.isBusy === true) return false;
      return (
        nodeMachine?.standing?.established === true &&
        nodeMachine.transition === undefined &&
        nodeMachine.inFlight.length === 0
      );
    });
  }

  /** The cluster has yet to notice that a remote node is gone, or that it is back. */
  #isMisjudged({ name, life }: RemoteHost): boolean {
    const cib = this.#nodeMachine()?.cib;
    if (cib === undefined) return false;

    const answers = life?.runningSinceMs !== undefined && !this.#partitions.has(name);
    const isOwned = ownerOf(cib, name) !== undefined;
    return answers ? !isOwned && transientAttribute(cib, name, "shutdown") !== undefined : isOwned;
  }

  /** Describes a service that has died without its monitor reporting it yet. */
  #undetectedFailure(): string | undefined {
    for (const resource of Object.keys(this.#scenario.resources)) {
      for (const [name, role] of Object.entries(this.roles(resource))) {
        const node = this.#node(name);
        const isSeen = node.power === "on" && node.life?.runningSinceMs !== undefined && !this.#partitions.has(name);
        if (role !== "failed" && isSeen && node.state(resource) === "stopped")
          return `${resource} does not run on ${name}, and its \`monitor\` does not see that.`;
      }
    }
    return undefined;
  }

  async #change(
    why: string,
    edits: (cib: Element) => EditResult,
    options: SwitchoverOptions & { readonly named?: Promoted },
  ): Promise<void> {
    this.#changes += 1;
    const id = `change-${this.#changes}`;
    const quorateNode = this.#quorateNode();
    const nodeMachine = quorateNode && this.#harness.nodeMachineOf(quorateNode);
    if (quorateNode === undefined || nodeMachine === undefined)
      throw this.#failure(`Cannot ${why}: no node has quorum.`);
    const result = edits(nodeMachine.cib);
    if ("refused" in result) throw new Error(result.refused);
    this.#harness.record(`Operator request: ${why}`);
    const edited = applyEdits(nodeMachine.cib, result.edits);
    if (edited.ok && options.force !== true) {
      const change = { at: quorateNode, cib: nodeMachine.cib, next: edited.cib, named: options.named };
      await refuseIfVetoed(this.#harness, this.#promotedWithVeto(), change);
    }
    quorateNode.life?.input({ type: "change", request: { id, edits: result.edits, who: "story", why } });
    while (!this.#harness.changeOutcomes.has(id)) await this.advance(POLL_MS);
    const answer = this.#harness.changeOutcomes.get(id);
    if (answer?.outcome !== "done") throw this.#failure(`Could not ${why}: ${answer?.reason}`);
  }

  #check(): void {
    const [violation] = this.#harness.violations;
    if (violation !== undefined) throw this.#failure(`${violation}.`);
  }

  #failure(text: string): Error {
    return new Error(`${text}\n${this.log.slice(-SHOWN_LINES).join("\n")}`);
  }
}

/** Finds the primitive inside groups and clones too. */
function activitiesOf(resources: readonly ResourceStatus[], id: string): readonly Activity[] {
  return resources.flatMap((found) => (found.id === id ? found.activities : activitiesOf(found.members, id)));
}

/**
 * Starts a cluster in virtual time, with the real kernel, services and scheduler and your plugins. Resolves when it has
 * settled.
 */
export async function testCluster(setup: ClusterSetup | ConfiguredCluster): Promise<TestCluster> {
  const scenario = buildScenario(setup);
  const cluster = new SimulatedCluster(scenario);
  // A guest boots when its machine is started.
  const remotes = scenario.remotes.filter(({ host }) => host === undefined);
  for (const { name } of [...scenario.names, ...remotes]) cluster.boot(name);
  await cluster.settle();
  return cluster;
}
