// Harness of a test cluster: hosts, network and power switch in virtual time. The seed determines all latencies. Only the test injects faults.

import assert from "node:assert/strict";
import type { KernelInitial } from "../kernel/kernel.ts";
import type { Incarnation } from "../kernel/membership/view.ts";
import type { ChangeOutcome } from "../kernel/messages.ts";
import type { AgentVerb, DeviceCall, DeviceOutcome } from "../services/calls.ts";
import { readDevices } from "../services/fencer/devices.ts";
import type { NodeMachine } from "../services/node.ts";
import { Mailbag } from "../sim/mailbag.ts";
import { Network } from "../sim/network.ts";
import type { Observation } from "../sim/observations.ts";
import { EventQueue } from "../sim/queue.ts";
import { Random } from "../sim/random.ts";
import type { Home, Surroundings } from "../sim/surroundings.ts";
import { createBrain } from "./brain.ts";
import { type Equipment, Machine } from "./machine.ts";
import type { NamedNode, Play } from "./play.ts";
import { authorsDevice, type PowerHost, workingSwitch } from "./power.ts";
import { Recipients, type RecipientsSetup } from "./recipients.ts";
import { authorsArbiter } from "./register.ts";
import { Requests } from "./requests.ts";
import { type Mishap, Services } from "./services.ts";
import { VirtualCalls } from "./virtual-call.ts";

type Given = Readonly<Record<string, unknown>>;

/** Validated parameters, with defaults. */
export interface GivenParameters {
  readonly resources: Readonly<Record<string, Given>>;
  readonly device: Given;
  readonly alerts: Readonly<Record<string, Given>>;
  readonly arbiter: Given;
}

/** Longest step of virtual time before pending promises get to run. */
const LONGEST_STRIDE_MS = 1_000;

/** Kinds and codes of the cluster events that are copied to the log. */
const TOLD = new Set(["operation", "fence", "node-unclean"]);

export class Stage implements Surroundings {
  readonly queue = new EventQueue();
  readonly random: Random;
  readonly dials;
  readonly network: Network;
  readonly mailbag: Mailbag;
  readonly wire = undefined;
  readonly arbiter: Surroundings["arbiter"];
  readonly names: readonly NamedNode[];
  readonly nodes: readonly Machine[];
  readonly calls: VirtualCalls;
  readonly requests = new Requests(this.queue);
  readonly operators: Surroundings["operators"] = {
    answered: (id, outcome) => void this.answers.set(id, outcome),
    requestAnswered: (id, outcome) => this.requests.answered(id, outcome),
  };
  /** Outcomes of requested changes, by id. */
  readonly answers = new Map<string, ChangeOutcome>();
  readonly story: string[] = [];
  /** Violated safety properties. */
  readonly wrong: string[] = [];
  /** Faults for the next call on any node, by `RESOURCE VERB`. */
  readonly mishaps = new Map<string, Mishap>();
  /** Time of the last log line or CIB change. */
  lastNewsMs = 0;
  readonly #play: Play;
  readonly #brains = new Map<Home, NodeMachine>();
  readonly #power: PowerHost;

  constructor(play: Play, given: GivenParameters) {
    const { names, founding, seed = 1, fencing } = play;
    this.#play = play;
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
    const ids = this.names.map(({ id }) => id);
    this.network = new Network(this.queue, this.random.fork("network"), this.dials.network, ids);
    this.mailbag = new Mailbag(this.random.fork("mailbag"));
    this.calls = new VirtualCalls(this.queue, this.random.fork("calls"));
    this.arbiter = play.arbiter && authorsArbiter(this.calls, play.arbiter, given.arbiter);
    const equip = this.#equipment(given);
    const disk = { syncMs: speed.between(0.1, 3), slowRate: 0, slowMs: 0, realStore: false, forgetful: false };
    this.nodes = this.names.map((node) => new Machine(this, node, this.random.fork(node.name), disk, founding, equip));
    this.#power =
      fencing === undefined || fencing === "watchdog"
        ? workingSwitch(this.queue, this.random.fork("power"), this.nodes, readDevices(founding))
        : authorsDevice(this.calls, fencing, given.device, this.nodes);
  }

  #equipment(given: GivenParameters): (home: Machine) => Equipment {
    const { alerts: recipients, fencing } = this.#play;
    const worlds = new Map(Object.entries(recipients ?? {}).map(([id, { world }]) => [id, world()]));
    const told: RecipientsSetup["told"] = (node, id, { text }, outcome) =>
      this.tell(`${node} tells ${id}: ${text}${"reason" in outcome ? ` (in vain: ${outcome.reason})` : ""}`);
    const around = recipients && { recipients, parameters: given.alerts, worlds, calls: this.calls, told };
    return (home) => ({
      services: this.#services(home, given),
      sinks: around && new Recipients(home.name, around),
      hasWatchdog: fencing === "watchdog",
    });
  }

  #services(home: Machine, given: GivenParameters): Services {
    return new Services({
      node: {
        name: home.name,
        brain: () => this.#brains.get(home) ?? assert.fail(`Systole has never run on ${home.name}`),
        input: (input) => home.life?.input(input),
        ask: (input) => this.requests.ask(home, input),
      },
      resources: this.#play.resources,
      parameters: given.resources,
      calls: this.calls,
      mishap: (resource, verb) => this.#takeMishap(resource, verb),
      onAttribute: (name, value) => home.life?.input({ type: "attribute", name, value }),
      changed: (resource, state) => this.observe({ seen: "resource", node: home, resource, state }),
    });
  }

  #takeMishap(resource: string, verb: AgentVerb): Mishap | undefined {
    const key = `${resource} ${verb}`;
    const mishap = this.mishaps.get(key);
    this.mishaps.delete(key);
    return mishap;
  }

  brainOf(machine: Machine): NodeMachine | undefined {
    return machine.life === undefined ? undefined : this.#brains.get(machine);
  }

  makeBrain(home: Home, incarnation: Incarnation, initial: KernelInitial): NodeMachine {
    const machine = this.nodes.find((node) => node === home);
    if (machine === undefined) throw new Error(`there is no computer ${home.name}`);
    const { detectionTimeoutMs } = this.dials;
    const hasArbiter = this.arbiter !== undefined;
    const life = { incarnation, nowMs: this.queue.nowMs, detectionTimeoutMs, hasArbiter };
    const brain = createBrain(machine, this.names, life, initial);
    this.#brains.set(machine, brain);
    return brain;
  }

  callDevice(_by: Home, call: DeviceCall, answer: (outcome: DeviceOutcome) => void): void {
    this.#power(call, answer);
  }

  observe(seen: Observation): void {
    if (seen.seen === "power") this.tell(`${seen.node.name} is switched ${seen.power}, ${seen.why}`);
    else if (seen.seen === "started") this.tell(`Systole starts on ${seen.node.name}`);
    else if (seen.seen === "ended") this.tell(`Systole ends on ${seen.node.name}: ${seen.why}`);
    else if (seen.seen === "resource") this.#lookForDoubles(seen.resource);
    else if (seen.seen === "cib") this.lastNewsMs = this.queue.nowMs;
  }

  /** A service that is active or promoted on two nodes would corrupt its data. */
  #lookForDoubles(resource: string): void {
    if (this.#play.everywhere.has(resource)) return;
    const promotable = this.#play.resources[resource]?.promotable === true;
    const where = this.nodes.filter((node) => {
      const state = node.state(resource);
      return promotable ? state === "promoted" : state !== "stopped";
    });
    if (where.length < 2) return;
    const how = promotable ? "promoted" : "active";
    this.violation(resource, `${resource} is ${how} on ${where.map(({ name }) => name).join(" and ")}`);
  }

  note(_who: string, text: string): void {
    const [, kind = "", code = "", said = ""] = /^([\w-]+) ([\w-]+): (.*)$/s.exec(text) ?? [];
    if (TOLD.has(kind) || TOLD.has(code)) this.tell(said);
  }

  tell(text: string): void {
    this.lastNewsMs = this.queue.nowMs;
    this.story.push(`${(this.queue.nowMs / 1_000).toFixed(1).padStart(6)} s  ${text}`);
  }

  violation(_checker: string, text: string): void {
    this.tell(`WRONG: ${text}`);
    this.wrong.push(text);
  }

  /** Advances virtual time and lets the plugins run. */
  async pass(ms: number): Promise<void> {
    const endMs = this.queue.nowMs + ms;
    while (this.queue.nowMs < endMs) {
      const strideMs = Math.min(endMs, this.queue.nowMs + LONGEST_STRIDE_MS);
      while (!this.queue.runUntil(strideMs, () => false)) await this.calls.settled();
    }
  }
}
