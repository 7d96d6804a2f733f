// The context of every operation, a connection with the caller's identity, and the requests that most operations share.

import { randomUUID } from "node:crypto";
import type { Element } from "../kernel/cib/element.ts";
import type { CibVersion } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { refused } from "../os/errors.ts";
import type { ApiParams, StatusReport } from "../protocol/control/schema.ts";
import type { Connection } from "./connection.ts";
import { QUERY_TIMEOUT_MS } from "./timeouts.ts";

export interface Session extends Connection {
  /** The caller, as the history and the events record it: `alice@n1`. */
  readonly who: string;
}

export function createSession(connection: Connection, who: string): Session {
  return {
    who,
    hello: connection.hello,
    host: connection.host,
    closed: connection.closed,
    call: (method, params, options) => connection.call(method, params, options),
    subscribe: (recent, onPush, signal) => connection.subscribe(recent, onPush, signal),
    close: () => connection.close(),
  };
}

export interface VersionedCib {
  readonly version: CibVersion;
  readonly cib: Element;
}

export async function queryCib(connection: Connection): Promise<VersionedCib> {
  const { version, element } = await connection.call("cib-query", {}, { timeoutMs: QUERY_TIMEOUT_MS });
  return { version, cib: element };
}

/** The node's raw report, with the whole CIB. `readStatus` is much smaller. */
export function queryReport(connection: Connection): Promise<StatusReport> {
  return connection.call("status", {}, { timeoutMs: QUERY_TIMEOUT_MS });
}

type WithoutSender<T> = T extends unknown ? Omit<T, "id" | "who"> : never;
export type ServiceRequest = WithoutSender<ApiParams<"request">["request"]>;

/** Sends a request to the cluster's services, and returns the text of the response. */
export async function sendRequest(session: Session, body: ServiceRequest, signal?: AbortSignal): Promise<string> {
  return (await requestOutcome(session, body, signal)).text;
}

/** Like `sendRequest`, with all members of the answer. */
export async function requestOutcome(session: Session, body: ServiceRequest, signal?: AbortSignal) {
  const request = { ...body, id: randomUUID(), who: session.who };
  const outcome = await session.call("request", { request }, given({ signal }));
  if (outcome.outcome !== "refused") return outcome;
  const mayBeDone = outcome.code === "coordinator-changed" || outcome.code === "timeout";
  throw refused({ relayed: outcome.code }, mayBeDone ? outcome.reason : `Not done: ${outcome.reason}`);
}
