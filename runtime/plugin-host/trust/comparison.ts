// Compares two versions of a plugin. Both monitor each recently monitored resource, or read the power state of each
// target of a device, and they must agree. What these calls write to state and attributes is discarded.
//
// A shadow run repeats the comparison for a time that the operator chooses.

import { setTimeout as sleep } from "node:timers/promises";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import type { PluginProof, ProbeComparison } from "../../model/plugins/schema.ts";
import { unlessAborted, withDeadline } from "../../os/deadline.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { AgentCall, AgentOutcome, DeviceCall, DeviceOutcome } from "../../services/calls.ts";
import { canFence, deviceOn, readDevices, targetName } from "../../services/fencer/devices.ts";
import { AgentCalls } from "../calls/agents.ts";
import type { Bmcs } from "../calls/bmcs.ts";
import type { CallPlan } from "../calls/calls.ts";
import { PREFIX, planDeviceCall } from "../calls/devices.ts";
import type { InstanceDeps } from "../calls/instance.ts";
import { openStartRecords } from "../calls/started.ts";
import { openLimits } from "../capabilities/limits.ts";
import { privateRecords } from "../capabilities/record.ts";
import type { InstanceState, StateStore } from "../capabilities/state.ts";
import type { RunningPlugin } from "../sandbox/plugin-pool.ts";
import type { ArbiterSetting } from "../types.ts";
import { configuredUses, nodeNames } from "./parameter-fit.ts";
import { BUSY, NOT_READ, OBSERVED_STATES, proofOf } from "./proof.ts";

/** An observation takes no longer than this, whatever the operation's timeout. */
const MAX_OBSERVATION_MS = 30_000;
/** Between two rounds of a shadow run. */
const SHADOW_INTERVAL_MS = 1_000;
/** A resource may change between two observations, so only this many differences in a row count. */
const MAX_ATTEMPTS = 3;
const RETRY_MS = 100;

/** Bounds one call of a device. */
const DEVICE_TIMEOUT_MS = 10_000;
/** No device call of a round begins after this time, because the requesting node waits for a bounded time. */
const DEVICE_ROUND_MS = 15_000;
/** The most calls of one device in a round. */
const MAX_DEVICE_CALLS = 32;
/** The most rounds for a device, however long the shadow run is. BMCs are slow, and allow few sessions. */
const MAX_DEVICE_ROUNDS = 4;

/** A call that both versions make. */
type Query =
  | { readonly kind: "resource-agent"; readonly subject: string; readonly call: AgentCall }
  | { readonly kind: "fence-device"; readonly subject: string; readonly call: DeviceCall };

interface Observation {
  readonly result: string;
  readonly reason?: string;
}

export interface UpdateTestOptions {
  readonly deps: InstanceDeps;
  /** The queue of the node's own device calls. */
  readonly enqueue: Bmcs["enqueue"];
  readonly arbiter: () => ArbiterSetting | undefined;
  /** Fires when the plugin host closes. */
  readonly signal: AbortSignal;
}

export class Comparison {
  readonly #options: UpdateTestOptions;
  readonly #monitors: ReadonlyMap<string, AgentCall>;
  readonly #cib: () => Element;

  /** `monitors` has the last monitor call of each resource. */
  constructor(options: UpdateTestOptions, monitors: ReadonlyMap<string, AgentCall>, cib: () => Element) {
    this.#options = options;
    this.#monitors = monitors;
    this.#cib = cib;
  }

  /** Compares once, or repeatedly until `shadowMs` is over or the versions differ. */
  async compare(present: RunningPlugin, candidate: RunningPlugin, shadowMs = 0): Promise<PluginProof> {
    const endMs = performance.now() + shadowMs;
    const isDevice = present.manifest.kind === "fence-device";
    const intervalMs = Math.max(SHADOW_INTERVAL_MS, isDevice ? shadowMs / MAX_DEVICE_ROUNDS : 0);
    for (let rounds = 1; ; rounds += 1) {
      const comparisons = await (isDevice ? this.#readDevices(present, candidate) : this.#monitor(present, candidate));
      const over = performance.now() + intervalMs > endMs || this.#options.signal.aborted;
      if (over || comparisons.some(({ agree }) => !agree)) return proofOf(comparisons, rounds);
      await pause(intervalMs, this.#options.signal);
    }
  }

  /** Compares the monitors of the resources that are configured or still run. The results are sorted by id. */
  async #monitor(present: RunningPlugin, candidate: RunningPlugin): Promise<ProbeComparison[]> {
    const { kind, name } = present.manifest;
    if (kind !== "resource-agent") return [];
    const { nodeName, states } = this.#options.deps;
    const here = configuredUses(this.#cib(), present.manifest).filter(({ node = nodeName }) => node === nodeName);
    const configured = new Map(here.map(({ id, parameters }) => [id, parameters]));
    const records = openStartRecords(states);
    const queries = [...this.#monitors.values()].flatMap((last): Query[] => {
      const { id, type } = last.resource;
      if (type !== name) return [];
      // The last monitor of a stopped resource may be older than its parameters.
      const parameters = records.mayRun(id) ? last.parameters : configured.get(baseId(id));
      return parameters === undefined ? [] : [{ kind, subject: id, call: { ...last, parameters } }];
    });
    const compared = await Promise.all(queries.map((query) => this.#compareOne(query, present, candidate)));
    return compared.sort((a, b) => (a.subject < b.subject ? -1 : 1));
  }

  /** Compares the readings of the devices that this node may use. Each device gets one call at a time. */
  async #readDevices(present: RunningPlugin, candidate: RunningPlugin): Promise<ProbeComparison[]> {
    const endMs = performance.now() + DEVICE_ROUND_MS;
    const hasCheck = [present, candidate].some(({ manifest }) => manifest.functions.includes("check"));
    const devices = deviceQueries(this.#cib(), present.manifest.name, this.#options.deps.nodeName, hasCheck);
    const read = async (queries: readonly Query[]): Promise<ProbeComparison[]> => {
      const compared: ProbeComparison[] = [];
      for (const query of queries) {
        const isDue = compared.length < MAX_DEVICE_CALLS && performance.now() < endMs;
        const unread = { subject: query.subject, verb: query.call.verb, present: NOT_READ, candidate: NOT_READ };
        compared.push(isDue ? await this.#compareOne(query, present, candidate, endMs) : { ...unread, agree: true });
      }
      return compared;
    };
    return (await Promise.all(devices.map(read))).flat();
  }

  async #compareOne(
    query: Query,
    present: RunningPlugin,
    candidate: RunningPlugin,
    endMs = Number.POSITIVE_INFINITY,
  ): Promise<ProbeComparison> {
    const { signal } = this.#options;
    for (let attempts = 1; ; attempts += 1) {
      const first = this.#observe(query, present);
      // A device is read by one version after the other. The queue alone cannot ensure that: not every plugin names its
      // BMC.
      if (query.kind === "fence-device") await first;
      const [before, after] = await Promise.all([first, this.#observe(query, candidate, true)]);
      const agree = agrees(before, after);
      if (agree || attempts >= MAX_ATTEMPTS || performance.now() >= endMs || signal.aborted) {
        const reason = agree ? undefined : (after.reason ?? before.reason);
        const comparison = { present: before.result, candidate: after.result, agree };
        return { subject: query.subject, verb: query.call.verb, ...comparison, ...given({ reason }) };
      }
      await pause(RETRY_MS, signal);
    }
  }

  #plan(query: Query, running: RunningPlugin, isCandidate: boolean): CallPlan<AgentOutcome> | CallPlan<DeviceOutcome> {
    const deps = discardingDeps(this.#options.deps);
    const plugins = { load: async () => running };
    if (query.kind === "resource-agent") {
      if (isCandidate) dropRecordedDefaults(deps.states, query.call.resource.id);
      return new AgentCalls(plugins, deps).plan(query.call);
    }
    // Queued as a reading, because a `check` that has to be skipped would count as passed.
    return this.#options.enqueue({ ...query.call, verb: "power" }, planDeviceCall(query.call, plugins, deps));
  }

  #observe(query: Query, running: RunningPlugin, isCandidate = false): Promise<Observation> {
    const timeoutMs = Math.min(Math.max(query.call.timeoutMs, 1), MAX_OBSERVATION_MS);
    const late: Observation = { result: "late", reason: `it did not answer within ${Math.round(timeoutMs)} ms` };
    const perform = (signal: AbortSignal): Promise<Observation> => {
      const response = this.#plan(query, running, isCandidate).perform(signal);
      const observed = response.then(observationOf, (error: unknown) => ({ result: "error", reason: String(error) }));
      return unlessAborted(observed, signal).catch(() => late);
    };
    return withDeadline(timeoutMs, perform, this.#options.signal);
  }
}

/**
 * Makes the new version use its own defaults instead of the recorded ones. If it does not find the service with those,
 * its next start would be that of another service.
 */
function dropRecordedDefaults(states: StateStore, resource: string): void {
  const records = openStartRecords(states);
  const record = records.of(resource);
  if (record !== undefined) records.update(resource, { ...record, defaults: {} });
}

/**
 * The calls for each device that `self` may use: a power reading of each target, and the check. Each node begins with
 * the next node in the list.
 */
function deviceQueries(cib: Element, name: string, self: string, hasCheck: boolean): Query[][] {
  const nodes = nodeNames(cib);
  const own = nodes.indexOf(self);
  const others = [...nodes.slice(own + 1), ...nodes.slice(0, Math.max(0, own))];
  return readDevices(cib, momentNow())
    .filter(({ type, bannedFrom }) => type === `${PREFIX}${name}` && !bannedFrom.includes(self))
    .map((configured) => {
      const device = deviceOn(configured, self);
      const { id, type, parameters } = device;
      const query = (subject: string, what: Pick<DeviceCall, "verb" | "target">): Query => ({
        kind: "fence-device",
        subject,
        call: { id: 0, device: { id, type, parameters }, ...what, timeoutMs: DEVICE_TIMEOUT_MS, isMonitor: true },
      });
      const powers = others
        .filter((node) => canFence(device, node))
        .map((node) => query(`${node} through ${id}`, { verb: "power", target: targetName(device, node) }));
      return hasCheck ? [...powers, query(id, { verb: "check" })] : powers;
    });
}

function observationOf(outcome: AgentOutcome | DeviceOutcome): Observation {
  const reason = "reason" in outcome && outcome.reason !== undefined ? { reason: outcome.reason } : {};
  if ("isBusy" in outcome) return { result: BUSY };
  if (outcome.outcome === "state") return { result: outcome.state, ...reason };
  if (outcome.outcome === "power") return { result: outcome.power };
  return { result: outcome.outcome === "done" ? "answers" : outcome.outcome, ...reason };
}

/** The new version must match every successful observation. Where the current one fails, any result is accepted. */
function agrees(present: Observation, candidate: Observation): boolean {
  if (present.result === BUSY) return false;
  return present.result === candidate.result || !OBSERVED_STATES.has(present.result);
}

/** Dependencies that discard all changes. */
function discardingDeps(deps: InstanceDeps): InstanceDeps {
  const copies = new Map<string, InstanceState>();
  const states: StateStore = {
    of(instance) {
      const copy = copies.get(instance) ?? copyOnWrite(deps.states.of(instance));
      copies.set(instance, copy);
      return copy;
    },
    instances: () => deps.states.instances(),
  };
  return {
    ...deps,
    states,
    limits: openLimits(() => undefined),
    ...privateRecords(deps),
    onAttribute: () => undefined,
    onReport: () => undefined,
    onRecheck: () => undefined,
    onEvent: () => undefined,
  };
}

function copyOnWrite(state: InstanceState): InstanceState {
  const written = new Map<string, string | undefined>();
  return {
    get: (key) => (written.has(key) ? written.get(key) : state.get(key)),
    set(key, value, more) {
      for (const [name, text] of Object.entries({ ...more, [key]: value })) written.set(name, text);
    },
    remove(...keys) {
      for (const key of keys) written.set(key, undefined);
    },
  };
}

function pause(ms: number, signal: AbortSignal): Promise<void> {
  return sleep(ms, undefined, { signal }).catch(() => undefined);
}
