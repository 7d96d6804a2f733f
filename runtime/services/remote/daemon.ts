// The state machine of a remote node's daemon. It runs the calls of its owner (the member that holds the connection),
// and decides nothing about resources itself. Each ownership has a number, the epoch, and the daemon obeys only the
// owner with the highest epoch. See docs/internals/remote-nodes.md.

import type { EventCode } from "../../kernel/event-codes.ts";
import { earliest, type Machine } from "../../kernel/machine.ts";
import { given } from "../../kernel/objects.ts";
import type {
  DaemonConfig,
  DaemonEffect,
  DaemonInput,
  DaemonMessage,
  LinkId,
  OwnerMessage,
  Ownership,
  RemoteAttribute,
} from "./contract.ts";
import { ECHO } from "./contract.ts";
import { DaemonCalls } from "./daemon-calls.ts";
import { DaemonLease } from "./daemon-lease.ts";
import { isLeaseOrder, type LeaseOrder } from "./lease-contract.ts";

/** How long a stopping daemon waits for an owner. That is long enough to fence the previous owner. */
export const OWNER_WAIT_MS = 60_000;
const MAX_ATTRIBUTES = 4096;

type Attach = Extract<OwnerMessage, { type: "attach" }>;

interface OwnerLink {
  readonly id: LinkId;
  /** False until the ownership is saved. */
  isAttached: boolean;
  pingIntervalMs: number;
  pingedMs: number;
  /**
   * Whether the owner has confirmed the daemon's restart. The daemon waits for that, because a lost announcement would
   * make the restart look like a crash.
   */
  restart?: "announced" | "confirmed";
}

export class RemoteDaemon implements Machine<DaemonInput, DaemonEffect> {
  readonly #config: DaemonConfig;
  readonly #calls: DaemonCalls;
  readonly #lease: DaemonLease;
  /**
   * The attributes that agents have set. They are sent again at each attach, because the last link may have lost them.
   */
  readonly #attributes = new Map<string, RemoteAttribute>();
  #ownership: Ownership | undefined;
  #savedEpoch: number | undefined;
  #link: OwnerLink | undefined;
  /** An owner may still count on this daemon. */
  #isExpected: boolean;
  #shutdown: { readonly keepsServices: boolean; waitsUntilMs: number | undefined } | undefined;
  #hasExited = false;
  #effects: DaemonEffect[] = [];

  constructor(config: DaemonConfig) {
    this.#config = config;
    this.#ownership = config.ownership;
    this.#savedEpoch = config.ownership?.epoch;
    this.#isExpected = config.recorded().length > 0;
    this.#calls = new DaemonCalls({
      perform: (effect) => this.#effects.push(effect),
      send: (message) => this.#send(message),
      allowsActivation: (needsLease) => this.#lease.allowsActivation(needsLease),
    });
    this.#lease = new DaemonLease({
      isBusy: () => this.#calls.isActivating || config.recorded().length > 0,
      emit: (effect) => this.#effects.push(effect),
    });
  }

  deadlineMs(): number | undefined {
    if (this.#hasExited) return undefined;
    const link = this.#link;
    const pingMs = link?.isAttached ? link.pingedMs + link.pingIntervalMs : undefined;
    return earliest(pingMs, this.#shutdown?.waitsUntilMs, this.#lease.deadlineMs);
  }

  step(input: DaemonInput, nowMs: number): DaemonEffect[] {
    this.#effects = [];
    if (this.#hasExited) return this.#effects;

    this.#lease.expire(nowMs);
    this.#handle(input, nowMs);
    this.#ping(nowMs);
    this.#considerExit(nowMs);
    if (!this.#hasExited) this.#lease.wake(nowMs);
    return this.#effects;
  }

  #handle(input: DaemonInput, nowMs: number): void {
    switch (input.type) {
      case "tick":
        break;
      case "link-message":
        if (input.message.type === "attach") this.#attach(input.link, input.message, nowMs);
        else if (isLeaseOrder(input.message)) this.#lease.obey(input.link, input.message, nowMs);
        else if (input.link === this.#link?.id && this.#link.isAttached) this.#obey(input.message, this.#link);
        break;
      case "link-closed":
        this.#lease.linkClosed(input.link);
        if (input.link !== this.#link?.id) break;
        this.#log("warning", "remote-lost", `The link to ${this.#ownership?.owner} has broken. Services keep running.`);
        this.#dropLink();
        break;
      case "ownership-saved":
        if (input.problem !== undefined)
          this.#log("error", "remote-unsaved", `The owner is not saved: ${input.problem}`);
        this.#savedEpoch = input.epoch;
        this.#completeAttach();
        break;
      case "watchdog-device":
        this.#lease.setDevice(input.device, nowMs);
        break;
      case "plugin-outcome":
        this.#calls.ended(input.id, input.outcome);
        break;
      case "attribute":
        this.#setAttribute(input);
        break;
      case "attribute-changed":
        // Forget the agent's value. Sending it at the next attach would undo the write of a peer or an operator.
        if (this.#attributes.get(input.name)?.value !== input.value) this.#attributes.delete(input.name);
        break;
      case "recheck":
        this.#send(input);
        break;
      case "diagnosis":
        this.#calls.diagnose(input);
        break;
      case "shutdown":
        this.#shutdown = { keepsServices: input.keepsServices, waitsUntilMs: undefined };
        if (!input.keepsServices) this.#send({ type: "leaving" });
        break;
    }
  }

  #attach(id: LinkId, { epoch, owner, pingIntervalMs }: Attach, nowMs: number): void {
    const before = this.#ownership;
    const isTakeover = before === undefined || epoch > before.epoch;
    if (!isTakeover && (epoch < before.epoch || owner !== before.owner)) {
      this.#reject(id, before);
      return;
    }

    const ownership = { epoch, owner };
    const previous = this.#link?.id;
    if (previous !== undefined && previous !== id) {
      if (isTakeover) this.#reject(previous, ownership);
      else this.#effects.push({ type: "link-close", link: previous });
    }
    this.#dropLink();
    this.#link = { id, isAttached: false, pingIntervalMs, pingedMs: nowMs };

    if (isTakeover) {
      this.#ownership = ownership;
      this.#calls.ownerChanged();
      this.#lease.forgetEndedLease();
      this.#effects.push({ type: "save-ownership", ownership });
    }
    this.#completeAttach();
  }

  #reject(link: LinkId, ownership: Ownership): void {
    const message = { type: "superseded", ...ownership } as const;
    this.#effects.push({ type: "link-send", link, message }, { type: "link-close", link });
  }

  #completeAttach(): void {
    const link = this.#link;
    if (link === undefined || link.isAttached || this.#savedEpoch !== this.#ownership?.epoch) return;

    link.isAttached = true;
    this.#isExpected = true;
    this.#calls.attached();
    this.#effects.push({ type: "owner-link", link: link.id });
    this.#log("info", "remote-connected", `${this.#ownership?.owner} runs the operations of ${this.#config.name}.`);

    const { incarnation, boot, version, recorded } = this.#config;
    const { unsettled } = this.#calls;
    this.#send({ type: "attached", incarnation, ...given({ boot, version }), recorded: recorded(), unsettled });
    for (const attribute of this.#attributes.values()) this.#send({ type: "attribute", ...attribute });
    if (this.#shutdown?.keepsServices === false) this.#send({ type: "leaving" });
  }

  #obey(message: Exclude<OwnerMessage, Attach | LeaseOrder>, link: OwnerLink): void {
    switch (message.type) {
      case "call":
        // A restarting daemon begins no call. The owner repeats the call to the next incarnation.
        if (this.#shutdown?.keepsServices === true) this.#calls.repeatOutcome(message.call);
        else this.#calls.begin(message);
        break;
      case "abort":
        // A restarting daemon does not answer an echo. That stops the owner's clock for the calls that wait for the
        // next incarnation (remote-executor.ts).
        if (message.id === ECHO.id && this.#shutdown?.keepsServices === true) break;
        this.#calls.abort(message.id, message.why);
        break;
      case "noted":
        this.#calls.settle(message.resource, message.transitionKey);
        break;
      case "pong":
        link.pingIntervalMs = message.pingIntervalMs;
        this.#calls.pongReceived();
        break;
      case "keep-services":
        if (link.restart !== undefined) link.restart = "confirmed";
        else if (this.#shutdown !== undefined) this.#shutdown = { keepsServices: true, waitsUntilMs: undefined };
        break;
      case "detach":
        this.#isExpected = false;
        this.#attributes.clear();
        this.#effects.push({ type: "link-close", link: link.id });
        this.#dropLink();
        this.#log("info", "remote-left", "The cluster has stopped the connection.");
        break;
    }
  }

  #setAttribute({ name, value, dampeningMs }: RemoteAttribute): void {
    const attribute = { name, value, dampeningMs };
    this.#send({ type: "attribute", ...attribute });
    this.#attributes.delete(name);
    this.#attributes.set(name, attribute);
    if (this.#attributes.size <= MAX_ATTRIBUTES) return;

    // The removals of deleted resources must not crowd out new values.
    const oldestRemoval = [...this.#attributes.values()].find((known) => known.value === null);
    this.#attributes.delete(oldestRemoval?.name ?? name);
  }

  #ping(nowMs: number): void {
    const link = this.#link;
    if (link?.isAttached !== true || nowMs < link.pingedMs + link.pingIntervalMs) return;

    link.pingedMs = nowMs;
    this.#send({ type: "ping" });
    this.#calls.pingSent();
    // Repeat the request to leave with each ping: the coordinator forgets it if it records an attach afterwards.
    if (this.#shutdown?.keepsServices === false) this.#send({ type: "leaving" });
  }

  #considerExit(nowMs: number): void {
    const shutdown = this.#shutdown;
    if (shutdown === undefined) return;

    const link = this.#link?.isAttached === true ? this.#link : undefined;
    const isServed = link !== undefined && link.restart !== "announced";
    shutdown.waitsUntilMs = isServed ? undefined : (shutdown.waitsUntilMs ?? nowMs + OWNER_WAIT_MS);
    if (nowMs >= (shutdown.waitsUntilMs ?? Number.POSITIVE_INFINITY)) {
      this.#exit(1, `No member has connected within ${OWNER_WAIT_MS} ms, so services are left running.`);
      return;
    }

    // Wait until no call runs, and an exit would not make the watchdog reset the machine.
    if ((shutdown.keepsServices || !this.#isExpected) && this.#lease.isReliedOn) this.#lease.leave();
    if (!this.#calls.isIdle || this.#lease.isReliedOn) return;

    // A stop waits until no owner counts on this daemon. A restart waits for the owner's confirmation.
    if (link === undefined || !shutdown.keepsServices) {
      if (!this.#isExpected) this.#exit(0, "The daemon exits.");
    } else if (link.restart === "confirmed") this.#exit(0, "The daemon exits, and its services keep running.");
    else if (link.restart === undefined) {
      link.restart = "announced";
      this.#send({ type: "restarting" });
    }
  }

  #exit(code: number, text: string): void {
    this.#hasExited = true;
    if (!this.#lease.isReliedOn) this.#lease.disarm();
    this.#effects.push({ type: "exit", code, text });
  }

  #dropLink(): void {
    if (this.#link?.isAttached === true) this.#effects.push({ type: "owner-link", link: undefined });
    this.#link = undefined;
  }

  #send(message: DaemonMessage): void {
    if (this.#link?.isAttached === true) this.#effects.push({ type: "link-send", link: this.#link.id, message });
  }

  #log(severity: "info" | "warning" | "error", code: EventCode, text: string): void {
    this.#effects.push({ type: "log", severity, code, text });
  }
}
