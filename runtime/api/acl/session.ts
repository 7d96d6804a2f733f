// The ACLs of one connection. Where none apply, requests and events pass without a delay.

import { SystoleError } from "../../os/errors.ts";
import type { ApiParams, ApiResult } from "../../protocol/control/schema.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import type { Caller, Peer } from "../access.ts";
import type { AclGate, Identity } from "./gate.ts";
import type { Call, HandledMethod } from "./limited.ts";

export class AclSession {
  readonly #gate: AclGate | undefined;
  readonly #groupIds: readonly number[];
  #actsAs: string | undefined;
  #subscriber: Caller | undefined;

  constructor(gate: AclGate | undefined, { groupIds }: Peer) {
    this.#gate = gate;
    this.#groupIds = groupIds;
  }

  /** @throws SystoleError `not-allowed` */
  actAs({ user }: ApiParams<"act-as">): ApiResult<"act-as"> {
    this.#actsAs ??= user;
    if (this.#actsAs === user) return { accepted: true };
    throw new SystoleError("not-allowed", `This connection acts as ${this.#actsAs}. Open another one for ${user}.`);
  }

  call<Method extends HandledMethod>(caller: Caller, method: Method, params: ApiParams<Method>, call: Call) {
    const identity = this.#identityOf(caller);
    return this.#gate?.appliesTo(identity) ? this.#gate.call(identity, method, params, call) : call(method, params);
  }

  /** Makes the caller this connection's subscriber, and returns the recent events that it may see. */
  async visible(caller: Caller, events: readonly ClusterEvent[]): Promise<ClusterEvent[]> {
    this.#subscriber = caller;
    const shown: ClusterEvent[] = [];
    for (const event of events) await this.ifVisible(event, () => shown.push(event));
    return shown;
  }

  get limitsSubscriber(): boolean {
    return this.#subscriber !== undefined && this.#gate?.appliesTo(this.#identityOf(this.#subscriber)) === true;
  }

  /** Calls `show` if the subscriber may see the event. Each event is checked again, so that a revocation takes effect. */
  async ifVisible(event: ClusterEvent, show: () => unknown): Promise<void> {
    if (this.#subscriber === undefined) return;
    const identity = this.#identityOf(this.#subscriber);
    if (!this.#gate?.appliesTo(identity) || (await this.#gate.shows(identity, event))) await show();
  }

  #identityOf(caller: Caller): Identity {
    return { caller, groupIds: this.#groupIds, actsAs: this.#actsAs };
  }
}
