// The simulated process of a remote node's daemon: the real state machine, with a host that performs its effects.

import { Driver } from "../kernel/driver.ts";
import type { Incarnation } from "../kernel/membership/view.ts";
import type { AgentCall, ResourceIdentity } from "../services/calls.ts";
import type {
  DaemonEffect,
  DaemonInput,
  DaemonMessage,
  LinkId,
  OwnerMessage,
  Ownership,
} from "../services/remote/contract.ts";
import { RemoteDaemon } from "../services/remote/daemon.ts";
import type { Clock } from "./clock.ts";
import { type AgentHost, baseName, type SimEnvironment } from "./environment.ts";
import type { LinkEnd, LinkHandler } from "./links.ts";
import type { NodeFacts, ProcessFacts } from "./observations.ts";
import { describeBug, ProcessExited } from "./process-end.ts";
import type { Random } from "./random.ts";
import { Thread } from "./thread.ts";
import { timersOf } from "./timers.ts";
import type { Watchdog } from "./watchdog.ts";

export type DaemonEnvironment = Pick<SimEnvironment, "queue" | "links" | "observe" | "note" | "violation">;

/** The machine under a daemon. */
export interface DaemonMachine extends NodeFacts {
  readonly random: Random;
  readonly clock: Clock;
  readonly agents: AgentHost;
  readonly watchdog: Watchdog;
  readonly boot: string;
  /** The daemon's owner, as last saved to disk. */
  readonly ownership: Ownership | undefined;
  recorded(): readonly ResourceIdentity[];
  saveOwnership(ownership: Ownership, done: (problem: string | undefined) => void): void;
  processEnds(why: string): void;
}

interface AcceptedLink {
  readonly end: LinkEnd<DaemonMessage>;
  /** The ownership that the member has claimed in the link's first message. */
  claim?: Ownership;
}

export class DaemonProcess implements ProcessFacts {
  readonly incarnation: Incarnation;
  readonly view = undefined;
  readonly standing = undefined;
  readonly cib = undefined;
  isAskedToStop = false;
  /** Crashes the process after this many more effects. */
  effectsUntilCrash: number | undefined;
  readonly #environment: DaemonEnvironment;
  readonly #machine: DaemonMachine;
  readonly #thread: Thread;
  readonly #driver: Driver<DaemonInput, DaemonEffect>;
  readonly #links = new Map<LinkId, AcceptedLink>();
  /**
   * The owner that has sent each call. The key is the call's `parameters` object, which the daemon passes on as it is.
   */
  readonly #senders = new WeakMap<AgentCall["parameters"], Ownership | undefined>();
  #lastLink = 0;
  #runningSinceMs: number;

  constructor(environment: DaemonEnvironment, machine: DaemonMachine, incarnation: Incarnation) {
    const { queue } = environment;
    const { name, boot, ownership } = machine;
    this.#environment = environment;
    this.#machine = machine;
    this.incarnation = incarnation;
    this.#runningSinceMs = queue.nowMs;
    this.#thread = new Thread(queue, 0);

    const config = { name, incarnation, boot, ownership, recorded: () => machine.recorded() };
    this.#driver = new Driver({
      machine: new RemoteDaemon(config),
      perform: (effect) => {
        this.#countEffect();
        this.#perform(effect);
      },
      onBug: (error) => this.#failed(error),
      timers: timersOf(queue, machine.clock, machine.random.fork(`timers-${incarnation}`), this.#thread),
    });
  }

  get runningSinceMs(): number | undefined {
    return this.#thread.stopped ? undefined : this.#runningSinceMs;
  }

  start(): void {
    this.#driver.wake();
  }

  input(input: DaemonInput): void {
    this.isAskedToStop ||= input.type === "shutdown";
    this.#thread.run(() => this.#driver.input(input));
  }

  /** Simulates SIGSTOP. Returns a function that resumes. */
  stop(_threads: "all"): () => void {
    this.#thread.stop();
    return () => {
      this.#runningSinceMs = this.#environment.queue.nowMs;
      this.#thread.resume();
    };
  }

  end(): void {
    this.#driver.stop();
    this.#thread.end();
    for (const { end } of this.#links.values()) end.close();
    this.#links.clear();
  }

  accept(end: LinkEnd<DaemonMessage>): LinkHandler<OwnerMessage> {
    this.#lastLink += 1;
    const link = this.#lastLink;
    this.#links.set(link, { end });

    return {
      message: (message) => this.#thread.run(() => this.#receive(link, message)),
      closed: () =>
        this.#thread.run(() => {
          if (this.#links.delete(link)) this.#driver.input({ type: "link-closed", link });
        }),
    };
  }

  #receive(link: LinkId, message: OwnerMessage): void {
    const accepted = this.#links.get(link);
    if (accepted === undefined) return;

    if (message.type === "attach") accepted.claim = { epoch: message.epoch, owner: message.owner };
    if (message.type !== "call") {
      this.#driver.input({ type: "link-message", link, message });
      return;
    }

    const call = { ...message.call, parameters: { ...message.call.parameters } };
    this.#senders.set(call.parameters, accepted.claim);
    this.#driver.input({ type: "link-message", link, message: { ...message, call } });
  }

  #perform(effect: DaemonEffect): void {
    const machine = this.#machine;
    switch (effect.type) {
      case "link-send":
        this.#send(effect.link, effect.message);
        return;
      case "link-close":
        this.#links.get(effect.link)?.end.close();
        this.#links.delete(effect.link);
        return;
      case "owner-link":
        return;
      case "save-ownership": {
        const { epoch } = effect.ownership;
        machine.saveOwnership(effect.ownership, (problem) =>
          this.input({ type: "ownership-saved", epoch, ...(problem !== undefined && { problem }) }),
        );
        return;
      }
      case "plugin-call":
        this.#callAgent(effect.call);
        return;
      case "plugin-abort":
        machine.agents.abort(effect.id);
        return;
      case "arm-watchdog":
        machine.watchdog.disarm();
        machine.watchdog.arm(effect.timeoutMs);
        this.input({ type: "watchdog-device", device: { timeoutMs: effect.timeoutMs } });
        return;
      case "feed-watchdog":
        machine.watchdog.feed();
        return;
      case "disarm-watchdog":
        machine.watchdog.disarm();
        return;
      case "log":
        this.#environment.note(machine.name, `daemon ${effect.code}: ${effect.text}`);
        return;
      case "exit":
        machine.processEnds(`exit ${effect.code}: ${effect.text}`);
        return;
    }
  }

  #send(link: LinkId, message: DaemonMessage): void {
    const { end, claim } = this.#links.get(link) ?? {};
    if (message.type === "attached" && claim !== undefined) {
      const isSaved = this.#machine.ownership?.epoch === claim.epoch;
      this.#environment.observe({ seen: "remote-attached", node: this.#machine, ownership: claim, isSaved });
    }
    end?.send(message);
  }

  #callAgent(call: AgentCall): void {
    const by = { node: this.#machine, incarnation: this.incarnation };
    this.#environment.observe({ seen: "remote-call", ...by, call, sender: this.#senders.get(call.parameters) });

    this.#machine.agents.perform(call, (outcome) => {
      this.#environment.observe({ seen: "agent-answer", ...by, resource: baseName(call.resource.id), call, outcome });
      this.input({ type: "plugin-outcome", kind: "resource-agent", id: call.id, outcome });
    });
  }

  #countEffect(): void {
    if (this.#thread.ended) throw new ProcessExited();
    if (this.effectsUntilCrash === undefined) return;

    this.effectsUntilCrash -= 1;
    if (this.effectsUntilCrash >= 0) return;
    this.#machine.processEnds("killed between two effects");
    throw new ProcessExited();
  }

  #failed(error: unknown): void {
    if (error instanceof ProcessExited) return;
    this.#environment.violation("assertion", `${this.#machine.name}: ${describeBug(error)}`);
    this.#machine.processEnds("a bug");
  }
}
