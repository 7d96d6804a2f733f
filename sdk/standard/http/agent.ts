// `http.Agent`. The host keeps no connection between requests, so an agent only carries options, and can be shared between calls.

import { EventEmitter } from "node:events";

export interface Agent extends EventEmitter {
  options: object;
  protocol: string;
  defaultPort: number;
}

/** A constructor function, since libraries inherit from it with `Agent.call(this)` as well as with `extends`. */
export function agentConstructor(protocol: string, defaultPort: number, base: object = EventEmitter.prototype) {
  function Agent(this: Agent, options: object = {}): void {
    Reflect.apply(EventEmitter, this, []);
    const pool = { requests: {}, sockets: {}, freeSockets: {}, maxSockets: Number.POSITIVE_INFINITY };
    Object.assign(this, { options: { ...options }, protocol, defaultPort, keepAlive: false }, pool);
  }
  Object.setPrototypeOf(Agent.prototype, base);
  Object.assign(Agent.prototype, { destroy: () => undefined, getName: () => "" });
  return Agent;
}
