// Compares two versions of a plugin. The new one must accept the parameters in use (parameter-fit.ts). Then both monitor each recently monitored resource, or
// read the power state of each target of a device, and must agree. State and attribute changes of these calls are discarded.

import { setTimeout as sleep } from "node:timers/promises";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import { withDeadline } from "../../os/deadline.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { AgentCall, AgentOutcome, DeviceCall, DeviceOutcome } from "../../services/calls.ts";
import { canFence, deviceOn, readDevices, targetName } from "../../services/fencer/devices.ts";
import { setBounded } from "../bounded-map.ts";
import { AgentCalls } from "../calls/agents.ts";
import { BMC_BUSY, type Bmcs } from "../calls/bmcs.ts";
import type { CallPlan } from "../calls/calls.ts";
import { PREFIX, planDeviceCall } from "../calls/devices.ts";
import type { InstanceSurroundings } from "../calls/instance.ts";
import { StartedResources } from "../calls/started.ts";
import { openLimits } from "../capabilities/limits.ts";
import { privateRecords } from "../capabilities/record.ts";
import type { InstanceState, StateStore } from "../capabilities/state.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import { Lifetime } from "../lifetime.ts";
import type { RunningPlugin } from "../sandbox/residents.ts";
import type { ArbiterSetting } from "../types.ts";
import { configuredUses, misfit, nodeNames, type Use } from "./fit.ts";
import { BUSY, misfitProof, NOT_READ, proofOf, SEEN } from "./proof.ts";
import type { PluginProof, ProbeComparison } from "./types.ts";

/** Resources whose last monitor call is kept. */
const REMEMBERED = 1_024;
/** An observation takes no longer than this, whatever the operation's timeout. */
const LONGEST_OBSERVATION_MS = 30_000;
/** Between two rounds of a shadow run. */
const SHADOW_INTERVAL_MS = 1_000;
/** A resource may change between two observations, so only this many differences in a row count. */
const LOOKS = 3;
const LOOK_AGAIN_MS = 100;

/** Bounds one call of a device. */
const DEVICE_TIMEOUT_MS = 10_000;
/** No device call of a round begins after this time, because the requesting node waits for a bounded time. */
const DEVICE_ROUND_MS = 15_000;
/** Per device and round. */
const MOST_DEVICE_CALLS = 32;
/** However long the shadow run is: BMCs are slow, and allow few sessions. */
const MOST_DEVICE_ROUNDS = 4;

type Look =
  | { readonly kind: "resource-agent"; readonly subject: string; readonly call: AgentCall }
  | { readonly kind: "fence-device"; readonly subject: string; readonly call: DeviceCall };

interface Observation {
  readonly word: string;
  readonly reason?: string;
}

export interface ProbeOptions {
  readonly around: InstanceSurroundings;
  /** The queue of the node's own device calls. */
  readonly inTurn: Bmcs["inTurn"];
  readonly arbiter: ArbiterSetting | undefined;
  /** Fires when the plugin host closes. */
  readonly signal: AbortSignal;
}

/** Tracks the uses of plugins on this node, and repeats their observations with any version. */
export class Probes {
  readonly #monitors = new Map<string, AgentCall>();
  readonly #options: ProbeOptions;
  #cib: Element = { name: "cib", attributes: {}, children: [] };

  constructor(options: ProbeOptions) {
    this.#options = options;
  }

  noteCib(cib: Element): void {
    this.#cib = cib;
  }

  noteAgent(call: AgentCall): void {
    const { id, class: standard, provider } = call.resource;
    if (standard === "ocf" && provider === "systole" && call.verb === "monitor")
      setBounded(this.#monitors, id, call, REMEMBERED);
  }

  /** Refuses a version that does not accept the parameters in use. Configured parameters that `present` refuses too are ignored. */
  refusal(present: Manifest | undefined, candidate: Manifest): PluginProof | undefined {
    const { arbiter, around } = this.#options;
    const uses = configuredUses(this.#cib, candidate);
    if (candidate.kind === "arbiter" && arbiter?.plugin === candidate.name)
      uses.push({ id: "The arbiter", parameters: arbiter.parameters });
    const configured = uses
      .filter((use) => present !== undefined && misfit(present, use, "") === undefined)
      .flatMap((use) => misfit(candidate, use, `${use.id} as configured`) ?? []);
    const started = (candidate.kind === "resource-agent" ? this.#started(candidate.name, uses) : []).flatMap(
      (use) => misfit(candidate, use, `${use.id} as started on ${around.nodeName}`) ?? [],
    );
    const misfits = [...new Set([...configured, ...started])];
    return misfits.length === 0 ? undefined : misfitProof(misfits);
  }

  /** Compares once, or repeatedly until `shadowMs` is over or the versions differ. */
  async compare(present: RunningPlugin, candidate: RunningPlugin, shadowMs = 0): Promise<PluginProof> {
    const endMs = performance.now() + shadowMs;
    const isDevice = present.manifest.kind === "fence-device";
    const intervalMs = Math.max(SHADOW_INTERVAL_MS, isDevice ? shadowMs / MOST_DEVICE_ROUNDS : 0);
    for (let rounds = 1; ; rounds += 1) {
      const comparisons = await (isDevice ? this.#readDevices(present, candidate) : this.#monitor(present, candidate));
      const over = performance.now() + intervalMs > endMs || this.#options.signal.aborted;
      if (over || comparisons.some(({ agree }) => !agree)) return proofOf(comparisons, rounds);
      await pause(intervalMs, this.#options.signal);
    }
  }

  /** An agent's start records. Those of resources that were deleted while this node was down are skipped, since nothing monitors them. */
  #started(name: string, configured: readonly Use[]): Use[] {
    const { states } = this.#options.around;
    const records = new StartedResources(states);
    const known = new Set([...configured, ...[...this.#monitors.values()].map(({ resource }) => resource)].map(idOf));
    return states.instances().flatMap((id) => {
      const as = known.has(baseId(id)) ? records.of(id).as : undefined;
      return as?.type === name ? [{ id, parameters: as.parameters }] : [];
    });
  }

  /** The resources that are configured or still run, by id. */
  async #monitor(present: RunningPlugin, candidate: RunningPlugin): Promise<ProbeComparison[]> {
    const { kind, name } = present.manifest;
    if (kind !== "resource-agent") return [];
    const { nodeName, states } = this.#options.around;
    const here = configuredUses(this.#cib, present.manifest).filter(({ node = nodeName }) => node === nodeName);
    const configured = new Map(here.map(({ id, parameters }) => [id, parameters]));
    const records = new StartedResources(states);
    const looks = [...this.#monitors.values()].flatMap((last): Look[] => {
      const { id, type } = last.resource;
      if (type !== name) return [];
      // The last monitor of a stopped resource may be older than its parameters.
      const parameters = records.of(id).mayRun ? last.parameters : configured.get(baseId(id));
      return parameters === undefined ? [] : [{ kind, subject: id, call: { ...last, parameters } }];
    });
    const compared = await Promise.all(looks.map((look) => this.#compareOne(look, present, candidate)));
    return compared.sort((a, b) => (a.subject < b.subject ? -1 : 1));
  }

  /** The devices that this node may use, each with one call at a time. */
  async #readDevices(present: RunningPlugin, candidate: RunningPlugin): Promise<ProbeComparison[]> {
    const endMs = performance.now() + DEVICE_ROUND_MS;
    const hasCheck = [present, candidate].some(({ manifest }) => manifest.functions.includes("check"));
    const devices = deviceLooks(this.#cib, present.manifest.name, this.#options.around.nodeName, hasCheck);
    const read = async (looks: readonly Look[]): Promise<ProbeComparison[]> => {
      const compared: ProbeComparison[] = [];
      for (const look of looks) {
        const isDue = compared.length < MOST_DEVICE_CALLS && performance.now() < endMs;
        const unread = { subject: look.subject, verb: look.call.verb, present: NOT_READ, candidate: NOT_READ };
        compared.push(isDue ? await this.#compareOne(look, present, candidate, endMs) : { ...unread, agree: true });
      }
      return compared;
    };
    return (await Promise.all(devices.map(read))).flat();
  }

  async #compareOne(
    look: Look,
    present: RunningPlugin,
    candidate: RunningPlugin,
    endMs = Number.POSITIVE_INFINITY,
  ): Promise<ProbeComparison> {
    const { signal } = this.#options;
    for (let looks = 1; ; looks += 1) {
      const first = this.#observe(look, present);
      // Not every driver says which BMC it talks to, so the queue alone does not keep the two apart.
      if (look.kind === "fence-device") await first;
      const [before, after] = await Promise.all([first, this.#observe(look, candidate)]);
      const agree = agrees(before, after);
      if (agree || looks >= LOOKS || performance.now() >= endMs || signal.aborted) {
        const reason = agree ? undefined : (after.reason ?? before.reason);
        const words = { present: before.word, candidate: after.word, agree };
        return { subject: look.subject, verb: look.call.verb, ...words, ...given({ reason }) };
      }
      await pause(LOOK_AGAIN_MS, signal);
    }
  }

  #plan(look: Look, running: RunningPlugin): CallPlan<AgentOutcome> | CallPlan<DeviceOutcome> {
    const around = withoutTrace(this.#options.around);
    const plugins = { load: async () => running };
    if (look.kind === "resource-agent") return new AgentCalls(plugins, around).plan(look.call);
    // Queued as a reading, because a `check` that has to be skipped would count as passed.
    return this.#options.inTurn({ ...look.call, verb: "power" }, planDeviceCall(look.call, plugins, around));
  }

  #observe(look: Look, running: RunningPlugin): Promise<Observation> {
    const timeoutMs = Math.min(Math.max(look.call.timeoutMs, 1), LONGEST_OBSERVATION_MS);
    const late: Observation = { word: "late", reason: `it did not answer within ${Math.round(timeoutMs)} ms` };
    const perform = (signal: AbortSignal): Promise<Observation> => {
      const aborted = new Promise<Observation>((resolve) => {
        if (signal.aborted) resolve(late);
        signal.addEventListener("abort", () => resolve(late), { once: true });
      });
      const answer = this.#plan(look, running).perform(Lifetime.until(signal));
      return Promise.race([
        aborted,
        answer.then(observationOf, (error: unknown) => ({ word: "error", reason: String(error) })),
      ]);
    };
    return withDeadline(timeoutMs, perform, this.#options.signal);
  }
}

const idOf = ({ id }: { readonly id: string }): string => baseId(id);

/** For each device that `self` may use: a power reading per target, and its check. Each node begins with its successor. */
function deviceLooks(cib: Element, name: string, self: string, hasCheck: boolean): Look[][] {
  const nodes = nodeNames(cib);
  const own = nodes.indexOf(self);
  const others = [...nodes.slice(own + 1), ...nodes.slice(0, Math.max(0, own))];
  return readDevices(cib, momentNow())
    .filter(({ type, bannedFrom }) => type === `${PREFIX}${name}` && !bannedFrom.includes(self))
    .map((configured) => {
      const device = deviceOn(configured, self);
      const { id, type, parameters } = device;
      const look = (subject: string, what: Pick<DeviceCall, "verb" | "target">): Look => ({
        kind: "fence-device",
        subject,
        call: { id: 0, device: { id, type, parameters }, ...what, timeoutMs: DEVICE_TIMEOUT_MS, isMonitor: true },
      });
      const powers = others
        .filter((node) => canFence(device, node))
        .map((node) => look(`${node} through ${id}`, { verb: "power", target: targetName(device, node) }));
      return hasCheck ? [...powers, look(id, { verb: "check" })] : powers;
    });
}

function observationOf(outcome: AgentOutcome | DeviceOutcome): Observation {
  const reason = "reason" in outcome && outcome.reason !== undefined ? { reason: outcome.reason } : {};
  if (reason.reason === BMC_BUSY) return { word: BUSY };
  if (outcome.outcome === "state") return { word: outcome.state, ...reason };
  if (outcome.outcome === "power") return { word: outcome.power };
  return { word: outcome.outcome === "done" ? "answers" : outcome.outcome, ...reason };
}

/** The new version must match every successful observation. Where the current one fails, any result is accepted. */
function agrees(present: Observation, candidate: Observation): boolean {
  if (present.word === BUSY) return false;
  return present.word === candidate.word || !SEEN.has(present.word);
}

/** Dependencies that discard all changes. */
function withoutTrace(around: InstanceSurroundings): InstanceSurroundings {
  const states: StateStore = {
    of: (instance) => forgetful(around.states.of(instance)),
    instances: () => around.states.instances(),
  };
  return {
    ...around,
    states,
    limits: openLimits(() => undefined),
    ...privateRecords(around),
    onAttribute: () => undefined,
    onReport: () => undefined,
    onRecheck: () => undefined,
    onEvent: () => undefined,
  };
}

function forgetful(state: InstanceState): InstanceState {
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
