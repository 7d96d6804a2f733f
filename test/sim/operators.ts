// Simulated operators, who change the configuration during the faults. Each change has an id. If the response is
// "unknown" or missing, they retry with the same id, often on another node, as a careful client does.

import type { Element } from "../../runtime/kernel/cib/element.ts";
import { element } from "../../runtime/kernel/cib/element.ts";
import type { ChangeOutcome, ChangeRequest, CibEdit, CibVersion } from "../../runtime/kernel/messages.ts";
import { CONSTRAINTS } from "../../runtime/model/cib/sections.ts";
import type { CoordinatorRequest, RequestOutcome } from "../../runtime/services/messages.ts";
import type { Random } from "../../runtime/sim/random.ts";
import type { Computer } from "./computer.ts";
import {
  clusterManagedProperties,
  FENCE_DEVICE,
  fullConfiguration,
  primitiveNames,
  REGISTER_PATH,
  REGISTERS,
  registerElement,
} from "./configuration.ts";
import { moveEdit, property, roleEdit, standbyPath } from "./edits.ts";
import type { RegisterWrite } from "./observations.ts";
import { endOfOperations, Operations } from "./operations/operations.ts";
import { newestCib } from "./operations/script.ts";
import { remoteNames } from "./remote/dials.ts";
import { RemoteOperators } from "./remote/operators.ts";
import { primitivesOf } from "./resources/definitions.ts";
import { withVotes } from "./settings.ts";
import type { World } from "./world.ts";

/** A client retries after this time without a response. */
const CLIENT_TIMEOUT_MS = 12_000;
/** A request that is unanswered after this time never takes effect: the kernel's request timeout plus a margin. */
const LATE_REQUESTS_MS = 11_000;
/** Share of requests that are sent twice at once. */
const DUPLICATE_RATE = 0.03;
/** In the unfenced mode: changes with --accept-loss, for each write of a register. */
const ACCEPT_LOSS_RATE = 0.3;
/** Between two attempts. */
const RETRY_MS = 700;
/** A client gives up after this many attempts. Its change may or may not be applied. */
const MAX_ATTEMPTS = 12;
/** Repairs are in effect retried until the run ends. */
const MAX_ATTEMPTS_OF_REPAIR = 1_000;
/** Interval at which an operator checks a cluster that has never formed. */
const RECOVERY_INTERVAL_MS = 5_000;

/** Interval between the nodes of a rolling restart. */
const RESTART_APART_MS = 5_000;

interface PendingRequest {
  readonly request: ChangeRequest;
  readonly maxAttempts: number;
  attempts: number;
  answered: boolean;
  readonly done: ((outcome: ChangeOutcome) => void) | undefined;
}

/** Operator actions and their relative weights. */
const ACTION_WEIGHTS = {
  register: 60,
  standby: 6,
  online: 8,
  stop: 5,
  start: 7,
  move: 5,
  clear: 5,
  cleanup: 3,
  fence: 0.5,
} as const;
type OperatorAction = keyof typeof ACTION_WEIGHTS;

/** All clients of one cluster. */
export class Operators {
  readonly #world: World;
  readonly #random: Random;
  readonly #pendingRequests = new Map<string, PendingRequest>();
  readonly #requests = new Map<string, (outcome: RequestOutcome) => void>();
  readonly operations: Operations;
  readonly #remote: RemoteOperators | undefined;
  #next = 1;
  #active = false;
  #configured = false;
  /** The repair cancels earlier retries. */
  #repairing = false;
  asked = 0;
  done = 0;
  refused = 0;
  /** Temporary changes have been undone. */
  repaired = false;

  constructor(world: World, random: Random) {
    this.#world = world;
    this.#random = random;
    this.operations = new Operations(world, random.fork("operations"));
    this.#remote = world.dials.remotes && new RemoteOperators(world, world.dials.remotes, random.fork("remote"));
  }

  /** Applies the configuration of the new cluster, and goes on from there. */
  begin(): void {
    this.configure(() => {
      this.#active = true;
      this.#later();
      // The services commit the list of voters.
      if (!this.#world.hasServices) return;
      this.#changeVotesLater();
      this.operations.begin();
      this.#remote?.begin();
    });
  }

  /**
   * Another node has more votes than the others, or none: the files are changed on all computers, and then each node
   * starts again.
   */
  #changeVotesLater(): void {
    const { queue, dials } = this.#world;
    if (dials.votesIntervalMs === undefined) return;
    queue.after(this.#random.exponential(dials.votesIntervalMs), () => {
      if (!this.#active) return;
      const nodes = this.#world.members;
      const other = this.#random.pick(nodes);
      const votes = this.#random.pick([0, 1, 2]);
      this.#world.note("", `the files say that ${other.name} has ${votes} votes, and each other node 1`);
      for (const [place, node] of this.#random.shuffled(nodes).entries()) {
        node.settings.file &&= withVotes(node.settings.file, other.id, votes);
        queue.after(place * RESTART_APART_MS, () => {
          if (this.#active) node.life?.input({ type: "shutdown" });
        });
      }
      this.#changeVotesLater();
    });
  }

  /** Only applies the configuration. */
  configure(then: () => void): void {
    const { dials, names, nodes } = this.#world;
    let shown: Element | undefined;
    const look = (): Element | undefined => {
      shown = nodes.find(({ life }) => life?.cib !== undefined)?.life?.cib ?? shown;
      return shown;
    };
    const running = look();
    if (running === undefined || this.#remote?.awaitsDaemons === true) {
      this.#world.queue.after(RETRY_MS, () => this.configure(then));
      return;
    }
    const edits = (): CibEdit[] => {
      const kept = clusterManagedProperties(look() ?? running);
      const full = fullConfiguration(dials, names, this.#random.fork("configuration"), kept);
      return [{ edit: "replace-configuration", element: full }];
    };
    this.#insist("the first configuration", edits, () => {
      this.#configured = true;
      then();
    });
  }

  /**
   * Stops all actions and undoes temporary changes, so that everything may run. First waits until every request in
   * flight is answered or expired: a late "stop" would stay in effect forever.
   */
  repair(): void {
    this.#active = false;
    this.#repairing = true;
    this.operations.end();
    this.#remote?.end();
    this.giveUp();
    this.#world.queue.after(LATE_REQUESTS_MS, () => {
      this.#recover();
      if (this.#configured) this.#undo();
      else this.configure(() => this.#undo());
    });
  }

  /**
   * If a store was lost while the cluster first formed, only the operator can know that nothing was acknowledged yet:
   * `systole cib recover --accept-loss`. This is never used after a primary view, because acknowledged changes must not
   * be lost.
   */
  #recover(): void {
    if (this.#world.founded) return;
    const alive = this.#world.nodes.filter((node) => node.life !== undefined);
    if (alive.length === this.#world.members.length) this.#random.pick(alive).life?.input({ type: "start-override" });
    this.#world.queue.after(RECOVERY_INTERVAL_MS, () => this.#recover());
  }

  #undo(): void {
    const { dials, nodes } = this.#world;
    let isComplete = false;
    const edits = (): CibEdit[] => {
      const cib = newestCib(nodes);
      isComplete = cib !== undefined;
      return [
        ...this.#world.members.map(({ id }) => property(standbyPath(id), "standby", "off")),
        ...primitiveNames(dials).flatMap((service) => roleEdit(cib, service, "Started") ?? []),
        ...(this.#remote?.undoEdits() ?? []),
        ...(cib === undefined ? [] : endOfOperations(cib)),
      ];
    };
    const undone = (): void => {
      // The edits were made from what one node knew.
      if (!isComplete || endOfOperations(newestCib(nodes) ?? element("cib")).length > 0)
        this.#world.queue.after(RETRY_MS, () => this.#undo());
      else {
        if (dials.remotes === undefined) this.#cleanup();
        else this.#cleanupServices();
        this.repaired = true;
      }
    };
    this.#insist("undo standby, maintenance and stops", edits, undone);
  }

  /** Submits one change against that base version, and retries while its outcome is unknown. */
  change(why: string, edits: readonly CibEdit[], base: CibVersion, done: (outcome: ChangeOutcome) => void): void {
    this.#submitWithRetries({ why, edits, base }, undefined, done);
  }

  /** The same, whatever the version. */
  submit(why: string, edits: readonly CibEdit[], done?: (outcome: ChangeOutcome) => void): void {
    this.#submitWithRetries({ why, edits }, undefined, done);
  }

  /** Asks this node, once. */
  request(node: Computer, request: (id: string) => CoordinatorRequest, done?: (outcome: RequestOutcome) => void): void {
    const id = `request-${this.#next}`;
    this.#next += 1;
    if (done !== undefined) this.expectAnswer(id, done);
    node.life?.input({ type: "request", request: request(id) });
  }

  expectAnswer(requestId: string, done: (outcome: RequestOutcome) => void): void {
    this.#requests.set(requestId, done);
  }

  requestAnswered(requestId: string, outcome: RequestOutcome): void {
    this.#requests.get(requestId)?.(outcome);
    this.#requests.delete(requestId);
  }

  /** Stops retrying all earlier requests. */
  giveUp(): void {
    for (const pendingRequest of this.#pendingRequests.values()) pendingRequest.answered = true;
    this.#pendingRequests.clear();
  }

  answered(requestId: string, outcome: ChangeOutcome): void {
    this.#world.observe({ seen: "change-answered", requestId, outcome });
    const pendingRequest = this.#pendingRequests.get(requestId);
    if (pendingRequest === undefined || pendingRequest.answered) return;
    if (outcome.outcome === "unknown") {
      this.#world.queue.after(RETRY_MS, () => this.#ask(pendingRequest));
      return;
    }
    pendingRequest.answered = true;
    this.#pendingRequests.delete(requestId);
    if (outcome.outcome === "done") this.done += 1;
    else this.refused += 1;
    pendingRequest.done?.(outcome);
  }

  #later(): void {
    this.#world.queue.after(this.#random.exponential(this.#world.dials.changeIntervalMs), () => {
      if (!this.#active) return;
      const operatorAction = this.#random.weighted(ACTION_WEIGHTS);
      if (operatorAction !== undefined) this.#do(operatorAction);
      this.#later();
    });
  }

  /** Retries until done: a refusal (no quorum at the moment) is followed by a new request. */
  #insist(why: string, edits: () => readonly CibEdit[], then: () => void): void {
    const before = this.#repairing;
    const again = (outcome: ChangeOutcome) => {
      if (outcome.outcome === "done") then();
      else
        this.#world.queue.after(RETRY_MS, () => {
          if (before === this.#repairing) this.#insist(why, edits, then);
        });
    };
    this.#submitWithRetries({ why, edits: edits() }, undefined, again, MAX_ATTEMPTS_OF_REPAIR);
  }

  #submitWithRetries(
    what: Omit<ChangeRequest, "id" | "who">,
    register: RegisterWrite | undefined,
    done?: (outcome: ChangeOutcome) => void,
    maxAttempts = MAX_ATTEMPTS,
  ): void {
    const id = `change-${this.#next}`;
    this.#next += 1;
    const request: ChangeRequest = { id, who: "operator", ...what };
    const pendingRequest: PendingRequest = { request, attempts: 0, answered: false, done, maxAttempts };
    this.#pendingRequests.set(id, pendingRequest);
    this.asked += 1;
    this.#world.observe({ seen: "change-asked", request, register });
    this.#ask(pendingRequest);
  }

  #ask(pendingRequest: PendingRequest): void {
    if (pendingRequest.answered) return;
    if (pendingRequest.attempts >= pendingRequest.maxAttempts) {
      this.#pendingRequests.delete(pendingRequest.request.id);
      return;
    }
    pendingRequest.attempts += 1;
    const attempt = pendingRequest.attempts;
    const reachable = this.#world.nodes.filter((node) => node.life !== undefined);
    if (reachable.length > 0) {
      // Some clients cannot wait, and ask two nodes at once.
      const asked = Array.from({ length: this.#random.chance(DUPLICATE_RATE) ? 2 : 1 }, () =>
        this.#random.pick(reachable),
      );
      for (const node of asked)
        this.#world.observe({ seen: "change-sent", requestId: pendingRequest.request.id, node });
      for (const node of asked) node.life?.input({ type: "change", request: pendingRequest.request });
    }
    this.#world.queue.after(reachable.length > 0 ? CLIENT_TIMEOUT_MS : RETRY_MS, () => {
      if (pendingRequest.attempts === attempt) this.#ask(pendingRequest);
    });
  }

  #do(operatorAction: OperatorAction): void {
    const { members, dials } = this.#world;
    const node = this.#random.pick(members);
    const service = this.#random.pick(primitiveNames(dials));
    const cib = members.find(({ life }) => life?.cib !== undefined)?.life?.cib;
    const ask = (why: string, edit: CibEdit | undefined): void => {
      if (edit !== undefined) this.submit(why, [edit]);
    };
    if (dials.remotes?.hasDrills === true && operatorAction !== "register") return;
    // Beside a lost owner, a fence could leave no majority.
    if (dials.remotes?.isOwnersOnly === true && operatorAction === "fence") return;
    switch (operatorAction) {
      case "register":
        this.#writeRegister();
        if (dials.setup.fencing === "none" && this.#random.chance(ACCEPT_LOSS_RATE)) this.#writeAcceptingLoss(node);
        return;
      case "standby":
      case "online":
        ask(
          `${operatorAction} ${node.name}`,
          property(standbyPath(node.id), "standby", operatorAction === "standby" ? "on" : "off"),
        );
        return;
      case "stop":
      case "start":
        ask(`${operatorAction} ${service}`, roleEdit(cib, service, operatorAction === "stop" ? "Stopped" : "Started"));
        return;
      case "move":
        ask(`move ${service} to ${node.name}`, moveEdit(cib, service, node.name));
        return;
      case "clear":
        ask(`clear ${service}`, {
          edit: "delete",
          path: [...CONSTRAINTS, { name: "rsc_location", id: `cli-prefer-${service}` }],
        });
        return;
      case "cleanup":
        this.#cleanup();
        return;
      case "fence":
        if (dials.calm || dials.setup.fencing === "none") return;
        this.#world.observe({ seen: "fence-cause", node, why: "an operator asks for it" });
        this.#requestAnywhere((id) => ({ id, request: "fence", node: node.name, action: "reboot", who: "operator" }));
        return;
    }
  }

  #writeRegister(): void {
    const register = this.#random.integer(0, REGISTERS - 1);
    const value = this.#next;
    const edit: CibEdit = { edit: "put", parent: REGISTER_PATH, element: registerElement(register, value) };
    this.#submitWithRetries({ why: `register ${register} = ${value}`, edits: [edit] }, { register, value });
  }

  /** Asks once. It adds a pair whose id is that of the request. */
  #writeAcceptingLoss(node: Computer): void {
    const id = `tentative-${this.#next}`;
    this.#next += 1;
    const pair = element("nvpair", { id, name: `systole-${id}`, value: "1" });
    const edits: CibEdit[] = [{ edit: "put", parent: REGISTER_PATH, element: pair }];
    const request: ChangeRequest = { id, who: "operator", why: id, edits, acceptLoss: true };
    node.life?.input({ type: "change", request });
  }

  #cleanup(): void {
    if (this.#world.dials.lacksStartRecords) return;
    this.#requestAnywhere((id) => ({ id, request: "cleanup", who: "operator" }));
  }

  /** Leaves the connections alone: remote nodes must return by themselves. */
  #cleanupServices(): void {
    const { nodes, dials } = this.#world;
    const connections = remoteNames(dials.remotes);
    const services = [...primitivesOf(newestCib(nodes)).values()].flatMap(({ attributes }) => attributes["id"] ?? []);
    for (const resource of [FENCE_DEVICE, ...services.filter((id) => !connections.includes(id))])
      this.#requestAnywhere((id) => ({ id, request: "cleanup", resource, who: "operator" }));
  }

  /** Ignores the outcome. */
  #requestAnywhere(request: (id: string) => CoordinatorRequest): void {
    const alive = this.#world.nodes.filter((node) => node.life !== undefined);
    if (alive.length > 0) this.request(this.#random.pick(alive), request);
  }
}
