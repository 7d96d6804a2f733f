// The helpers for HTTP APIs and their JSON, against a whole server in a fake world.

import assert from "node:assert/strict";
import { test } from "node:test";
import { basicAuthorization, type FetchResult, matchesSchema, parseJson, retryWhileBusy, Type } from "systole/sdk";
import { createFakeWorld, type ReceivedRequest } from "systole/sdk/testing";

const ORIGIN = "https://localhost";

/** The final response, and the virtual time of each request. The last of `responses` repeats. */
async function retried(responses: readonly Partial<FetchResult>[]) {
  const timesMs: number[] = [];
  const respond = () => responses[Math.min(timesMs.push(world.nowMs()), responses.length) - 1] ?? {};
  const world = createFakeWorld({ origins: { [ORIGIN]: respond }, timeoutMs: 30_000 });
  const ctx = world.context({});
  const { status } = await retryWhileBusy(ctx, () => ctx.fetch(ORIGIN));
  return { status, timesMs };
}

test("a throttled request is repeated with growing delays, and no other error is", async () => {
  const { status, timesMs } = await retried([{ status: 429 }, { status: 503 }, { status: 500 }, {}]);
  const [, second = 0, third = 0] = timesMs;
  assert.deepEqual([status, timesMs.length], [500, 3]);
  assert.ok(second >= 250 && third - second >= 500, `${timesMs}`);
});

test("Retry-After is obeyed, unless the call would end first", async () => {
  const after = (seconds: string) => retried([{ status: 429, headers: { "retry-after": seconds } }, {}]);
  assert.deepEqual(await after("7"), { status: 200, timesMs: [0, 7_000] });
  assert.deepEqual(await after("60"), { status: 429, timesMs: [0] });
});

test("a server that stays busy has the last word before the deadline", async () => {
  const { status, timesMs } = await retried([{ status: 503 }]);
  assert.equal(status, 503);
  assert.ok((timesMs.at(-1) ?? 0) > 20_000, `${timesMs}`);
});

test("basic authentication is encoded in UTF-8", () => {
  assert.equal(basicAuthorization("a", "€:ä"), `Basic ${Buffer.from("a:€:ä").toString("base64")}`);
});

test("JSON is checked against the types of a schema", () => {
  const schema = Type.Object({ state: Type.Enum(["on", "off"]), ids: Type.Optional(Type.Array(Type.Integer())) });
  const fits = (text: string) => matchesSchema(schema, parseJson(text));
  for (const text of ['{"state":"on"}', '{"state":"off","ids":[1],"more":null}']) assert.ok(fits(text), text);
  for (const text of ["", "<html>", "null", "[]", "{}", '{"state":"paused"}', '{"state":"on","ids":["1"]}'])
    assert.ok(!fits(text), text);
});

test("a scripted origin gets every request of its server that no scripted URL takes", async () => {
  const echo = ({ method, url, headers, body }: ReceivedRequest) => ({
    text: `${method} ${url.pathname}${url.search} ${headers["x-key"]} ${body}`,
  });
  const world = createFakeWorld({ origins: { [`${ORIGIN}:443`]: echo }, urls: { [`${ORIGIN}/own`]: () => ({}) } });
  const { fetch } = world.context({});

  const options = { method: "PUT", headers: { "X-Key": "k" }, body: "b" };
  assert.equal((await fetch(`${ORIGIN}/a?b=1`, options)).text, "PUT /a?b=1 k b");
  assert.equal((await fetch(`${ORIGIN}/own`)).text, "");
  await assert.rejects(fetch(`${ORIGIN}:8443/a`), { systemCode: "ECONNREFUSED" });
});
