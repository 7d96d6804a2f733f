// The connections to remote nodes that this member owns. To the member's executor, this class is the resource agent
// `ocf:pacemaker:remote`: a start opens a session (session.ts), a monitor reads its state, and a stop closes it.
// docs/internals/remote-nodes.md has the terms.

import type { Element } from "../../kernel/cib/element.ts";
import { earliest, type Machine } from "../../kernel/machine.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { recordedAddress, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { KEY_FAILURE } from "../../model/records/remote-access.ts";
import { type AgentCall, type AgentOutcome, REQUESTED_RELOAD } from "../calls.ts";
import type { Activation, ExecutorInput } from "../executor/contract.ts";
import { AbsentNodes } from "./absent-nodes.ts";
import type { LinkId, LinkInput, RemoteEndpoint } from "./contract.ts";
import { Deadlines } from "./deadlines.ts";
import type { ConnectionsConfig, ConnectionsEffect, ConnectionsInput } from "./effects.ts";
import { endpointInUse, endpointOf } from "./endpoint.ts";
import { DEFAULT_DETECTION_MS, DETECTION_META, EPOCH_META, type RemoteOrder } from "./messages.ts";
import { RemoteSession } from "./session.ts";

/** A start gives up this long before its timeout, to report why. */
const START_RESERVE_MS = 100;

/** A start goes on this long without the right key, which may be on its way from another member or from a join. */
const KEY_GRACE_MS = 2000;

/** A change of `reconnect_interval` needs no new connection. */
const NOTES = { restart: ["addr", "port", "server"] };

const exit = (code: number, reason = ""): AgentOutcome => ({ outcome: "exit", code, reason, notes: NOTES });

interface Start {
  readonly callId: number;
  readonly untilMs: number;
  /** The time since which every dial has failed because of a missing or wrong key. */
  keylessSinceMs?: number | undefined;
}

export class Connections implements Machine<ConnectionsInput, ConnectionsEffect> {
  readonly #config: ConnectionsConfig;
  /** By the name of the remote node, which is also the id of its connection. */
  readonly #sessions = new Map<string, RemoteSession>();
  readonly #deadlines = new Deadlines();
  readonly #starts = new Map<string, Start>();
  readonly #links = new Map<LinkId, string>();
  readonly #attached = new Set<LinkId>();
  readonly #absent: AbsentNodes;
  #cib: Element;
  #activation: Activation = { type: "activation", allowed: undefined };
  #lastLinkId = 0;
  #epochOffsetMs = 0;
  #nowMs = 0;
  #effects: ConnectionsEffect[] = [];

  constructor(config: ConnectionsConfig, cib: Element) {
    this.#config = config;
    this.#cib = cib;
    this.#absent = new AbsentNodes({
      self: config.self,
      nextLinkId: () => this.nextLinkId(),
      emit: (effect) => this.#emit(effect),
      onReached: (remote, link) => this.#run(remote, (session) => session.reached(link)),
    });
  }

  get executors(): readonly RemoteSession["executor"][] {
    return [...this.#sessions.values()].map(({ executor }) => executor);
  }

  /** Whether this call of the member's executor is a start in progress. */
  owns(id: number): boolean {
    return [...this.#starts.values()].some(({ callId }) => callId === id);
  }

  deadlineMs(): number | undefined {
    let first = earliest(this.#absent.deadlineMs, this.#deadlines.firstMs);
    for (const { untilMs } of this.#starts.values()) first = earliest(first, untilMs);
    return first;
  }

  step(input: ConnectionsInput, nowMs: number): ConnectionsEffect[] {
    this.#effects = [];
    this.#nowMs = nowMs;

    switch (input.type) {
      case "tick":
        this.#wake(nowMs);
        break;
      case "link-opened":
      case "link-message":
      case "link-closed":
        this.#receive(input);
        break;
      case "remote-order":
        this.#order(input);
        break;
      case "plugin-call":
        this.#call(input.call);
        break;
      case "plugin-abort":
        for (const [remote, { callId }] of this.#starts) if (callId === input.id) this.#close(remote, input.why);
        break;
      case "agent-request":
        this.#request(input);
        break;
      case "activation":
        this.#activation = input;
        this.#forward(input);
        break;
      case "wall-clock":
        this.#epochOffsetMs = input.epochMs - nowMs;
        this.#forward(input);
        break;
      case "report-again":
        for (const remote of this.#sessions.keys()) this.#run(remote, (session) => session.report());
        break;
      case "cib":
        this.#cib = input.cib;
        this.#absent.setCib(input.cib, nowMs);
        break;
    }

    return this.#effects;
  }

  #wake(nowMs: number): void {
    for (const [remote, { untilMs }] of this.#starts) if (untilMs <= nowMs) this.#abandon(remote);
    for (const remote of this.#deadlines.takeDue(nowMs)) this.#run(remote);
    this.#absent.wake(nowMs);
  }

  /**
   * Runs a session, and updates its deadline. Always use this: any action may move the deadline, or end the session.
   */
  #run(remote: string, act?: (session: RemoteSession) => void): void {
    this.#sessions.get(remote)?.at(this.#nowMs, act);
    this.#deadlines.set(remote, this.#sessions.get(remote)?.deadlineMs);
  }

  #forget(remote: string): void {
    this.#sessions.delete(remote);
    this.#deadlines.set(remote, undefined);
  }

  #forward(input: Extract<ExecutorInput, { type: "activation" | "wall-clock" }>): void {
    for (const remote of this.#sessions.keys()) this.#run(remote, (session) => session.forward(input));
  }

  #receive(input: LinkInput): void {
    const remote = this.#links.get(input.link);
    if (input.type === "link-closed") this.#links.delete(input.link);
    if (input.type === "link-closed" && this.#attached.delete(input.link)) this.#recheckHost(remote ?? "");

    if (remote === undefined) this.#absent.receive(input);
    else this.#run(remote, (session) => session.receive(input));
    if (remote !== undefined) this.#judgeKey(remote, input);
  }

  /** Fails a start whose dials have lacked the right key for `KEY_GRACE_MS`. */
  #judgeKey(remote: string, input: LinkInput): void {
    const start = this.#starts.get(remote);
    if (start === undefined) return;

    const lacksKey = input.type === "link-closed" && input.lacksKey;
    start.keylessSinceMs = lacksKey ? (start.keylessSinceMs ?? this.#nowMs) : undefined;
    if (this.#nowMs - (start.keylessSinceMs ?? this.#nowMs) >= KEY_GRACE_MS) this.#abandon(remote);
  }

  /** Ends the session, and fails its start if that is in progress. */
  #abandon(remote: string): void {
    // A bundle's replica gets its key when its container starts. So report an ordinary failure, whose recovery restarts
    // the container.
    const isReplica = remoteNodes(this.#cib).get(remote)?.kind === "bundle";
    const lacksKey = this.#starts.get(remote)?.keylessSinceMs !== undefined && !isReplica;
    const reason = `its daemon is not reachable at ${this.#sessions.get(remote)?.linkProblem}`;

    if (lacksKey) this.#close(remote, `${reason}. Run "systole remote invite ${remote}"`, KEY_FAILURE);
    else this.#close(remote, reason);
  }

  /**
   * Requests a monitor of a guest's host after the guest's link has closed. A container that dies closes its link at
   * once, so its monitor finds the failure long before the detection time has passed.
   */
  #recheckHost(remote: string): void {
    const resource = remoteNodes(this.#cib).get(remote)?.host;
    if (resource !== undefined) this.#emit({ type: "recheck", resource, afterMs: 0, isEvent: true });
  }

  #order({ remote, epoch, order }: RemoteOrder): void {
    const session = this.#sessions.get(remote);
    if (session?.epoch !== epoch) return;

    if (order.type === "release") this.#abandon(remote);
    else if (order.type === "give-up") this.#run(remote, () => session.giveUp());
    else this.#run(remote, () => session.order(order));
  }

  #request({ remote, request }: Extract<ConnectionsInput, { type: "agent-request" }>): void {
    const session = this.#sessions.get(remote);
    if (session?.hasConnected === true && session.loss === undefined) {
      this.#run(remote, () => session.forward({ type: "agent-request", request }));
      return;
    }

    const reason = `${this.#config.name} has no connection to ${remote}. Check "systole status", then try again.`;
    const outcome = { outcome: "refused", code: "not-here", reason } as const;
    this.#emit({ type: "request-answer", requestId: request.id, outcome });
  }

  // --- the agent ---

  #call(call: AgentCall): void {
    const outcome = this.#perform(call);
    if (outcome !== undefined) this.#respond(call.id, outcome);
  }

  /** Undefined if the outcome follows later. */
  #perform(call: AgentCall): AgentOutcome | undefined {
    const remote = call.resource.id;
    const session = this.#sessions.get(remote);
    switch (call.verb) {
      case "start":
      case "migrateFrom":
        return this.#start(call);
      case "monitor":
        if (session?.hasConnected !== true) return exit(OCF.notRunning);
        this.#run(remote, () => session.monitored(call));
        return session.loss === undefined ? exit(OCF.ok) : exit(OCF.genericError, session.loss);
      case "migrateTo":
        if (session !== undefined) session.isHandingOver = true;
        return exit(OCF.ok);
      case "stop":
        // True: tell the daemon that no other owner follows.
        session?.close(true);
        this.#forget(remote);
        return exit(OCF.ok);
      case "reload":
        if (!(REQUESTED_RELOAD in call.meta)) return exit(OCF.ok);
        return { outcome: "error", code: "unimplemented", reason: "A connection has no reload." };
      case "notify":
        return exit(OCF.ok);
      case "release":
      case "veto":
        return { outcome: "done" };
      default:
        return { outcome: "error", code: "unimplemented", reason: `A connection has no such action: ${call.verb}.` };
    }
  }

  #start({ id, resource: { id: remote }, parameters, meta, timeoutMs }: AgentCall): AgentOutcome | undefined {
    const recorded = recordedAddress(this.#cib, remote);
    const endpoint = endpointOf(remote, parameters) ?? (recorded && { node: remote, ...recorded });
    if (endpoint === undefined)
      return { outcome: "error", code: "not-configured", reason: "Its port must be a number from 1 to 65535." };
    const epoch = Number(meta[EPOCH_META]);
    if (!Number.isSafeInteger(epoch)) return exit(OCF.genericError, "The coordinator has issued no epoch for it.");

    this.#close(remote, "the connection is started again");
    const session = this.#open(endpoint, epoch, Number(meta[DETECTION_META]) || DEFAULT_DETECTION_MS);
    this.#sessions.set(remote, session);
    this.#starts.set(remote, { callId: id, untilMs: this.#nowMs + Math.max(timeoutMs - START_RESERVE_MS, 1) });
    this.#run(remote, () => session.forward(this.#activation));
    return undefined;
  }

  #open(endpoint: RemoteEndpoint, epoch: number, detectionMs: number): RemoteSession {
    const { node: remote } = endpoint;
    const deps = {
      config: this.#config,
      emit: (effect: ConnectionsEffect) => this.#emit(effect),
      cib: () => this.#cib,
      endpoint: () => endpointInUse(endpoint, this.#cib),
      epochOffsetMs: () => this.#epochOffsetMs,
      register: () => {
        const link = this.nextLinkId();
        this.#links.set(link, remote);
        return link;
      },
      onConnected: (problem: string | undefined) =>
        problem === undefined ? this.#endStart(remote, exit(OCF.ok)) : this.#close(remote, problem),
    };
    return new RemoteSession({ remote, epoch }, detectionMs, deps, this.#nowMs);
  }

  /** Closes the session. If its start is in progress, the start fails with `reason` and `code`. */
  #close(remote: string, reason: string, code: number = OCF.genericError): void {
    this.#sessions.get(remote)?.close(false);
    this.#forget(remote);
    this.#endStart(remote, exit(code, reason));
  }

  #endStart(remote: string, outcome: AgentOutcome): void {
    const start = this.#starts.get(remote);
    this.#starts.delete(remote);
    if (start !== undefined) this.#respond(start.callId, outcome);
  }

  #respond(id: number, outcome: AgentOutcome): void {
    this.#emit({ type: "plugin-outcome", kind: "resource-agent", id, outcome });
  }

  #emit(effect: ConnectionsEffect): void {
    if (effect.type === "link-attached") this.#attached.add(effect.link);
    if (effect.type === "link-close") {
      this.#links.delete(effect.link);
      this.#attached.delete(effect.link);
    }
    this.#effects.push(effect);
  }

  /** Numbers all links of this member, including those for the watchdog leases of remote nodes. */
  nextLinkId(): LinkId {
    this.#lastLinkId += 1;
    return this.#lastLinkId;
  }
}
