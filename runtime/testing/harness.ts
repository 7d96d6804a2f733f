// Harness of a test cluster: hosts, network and power switch in virtual time. The seed determines all latencies. Only
// the test injects faults.

import assert from "node:assert/strict";
import { filledParameters } from "../../sdk/testing/parameters.ts";
import type { KernelInitial } from "../kernel/kernel.ts";
import type { Incarnation } from "../kernel/membership/view.ts";
import type { ArbiterCall, ArbiterOutcome, ChangeOutcome } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import type { AgentVerb, DeviceCall, DeviceOutcome } from "../services/calls.ts";
import { readDevices } from "../services/fencer/devices.ts";
import type { NodeInput, RequestOutcome } from "../services/messages.ts";
import type { NodeMachine } from "../services/node.ts";
import { HandleCodec } from "../sim/codec.ts";
import type { SimEnvironment, SimMachine } from "../sim/environment.ts";
import { Links } from "../sim/links.ts";
import { Network } from "../sim/network.ts";
import type { Observation } from "../sim/observations.ts";
import { EventQueue } from "../sim/queue.ts";
import { Random } from "../sim/random.ts";
import { AgentRunner, type InjectedFault } from "./agent-runner.ts";
import { AlertRunner, type AlertRunnerDeps } from "./alert-runner.ts";
import { type HostComponents, SimulatedHost } from "./host.ts";
import { createNodeMachine } from "./node-machine.ts";
import { builtInSwitch, type PowerHost, pluginDevice } from "./power.ts";
import { RemoteHost } from "./remote-host.ts";
import type { NamedNode, Scenario } from "./scenario.ts";
import type { ClusterArbiter } from "./types.ts";
import { VirtualCalls } from "./virtual-call.ts";

/** Longest step of virtual time before pending promises get to run. */
const MAX_STEP_MS = 1_000;

/** Kinds and codes of the cluster events that are copied to the log. */
const LOGGED_EVENTS = new Set(["operation", "fence", "node-unclean"]);

/** Runs the arbiter plugin of a test cluster. Every node can reach its server, even an isolated one. */
function pluginArbiter(
  calls: VirtualCalls,
  { arbiter, parameters, world }: ClusterArbiter,
): NonNullable<SimEnvironment["arbiter"]> {
  const { spec } = arbiter;
  const params = filledParameters(spec.parameters, parameters ?? {});
  const fake = world();
  const state = new Map<string, string>();

  return {
    perform(_node, call, timeoutMs, response) {
      calls.begin({
        context: { ...fake.context(params), resource: "arbiter" },
        invoke: async (ctx) => {
          if (call.verb === "read") return await spec.read(ctx);
          const { text, expectedTag } = call;
          return await spec.replace({ text, ...given({ expectedTag }) }, ctx);
        },
        timeoutMs,
        state,
        ended: (result) => response("error" in result ? failure(result) : outcomeOf(call, result.answer)),
      });
    },
  };
}

function failure({ error, late }: { readonly error: unknown; readonly late: boolean }): ArbiterOutcome {
  return { outcome: late ? "timeout" : "error", reason: error instanceof Error ? error.message : String(error) };
}

function outcomeOf({ verb }: ArbiterCall, response: unknown): ArbiterOutcome {
  if (verb === "read" && response === undefined) return { outcome: "absent" };
  if (verb === "replace" && (response === "replaced" || response === "conflict")) return { outcome: response };
  if (verb === "read" && typeof response === "object" && response !== null && "text" in response && "tag" in response)
    return { outcome: "read", text: String(response.text), tag: String(response.tag) };
  return { outcome: "error", reason: `The arbiter answered ${JSON.stringify(response)} to ${verb}.` };
}

/** Pending requests to a node's state machine: record replacements, vetoes and operator actions. */
class PendingRequests {
  readonly #queue: EventQueue;
  readonly #waiting = new Map<string, (outcome: RequestOutcome) => void>();
  #count = 0;

  constructor(queue: EventQueue) {
    this.#queue = queue;
  }

  /** Never resolves if the node dies first. */
  send(node: SimulatedHost, input: (id: string) => NodeInput): Promise<RequestOutcome> {
    this.#count += 1;
    const id = `request-${this.#count}`;
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      node.life?.input(input(id));
    });
  }

  resolve(id: string, outcome: RequestOutcome): void {
    const resolve = this.#waiting.get(id);
    if (resolve === undefined) return;
    this.#waiting.delete(id);
    this.#queue.yield();
    resolve(outcome);
  }
}

export class ClusterHarness implements SimEnvironment {
  readonly queue = new EventQueue();
  readonly random: Random;
  readonly dials;
  readonly network: Network;
  readonly links: Links;
  readonly codec: HandleCodec;
  readonly wire = undefined;
  readonly arbiter: SimEnvironment["arbiter"];
  readonly names: readonly NamedNode[];
  readonly nodes: readonly SimulatedHost[];
  readonly remotes: readonly RemoteHost[];
  /** Members and remote nodes. */
  readonly machines: readonly (SimulatedHost | RemoteHost)[];
  readonly calls: VirtualCalls;
  readonly requests = new PendingRequests(this.queue);
  readonly operators: SimEnvironment["operators"] = {
    answered: (id, outcome) => void this.changeOutcomes.set(id, outcome),
    requestAnswered: (id, outcome) => this.requests.resolve(id, outcome),
  };
  /** Outcomes of requested changes, by id. */
  readonly changeOutcomes = new Map<string, ChangeOutcome>();
  readonly log: string[] = [];
  /** Violated safety properties. */
  readonly violations: string[] = [];
  /** Faults for the next call on any node, by `RESOURCE VERB`. */
  readonly faults = new Map<string, InjectedFault>();
  /** Time of the last log line or CIB change. */
  lastEventMs = 0;
  readonly #scenario: Scenario;
  readonly #nodeMachines = new Map<SimMachine, NodeMachine>();
  readonly #power: PowerHost;

  constructor(scenario: Scenario) {
    const { names, initialCib: founding, seed = 1, fencing } = scenario;
    this.#scenario = scenario;
    this.random = new Random(`story-${seed}`);

    const speed = this.random.fork("speed");
    const network = { links: 1, delayMs: speed.between(0.05, 1), jitterMs: speed.between(0.01, 1) };
    this.dials = {
      network: { ...network, lateRate: 0, lateMs: 0, lossRate: 0, duplicateRate: 0 },
      heartbeatIntervalMs: 200,
      detectionTimeoutMs: 1_000,
      mainSilenceMs: 3_000,
      fragmentBytes: 1_200,
      threadDelayMs: speed.between(0, 0.2),
    };

    this.names = names;
    const ids = [...names, ...scenario.remotes].map(({ id }) => id);
    this.network = new Network(this.queue, this.random.fork("network"), this.dials.network, ids);
    this.links = new Links(this.queue, this.network);
    this.codec = new HandleCodec(this.random.fork("mailbag"));
    this.calls = new VirtualCalls(this.queue, this.random.fork("calls"));
    this.arbiter = scenario.arbiter && pluginArbiter(this.calls, scenario.arbiter);

    const createComponents = this.#componentFactory();
    const disk = { syncMs: speed.between(0.1, 3), slowRate: 0, slowMs: 0, realStore: false, forgetful: false };
    this.nodes = this.names.map(
      (node) => new SimulatedHost(this, node, this.random.fork(node.name), disk, founding, createComponents),
    );
    this.remotes = scenario.remotes.map(
      (node) => new RemoteHost(this, node, this.random.fork(node.name), (home) => this.#remoteServices(home)),
    );
    this.machines = [...this.nodes, ...this.remotes];

    const outlets = [...this.nodes, ...this.remotes.filter(({ machineResource }) => machineResource === undefined)];
    this.#power =
      fencing === undefined || fencing === "watchdog"
        ? builtInSwitch(this.queue, this.random.fork("power"), outlets, readDevices(founding))
        : pluginDevice(this.calls, fencing, outlets);
  }

  #componentFactory(): (home: SimulatedHost) => HostComponents {
    const { alerts: recipients, fencing } = this.#scenario;
    const parameters = mapValues(recipients ?? {}, ({ sink, parameters }) =>
      filledParameters(sink.spec.parameters, parameters ?? {}),
    );
    const worlds = new Map(Object.entries(recipients ?? {}).map(([id, { world }]) => [id, world()]));
    const onDelivery: AlertRunnerDeps["onDelivery"] = (node, id, { text }, outcome) =>
      this.record(`${node} notifies ${id}: ${text}${"reason" in outcome ? ` (failed: ${outcome.reason})` : ""}`);
    const deps = recipients && { recipients, parameters, worlds, calls: this.calls, onDelivery };
    return (home) => ({
      services: this.#services(home, () => home),
      sinks: deps && new AlertRunner(home.name, deps),
      hasWatchdog: fencing === "watchdog",
    });
  }

  #remoteServices(home: RemoteHost): AgentRunner {
    const owner = (): SimulatedHost =>
      this.nodes.find(({ name }) => name === home.ownership?.owner) ??
      assert.fail(`${home.name} has never had an owner`);
    return this.#services(home, owner);
  }

  /** `member`: where the agents read the cluster's state, and send their requests. */
  #services(home: SimulatedHost | RemoteHost, member: () => SimulatedHost): AgentRunner {
    return new AgentRunner({
      node: {
        name: home.name,
        machine: () => this.#nodeMachines.get(member()) ?? assert.fail(`Systole has never run on ${member().name}`),
        input: (input) => home.life?.input(input),
        request: (input) => this.requests.send(member(), input),
      },
      resources: this.#scenario.resources,
      parameters: mapValues(this.#scenario.resources, ({ agent, parameters }) =>
        filledParameters(agent.spec.parameters, parameters ?? {}),
      ),
      calls: this.calls,
      takeFault: (resource, verb) => this.#takeFault(resource, verb),
      onAttribute: (name, value) => home.life?.input({ type: "attribute", name, value, dampeningMs: 0 }),
      changed: (resource, state) => this.observe({ seen: "resource", node: home, resource, state }),
    });
  }

  #takeFault(resource: string, verb: AgentVerb): InjectedFault | undefined {
    const key = `${resource} ${verb}`;
    const fault = this.faults.get(key);
    this.faults.delete(key);
    return fault;
  }

  nodeMachineOf(machine: SimulatedHost): NodeMachine | undefined {
    return machine.life === undefined ? undefined : this.#nodeMachines.get(machine);
  }

  createNode(home: SimMachine, incarnation: Incarnation, initial: KernelInitial): NodeMachine {
    const machine = this.nodes.find((node) => node === home);
    if (machine === undefined) throw new Error(`there is no computer ${home.name}`);
    const { detectionTimeoutMs } = this.dials;
    const hasArbiter = this.arbiter !== undefined;
    const options = { incarnation, nowMs: this.queue.nowMs, detectionTimeoutMs, hasArbiter };
    const nodeMachine = createNodeMachine(machine, this.names, options, initial);
    this.#nodeMachines.set(machine, nodeMachine);
    return nodeMachine;
  }

  callDevice(_by: SimMachine, call: DeviceCall, answer: (outcome: DeviceOutcome) => void): void {
    this.#power(call, answer);
  }

  observe(observation: Observation): void {
    if (observation.seen === "power")
      this.record(`${observation.node.name} is powered ${observation.power}, ${observation.why}`);
    else if (observation.seen === "started") this.record(`Systole starts on ${observation.node.name}`);
    else if (observation.seen === "ended") this.record(`Systole exits on ${observation.node.name}: ${observation.why}`);
    else if (observation.seen === "resource") this.#resourceChanged(observation.resource);
    else if (observation.seen === "cib") this.lastEventMs = this.queue.nowMs;
    else if (observation.seen === "event") {
      const { kind, code, text } = observation.event;
      if (LOGGED_EVENTS.has(kind) || LOGGED_EVENTS.has(code)) this.record(text);
    }
  }

  #resourceChanged(resource: string): void {
    this.#checkSingleInstance(resource);

    const guest = this.remotes.find(({ machineResource }) => machineResource === resource);
    const isHosted = this.machines.some((node) => node.state(resource) !== "stopped");
    guest?.switchPower(isHosted ? "on" : "off", `with ${resource}`);
  }

  /** A service that is active or promoted on two nodes would corrupt its data. */
  #checkSingleInstance(resource: string): void {
    if (this.#scenario.cloned.has(resource)) return;
    const promotable = this.#scenario.resources[resource]?.promotable === true;
    const where = this.machines.filter((node) => {
      const state = node.state(resource);
      return promotable ? state === "promoted" : state !== "stopped";
    });
    if (where.length < 2) return;
    const how = promotable ? "promoted" : "active";
    this.violation(resource, `${resource} is ${how} on ${where.map(({ name }) => name).join(" and ")}`);
  }

  /** Discards the simulator's trace, which does not belong in the test's log. */
  note(): void {}

  record(text: string): void {
    this.lastEventMs = this.queue.nowMs;
    this.log.push(`${(this.queue.nowMs / 1_000).toFixed(1).padStart(6)} s  ${text}`);
  }

  violation(_checker: string, text: string): void {
    this.record(`VIOLATION: ${text}`);
    this.violations.push(text);
  }

  /** Advances virtual time and lets the plugins run. */
  async advance(ms: number): Promise<void> {
    const endMs = this.queue.nowMs + ms;
    while (this.queue.nowMs < endMs) {
      const stepEndMs = Math.min(endMs, this.queue.nowMs + MAX_STEP_MS);
      while (!this.queue.runUntil(stepEndMs, () => false)) await this.calls.settled();
    }
  }
}

function mapValues<From, To>(members: Readonly<Record<string, From>>, make: (from: From) => To): Record<string, To> {
  return Object.fromEntries(Object.entries(members).map(([name, from]) => [name, make(from)]));
}
