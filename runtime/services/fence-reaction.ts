// Ends a node that is still running after its fence: it was cut off from its storage, or read as off by mistake
// (Pacemaker's fence-reaction).
//
// The other nodes may already have started its services. So the node stops them all, kills what is left, and exits with
// a code that its systemd unit does not restart. With fence-reaction=panic it reboots the machine first, if it can.
//
// The node learns of its fence from the coordinator, from its cut-off mark in the configuration, from the storage
// device (fencer/registrations.ts), or from what an earlier process has saved (fencer/memory.ts).
//
// The "ending" is the time from that news until the exit. The "mark" is `systole-cut-off`
// (controller/fencing/cut-off.ts).

import { childNamed, type Element } from "../kernel/cib/element.ts";
import { EXIT } from "../kernel/error-codes.ts";
import { earliest } from "../kernel/machine.ts";
import { type Moment, momentAt } from "../model/cib/moment.ts";
import { propertiesOf } from "../model/cib/properties.ts";
import { parseIntervalMs } from "../model/values/duration.ts";
import type { DeviceOutcome } from "./calls.ts";
import { isCutOffOnBoot } from "./controller/fencing/cut-off.ts";
import { deviceTimeoutMs } from "./fencer/devices.ts";
import { type FencingMemory, NO_MEMORY } from "./fencer/memory.ts";
import { formatOwnCutOff, inheritedMemory, Registrations } from "./fencer/registrations.ts";
import { areStorageDevices, unfencingTasks } from "./fencer/storage-fencing.ts";
import { ForcedStops } from "./forced-stops.ts";
import type { NodeEffect } from "./messages.ts";
import type { NodeMachineConfig } from "./node-config.ts";
import type { OperationResult } from "./operation.ts";
import type { Router } from "./router.ts";
import type { NodeExit } from "./shutdown.ts";

/**
 * A process that starts after its node's cut-off waits this long, plus the detection timeout, before it ends. Meanwhile
 * it may learn of an operator's confirmation, which lifts the cut-off.
 */
export const CONFIRMATION_WAIT_MS = 10_000;

export interface FenceReactionDeps {
  readonly name: string;
  readonly epochMs: () => number;
  readonly emit: (effect: NodeEffect) => void;
  /** Answers the fencer that has requested a device call. */
  readonly respond: (id: number, outcome: DeviceOutcome) => void;
}

type ReactionRouter = Pick<Router, "kernel" | "executor" | "fencer" | "post" | "nextCallId">;

export class FenceReaction {
  readonly registrations: Registrations;
  readonly #config: NodeMachineConfig;
  readonly #router: ReactionRouter;
  readonly #deps: FenceReactionDeps;
  /** What the node has saved about its fencing. Undefined if nothing has been saved on this boot. */
  #memory: FencingMemory | undefined;
  #stops: ForcedStops | undefined;
  /** The end of the wait for a confirmation. */
  #waitsUntilMs: number | undefined;
  #followedConfiguration: Element | undefined;

  constructor(config: NodeMachineConfig, router: ReactionRouter, deps: FenceReactionDeps) {
    this.#config = config;
    this.#router = router;
    this.#deps = deps;
    this.#memory = config.fencingMemory;
    this.registrations = new Registrations({
      ...deps,
      memory: () => this.#memory ?? NO_MEMORY,
      save: (memory) => this.#save(memory),
      history: () => router.fencer.history,
      cutOffTimeoutMs: () => this.#cutOffTimeoutMs,
      isFencingEnabled: () => this.#properties.fencingEnabled,
      nextCallId: () => router.nextCallId(),
      call: (call) => deps.emit({ type: "plugin-call", kind: "fence-device", call }),
      // True: the node was cut off from its storage, and not read as powered off.
      onCutOff: (why) => this.#begin(why, true),
    });
  }

  /** True once the node has begun to end. From then on, it obeys no coordinator. */
  get isEnding(): boolean {
    return this.#memory?.ending !== undefined;
  }

  deadlineMs(): number | undefined {
    return this.isEnding ? this.#stops?.deadlineMs() : earliest(this.#waitsUntilMs, this.registrations.deadlineMs);
  }

  /** Acts on what an earlier process has left. Call it in the first step. */
  start(nowMs: number): void {
    const { recorded = [], detectionTimeoutMs } = this.#config;
    if (this.#memory?.cutOff !== undefined) this.#waitsUntilMs = nowMs + CONFIRMATION_WAIT_MS + detectionTimeoutMs;

    // Start records without a memory come from a release that kept none.
    if (this.#memory !== undefined || recorded.length === 0 || !this.#properties.fencingEnabled) return;

    const inherited = inheritedMemory(this.#router.kernel.cib, this.#deps.name, this.#moment);
    if (inherited.registrations.length > 0) this.#save(inherited);
  }

  /** Begins the ending, because the coordinator says that `device` has reported this node as off. */
  onSurvived(device: string): void {
    const { name } = this.#deps;
    const falseOff = `${device} reported ${name} as off, and the other nodes rely on that, but ${name} is still running. Check which machine ${device} switches for ${name}`;
    const isCutOff = areStorageDevices(this.#router.kernel.cib, device);
    this.#begin(isCutOff ? formatOwnCutOff(device, name) : falseOff, isCutOff);
  }

  rememberPeerReboot(isPeerRebooting: boolean): void {
    this.#save({ ...(this.#memory ?? NO_MEMORY), isPeerRebooting });
  }

  onResult(result: OperationResult): void {
    this.#stops?.onResult(result);
  }

  /**
   * Checks for a cut-off, and drives the stops of an ending. Call it after each step. Returns true if it has given the
   * executor something to do.
   */
  advance(nowMs: number): boolean {
    if (!this.isEnding) this.#follow(nowMs);
    const why = this.#memory?.ending;
    if (why === undefined) return false;
    if (this.#stops !== undefined) return this.#stops.advance(nowMs);

    if (this.#properties.fenceReaction === "panic")
      this.#deps.emit({ type: "panic", text: `${why}. The machine reboots now (fence-reaction=panic)` });
    this.#router.post({ part: "executor", input: { type: "activation", allowed: false } });
    this.#stops = new ForcedStops(this.#config, this.#deps.name, this.#router, nowMs, this.#deps.epochMs());
    return true;
  }

  /** How the node exits. Undefined until the stops are over. */
  decide(nowMs: number): NodeExit | undefined {
    const { ending, ...memory } = this.#memory ?? NO_MEMORY;
    if (this.#stops?.isOver(nowMs) !== true) return undefined;

    const { remaining } = this.#stops;
    const outcome =
      remaining.length === 0
        ? "All services here were stopped."
        : `${remaining.join(", ")} did not stop: everything that this node has started is killed now.`;

    // A clean leave spares the others the detection timeout. But they mark a cut-off only after a fence, so a node
    // whose cut-off is not marked yet must not leave cleanly.
    const isKnown = memory.cutOff === undefined || this.#isMarked;
    const leavesCleanly = isKnown && remaining.length === 0 && this.#router.executor.isQuiet;

    this.#save(memory);
    return { code: EXIT.config, text: `${ending}. ${outcome}`, leavesCleanly, withServices: true };
  }

  #begin(why: string, isCutOff: boolean): void {
    const memory = this.#memory ?? NO_MEMORY;
    if (isCutOff) this.#save({ ...memory, cutOff: why, ending: why });
    else if (!this.isEnding) this.#save({ ...memory, ending: why });
  }

  /** Begins the ending if the configuration marks this node as cut off, or if no confirmation has come in time. */
  #follow(nowMs: number): void {
    const { name } = this.#deps;
    const { cib, standing } = this.#router.kernel;
    this.registrations.reread(nowMs);
    const isWaitOver = nowMs >= (this.#waitsUntilMs ?? Number.POSITIVE_INFINITY);
    if (isWaitOver) {
      this.#waitsUntilMs = undefined;
      this.registrations.followConfirmation();
    }

    // Outside a primary view, the configuration may be outdated.
    const isCurrent = standing?.established === true && standing.primary;
    if (isCurrent) this.#followDevices(cib);

    const isCutOff = (isCurrent && this.#isMarked) || (isWaitOver && this.#memory?.cutOff !== undefined);
    if (!isCutOff || !this.#properties.fencingEnabled) return;

    const [first, second] = unfencingTasks(cib, name, this.#moment);
    const device = first !== undefined && second === undefined ? first.device.id : "Storage fencing";
    this.#begin(this.#memory?.cutOff ?? formatOwnCutOff(device, name), true);
  }

  /** Adapts the memory to the storage devices of a changed configuration. */
  #followDevices(cib: Element): void {
    const configuration = childNamed(cib, "configuration");
    if (configuration === this.#followedConfiguration) return;
    this.#followedConfiguration = configuration;

    if (this.#memory !== undefined) this.registrations.forgetDeleted(cib);
    // Save an empty memory. Without one, the next process would assume that an earlier release has registered.
    else if (unfencingTasks(cib, this.#deps.name, this.#moment).length > 0) this.#save(NO_MEMORY);
  }

  #save(memory: FencingMemory): void {
    this.#memory = memory;
    this.#deps.emit({ type: "save-fencing-memory", memory });
  }

  get #isMarked(): boolean {
    const { self, incarnation, boot = "" } = this.#config;
    return isCutOffOnBoot(this.#router.kernel.cib, self, incarnation, boot);
  }

  get #cutOffTimeoutMs(): number {
    const defaultMs = parseIntervalMs(this.#properties.fencingTimeout);
    const tasks = unfencingTasks(this.#router.kernel.cib, this.#deps.name, this.#moment);
    const actions = ["off", "reboot"] as const;
    const timeouts = tasks.flatMap(({ device }) => actions.map((action) => deviceTimeoutMs(device, action, defaultMs)));
    return Math.max(defaultMs, ...timeouts);
  }

  get #moment(): Moment {
    return momentAt(this.#deps.epochMs(), this.#config.timeZoneOffsetMinutes);
  }

  get #properties() {
    return propertiesOf(this.#router.kernel.cib, this.#moment);
  }
}
