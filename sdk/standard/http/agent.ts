// `http.Agent`. The host keeps no connection between requests, so an agent only carries options and limits, and can be
// shared between calls.

import { EventEmitter } from "node:events";
import type { AgentOptions } from "node:http";

export interface Agent extends EventEmitter {
  options: object;
  protocol: string;
  defaultPort: number;
  maxSockets: number;
  maxTotalSockets: number;
}

/** Node's default. */
const MAX_FREE_SOCKETS = 256;
const UNLIMITED = Number.POSITIVE_INFINITY;

/** A constructor function, since libraries inherit from it with `Agent.call(this)` as well as with `extends`. */
export function agentConstructor(protocol: string, defaultPort: number, base: object = EventEmitter.prototype) {
  function Agent(this: Agent, options: AgentOptions = {}): void {
    Reflect.apply(EventEmitter, this, []);
    const limits = {
      maxSockets: options?.maxSockets || UNLIMITED,
      maxTotalSockets: options?.maxTotalSockets || UNLIMITED,
      maxFreeSockets: options?.maxFreeSockets || MAX_FREE_SOCKETS,
    };
    const pool = { requests: {}, sockets: {}, freeSockets: {} };
    Object.assign(this, { options: { ...options }, protocol, defaultPort, keepAlive: false }, limits, pool);
  }
  Object.setPrototypeOf(Agent.prototype, base);
  Object.assign(Agent.prototype, { destroy: () => undefined, getName: () => "" });
  return Agent;
}

export type AgentLimits = Partial<Pick<Agent, "maxSockets" | "maxTotalSockets">>;

/** A request that waits for a connection, or holds one, under the limits of its agent. */
interface Turn {
  readonly origin: string;
  readonly begin: () => void;
  hasBegun: boolean;
}

const turnsOf = new WeakMap<AgentLimits, Set<Turn>>();

/** Begins every waiting request that the limits allow. */
function beginTurns({ maxSockets = UNLIMITED, maxTotalSockets = UNLIMITED }: AgentLimits, turns: Set<Turn>): void {
  const running = [...turns].filter(({ hasBegun }) => hasBegun);
  for (const turn of turns) {
    if (turn.hasBegun || running.length >= maxTotalSockets) continue;
    if (running.filter(({ origin }) => origin === turn.origin).length >= maxSockets) continue;
    turn.hasBegun = true;
    running.push(turn);
    turn.begin();
  }
}

/** Queues a request under the limits of its agent. `end` must be called, whether or not the turn has begun. */
export function takeTurn(agent: AgentLimits, origin: string): { readonly begun: Promise<void>; end(): void } {
  const turns = turnsOf.get(agent) ?? new Set<Turn>();
  turnsOf.set(agent, turns);

  let begin = (): void => undefined;
  const begun = new Promise<void>((resolve) => {
    begin = resolve;
  });
  const turn = { origin, begin, hasBegun: false };
  turns.add(turn);
  beginTurns(agent, turns);

  return {
    begun,
    end() {
      if (turns.delete(turn)) beginTurns(agent, turns);
    },
  };
}
