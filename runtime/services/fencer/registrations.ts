// Guards this node's unfencing. Unfencing registers the node's key with a storage device, and a fence removes the key.
// A node that has lost its key never registers again until it has rebooted.
//
// The coordinator may order an unfencing without knowing of a cut-off: the coordinator that fenced may have been lost
// before it committed the cut-off mark, or may have had no quorum. So before each unfencing but the first, the node
// asks the device whether its key is still registered.
//
// A cut-off that no member remembers may also land after an unfencing (late-cut-offs.ts has those that one does). So the
// node rereads its key for as long as a cut-off may take.
//
// The memory is what the node saves of its keys and its cut-off for one boot (memory.ts). See "Storage fencing" in
// README.md.

import type { Element } from "../../kernel/cib/element.ts";
import type { Moment } from "../../model/cib/moment.ts";
import type { DeviceCall, DeviceOutcome } from "../calls.ts";
import { sameParameters } from "../operation.ts";
import { PROVIDES, targetName, UNFENCING } from "./devices.ts";
import { type FencingMemory, NO_MEMORY, type StorageKey } from "./memory.ts";
import { areStorageDevices, unfencingTasks } from "./storage-fencing.ts";
import type { FenceRecord } from "./types.ts";

/** A node that has lost its key fails to write for at most this long before its services are recovered. */
const REREAD_MS = 5_000;

export interface RegistrationsDeps {
  readonly name: string;
  readonly memory: () => FencingMemory;
  readonly save: (memory: FencingMemory) => void;
  readonly history: () => readonly FenceRecord[];
  readonly epochMs: () => number;
  /** How long a cut-off of this node may take. */
  readonly cutOffTimeoutMs: () => number;
  readonly isFencingEnabled: () => boolean;
  readonly nextCallId: () => number;
  /** Calls the device. Its outcome comes back to `outcome`. */
  readonly call: (call: DeviceCall) => void;
  /** Answers the fencer that has requested a call. */
  readonly respond: (id: number, outcome: DeviceOutcome) => void;
  readonly onCutOff: (why: string) => void;
}

/**
 * An unfencing that waits while the node's keys are read. The readings use the id of the unfencing call, one after the
 * other, so that an abort of that call reaches them.
 */
interface Check {
  readonly call: DeviceCall;
  readonly untilMs: number;
  /** The key that is being read, and those to read if it is not registered. */
  keys: readonly StorageKey[];
  failure: string | undefined;
  isAborted: boolean;
}

export class Registrations {
  readonly #deps: RegistrationsDeps;
  readonly #checks = new Map<number, Check>();
  /** The read-backs of unfencings, by call id. */
  readonly #readBacks = new Map<number, StorageKey>();
  /** The key of the last unfencing, by device id. */
  readonly #requested = new Map<string, StorageKey>();
  /** The readings that follow an unfencing, by call id. */
  readonly #rereads = new Map<number, StorageKey>();
  #nextReread: { readonly atMs: number; readonly untilMs: number } | undefined;

  constructor(deps: RegistrationsDeps) {
    this.#deps = deps;
  }

  /** When `reread` is due. */
  get deadlineMs(): number | undefined {
    return this.#rereads.size === 0 ? this.#nextReread?.atMs : undefined;
  }

  /** Reads the registered keys again, if that is due. */
  reread(nowMs: number): void {
    const { memory, nextCallId, call, cutOffTimeoutMs } = this.#deps;
    if (this.#nextReread === undefined || nowMs < (this.deadlineMs ?? Number.POSITIVE_INFINITY)) return;

    const { untilMs } = this.#nextReread;
    this.#nextReread = nowMs < untilMs ? { atMs: nowMs + REREAD_MS, untilMs } : undefined;
    for (const { key } of memory().registrations) {
      const id = nextCallId();
      this.#rereads.set(id, key);
      call({ id, ...key, verb: "power", timeoutMs: cutOffTimeoutMs() });
    }
  }

  /** Performs a call that a fencer has requested, unless it would undo a cut-off. */
  request(call: DeviceCall, nowMs: number): void {
    const key = keyOf(call);
    if (call.want === "on" && call.device.parameters[PROVIDES] === UNFENCING) {
      this.#requested.set(call.device.id, key);
      this.#unfence(call, nowMs);
      return;
    }

    if (call.verb === "power" && isSameKey(key, this.#requested.get(call.device.id))) this.#readBacks.set(call.id, key);
    this.#deps.call(call);
  }

  abort(id: number): void {
    const check = this.#checks.get(id);
    if (check !== undefined) check.isAborted = true;
  }

  outcome(id: number, outcome: DeviceOutcome, nowMs: number): void {
    const check = this.#checks.get(id);
    if (check !== undefined) {
      this.#checks.delete(id);
      this.#onReading(check, outcome, nowMs);
      return;
    }

    const reread = this.#rereads.get(id);
    if (reread !== undefined) {
      this.#rereads.delete(id);
      if (reads(outcome, "off")) this.#onLostKey(reread);
      return;
    }

    const key = this.#readBacks.get(id);
    this.#readBacks.delete(id);
    if (key !== undefined && reads(outcome, "on")) {
      this.#remember(key);
      this.#nextReread = { atMs: nowMs + REREAD_MS, untilMs: nowMs + this.#deps.cutOffTimeoutMs() };
    }
    this.#deps.respond(id, outcome);
  }

  /** A key that the node has replaced or forgotten since the reading began proves nothing. */
  #onLostKey(key: StorageKey): void {
    const { name, memory, isFencingEnabled, onCutOff } = this.#deps;
    const isCurrent = memory().registrations.some((known) => known.key === key && known.next === undefined);
    if (isCurrent && isFencingEnabled()) onCutOff(formatOwnCutOff(key.device.id, name));
  }

  /**
   * Clears the memory, as a reboot would, if the node's last fence is an operator's confirmation that it was off, and
   * is later than its last registration. Returns true if it has cleared the memory.
   */
  followConfirmation(): boolean {
    const { memory, save } = this.#deps;
    const last = this.#lastFence;
    if (last?.cause?.code !== "confirmed" || last.epochMs <= memory().registeredEpochMs) return false;

    save({ ...NO_MEMORY, registeredEpochMs: last.epochMs });
    return true;
  }

  /**
   * Forgets the registrations with deleted devices. The operator may clear such a device's keys, and then create it
   * again.
   */
  forgetDeleted(cib: Element): void {
    const memory = this.#deps.memory();
    const registrations = memory.registrations.filter(({ key }) => areStorageDevices(cib, key.device.id));
    if (registrations.length < memory.registrations.length) this.#deps.save({ ...memory, registrations });
  }

  get #lastFence(): FenceRecord | undefined {
    const { name, history } = this.#deps;
    return history().findLast(({ target, action, state }) => target === name && action !== "on" && state === "done");
  }

  /**
   * Handles an unfencing. It is refused if the node is already stopping after a fence, or knows that it was cut off.
   * The first unfencing with a device in this boot goes straight to that device. Any later one begins with a reading of
   * the remembered key.
   */
  #unfence(call: DeviceCall, nowMs: number): void {
    if (this.#deps.memory().ending === undefined) this.followConfirmation();
    const { registrations, cutOff, ending } = this.#deps.memory();
    const known = registrations.find(({ key }) => key.device.id === call.device.id);

    if (ending !== undefined) this.#refuse(call, ending);
    else if (cutOff !== undefined) this.#cutOff(call, cutOff);
    else if (known === undefined) this.#deps.call(call);
    else {
      const keys = known.next === undefined ? [known.key] : [known.key, known.next];
      this.#read({ call, untilMs: nowMs + call.timeoutMs, keys, failure: undefined, isAborted: false }, nowMs);
    }
  }

  #read(check: Check, nowMs: number): void {
    const { call, keys, untilMs } = check;
    this.#checks.set(call.id, check);
    this.#deps.call({ id: call.id, device: call.device, ...keys[0], verb: "power", timeoutMs: untilMs - nowMs });
  }

  #onReading(check: Check, outcome: DeviceOutcome, nowMs: number): void {
    const { call, untilMs } = check;
    const [key, ...others] = check.keys;
    if (key === undefined || check.isAborted || nowMs >= untilMs) {
      this.#deps.respond(call.id, { outcome: "timeout", reason: "the status of its key was not read in time" });
      return;
    }
    if (reads(outcome, "on")) {
      this.#register({ ...call, timeoutMs: untilMs - nowMs }, key);
      return;
    }

    check.keys = others;
    if (!reads(outcome, "off") && check.failure === undefined) {
      check.failure = "reason" in outcome ? outcome.reason : "its status is unknown";
      // The former parameters may name a disk that is gone. A key that is registered with the new ones was not removed.
      if (![key, ...others].some((known) => isSameKey(known, keyOf(call)))) check.keys = [...others, keyOf(call)];
    }

    if (check.keys.length > 0) this.#read(check, nowMs);
    else this.#onMissingKey(check, nowMs);
  }

  /** Answers an unfencing for which no key was read as registered. Unless a reading has failed, that is a cut-off. */
  #onMissingKey({ call, failure, untilMs }: Check, nowMs: number): void {
    const { name, memory, respond } = this.#deps;
    // The record of a confirmation may have arrived during the reading.
    if (memory().ending === undefined && this.followConfirmation())
      this.#deps.call({ ...call, timeoutMs: untilMs - nowMs });
    else if (failure === undefined) this.#cutOff(call, formatOwnCutOff(call.device.id, name));
    else {
      const reason = `${name} cannot read whether it still has its key, so it does not register (${failure}). Repair the device, or reboot ${name}`;
      respond(call.id, { outcome: "error", reason });
    }
  }

  /**
   * Completes an unfencing whose check has found the key `present`. Only a changed key is sent to the device.
   * Registering the same key again could undo a cut-off that came just after the reading.
   */
  #register(call: DeviceCall, present: StorageKey): void {
    const next = keyOf(call);
    const { ending } = this.#deps.memory();
    if (ending !== undefined) this.#refuse(call, ending);
    else if (isSameKey(present, next)) this.#deps.respond(call.id, { outcome: "done" });
    else {
      this.#remember(present, next);
      this.#deps.call(call);
    }
  }

  #remember(key: StorageKey, next?: StorageKey): void {
    const memory = this.#deps.memory();
    const others = memory.registrations.filter((known) => known.key.device.id !== key.device.id);
    // The clock of the node that has recorded an earlier confirmation may be ahead.
    const registeredEpochMs = Math.max(this.#deps.epochMs(), this.#lastFence?.epochMs ?? 0, memory.registeredEpochMs);
    this.#deps.save({ ...memory, registrations: [...others, next ? { key, next } : { key }], registeredEpochMs });
  }

  #cutOff(call: DeviceCall, why: string): void {
    this.#deps.onCutOff(why);
    this.#refuse(call, why);
  }

  #refuse({ id }: DeviceCall, reason: string): void {
    this.#deps.respond(id, { outcome: "error", reason, isPermanent: true });
  }
}

/**
 * The memory to assume if a release up to 0.3.0, which keeps none, has started services on this boot: the node has
 * registered with all configured storage devices.
 */
export function inheritedMemory(cib: Element, name: string, moment: Moment): FencingMemory {
  const registrations = unfencingTasks(cib, name, moment).map(({ device }) => {
    const { id, type, parameters } = device;
    return { key: { device: { id, type, parameters }, target: targetName(device, name) } };
  });
  return { ...NO_MEMORY, registrations };
}

export function formatOwnCutOff(devices: string, name: string): string {
  return `${devices} has cut ${name} off from its storage. Reboot ${name}: it runs no services before that`;
}

function keyOf({ device, target = "" }: DeviceCall): StorageKey {
  return { device, target };
}

/** Compares two keys. The lists of nodes are ignored, because they concern this node only through its `target`. */
function isSameKey(key: StorageKey, other: StorageKey | undefined): boolean {
  if (other === undefined || key.target !== other.target || key.device.type !== other.device.type) return false;

  const withoutLists = ({ device }: StorageKey) => ({ ...device.parameters, pcmk_host_list: "", pcmk_host_map: "" });
  return sameParameters(withoutLists(key), withoutLists(other));
}

function reads(outcome: DeviceOutcome, power: "on" | "off"): boolean {
  return outcome.outcome === "power" && outcome.power === power;
}
