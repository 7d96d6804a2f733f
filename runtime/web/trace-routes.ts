// The live trace of a plugin's calls. It holds arguments and the contents of files, so it is for administrators only,
// and is not a query.

import { Hono } from "hono";
import * as Type from "typebox";
import { given } from "../kernel/objects.ts";
import { plainText } from "../model/one-line.ts";
import { SANDBOXED_KINDS } from "../model/plugin-kinds.ts";
import { withoutMarked } from "../model/secrets.ts";
import { closed } from "../model/values/schema.ts";
import { SystoleError } from "../os/errors.ts";
import type { ApiResult } from "../protocol/control/schema.ts";
import type { ApiEnv } from "./context.ts";
import type { Feed } from "./feed.ts";
import { checkedInput } from "./input.ts";

/** Few polls run at once, because each takes one of the node's connections. */
const MAX_POLLS = 4;
/** The node responds within 5 s, even without calls. */
const POLL_TIMEOUT_MS = 15_000;

const pollSchema = closed({
  kind: Type.Enum(SANDBOXED_KINDS),
  name: Type.String({ minLength: 1, maxLength: 256 }),
  /** From the previous response. */
  cursor: Type.Optional(Type.Object({ node: Type.String(), last: Type.Integer({ minimum: 0 }) })),
});

export type TracedCall = ApiResult<"plugin-calls">["calls"][number];

export interface TracePoll {
  /** Oldest first. */
  readonly calls: readonly TracedCall[];
  readonly cursor: { readonly node: string; readonly last: number };
}

export function traceRoutes(): Hono<ApiEnv> {
  let polls = 0;
  return new Hono<ApiEnv>().post("/plugin-calls", async (c) => {
    const request = checkedInput(pollSchema, await c.req.json());
    if (polls >= MAX_POLLS)
      throw new SystoleError("too-many-requests", `${MAX_POLLS} traces are running already. Stop one of them.`);
    polls += 1;
    try {
      return Response.json(await poll(c.get("feed"), request));
    } finally {
      polls -= 1;
    }
  });
}

async function poll(feed: Feed, { kind, name, cursor }: Type.Static<typeof pollSchema>): Promise<TracePoll> {
  const { connection } = await feed.connect();
  try {
    const { node } = connection.hello;
    // Each node numbers its own calls.
    const params = { kind, name, ...given({ after: cursor?.node === node ? cursor.last : undefined }) };
    const { calls, last } = await connection.call("plugin-calls", params, { timeoutMs: POLL_TIMEOUT_MS });
    return { calls: calls.map(redactedCall), cursor: { node, last } };
  } finally {
    connection.close();
  }
}

/**
 * The node has removed the resource's secrets. This removes what looks like a password, such as one in a URL that a
 * file holds.
 */
export function redactedCall(call: TracedCall): TracedCall {
  const clean = (text: string): string => plainText(withoutMarked(text));
  return {
    ...call,
    ...given({
      reason: call.reason && clean(call.reason),
      log: call.log?.map((line) => ({ ...line, text: clean(line.text) })),
    }),
    deeds: call.deeds.map(({ text, tookMs, result, failure }) => ({
      text: clean(text),
      tookMs,
      ...given({ result: result && clean(result), failure: failure && { ...failure, text: clean(failure.text) } }),
    })),
  };
}
