// Tests the conformance kits' rules for faults in the middle of an exchange with a device or server, such as an error
// reply.
//
// A rule's verdict is "kept" (passed), "broken" or "unchecked". It stays unchecked if the plugin has not parsed the
// faulty reply.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Alert,
  type Connection,
  type Context,
  connectUdp,
  defineAlertSink,
  defineArbiter,
  defineFenceDevice,
  type Power,
  Type,
} from "systole/sdk";
import {
  type ConformanceReport,
  conformAlertSink,
  conformArbiter,
  conformFenceDevice,
  createFakeWorld,
  type DeviceReplies,
  findingsIn,
  type ScriptedOrigin,
  type ScriptedOutput,
} from "systole/sdk/testing";

const ORIGIN = "http://127.0.0.1:7001";
const PEER = { host: "127.0.0.1", address: "127.0.0.1", port: 7001 };
const permissions = {
  net: [`${ORIGIN}/*`, "127.0.0.1:7001/tcp", "127.0.0.1:7001/udp", "0.0.0.0:0/udp"],
  run: ["ctl"],
} as const;
const BASE = { name: "case", summary: "A case", parameters: Type.Object({}), permissions };

type Ctx = Context<unknown, typeof permissions>;
type Ask = (ctx: Ctx, request: string) => Promise<string>;

const brokenIn = (report: ConformanceReport) => findingsIn(report).map(({ rule }) => rule);
const verdictOf = (report: ConformanceReport, id: string) => report.verdicts.find(({ rule }) => rule === id);

async function exchangeLine({ read, write }: Pick<Connection, "read" | "write">, request: string, end = /\n$/) {
  await write(Buffer.from(request));
  let text = "";
  while (!end.test(text)) text += Buffer.from((await read()) ?? assert.fail("The device hung up."));
  return text;
}

async function exchangeDatagram(ctx: Ctx, request: string, accepted = /^/): Promise<string> {
  const decode = (bytes: Uint8Array) => [Buffer.from(bytes).toString()].find((text) => accepted.test(text));
  const reply = await (await connectUdp(ctx, PEER)).request({ encode: () => Buffer.from(request), decode, tries: 1 });
  return reply ?? assert.fail("The device is silent.");
}

const CHANNELS = {
  tcp: async ({ tcp }, request) => await exchangeLine(await tcp.connect(PEER), request),
  udp: exchangeDatagram,
  async dialogue({ spawn }, request) {
    const { stdin, stdout } = await spawn("ctl", []);
    await stdout.read();
    return await exchangeLine({ ...stdin, ...stdout }, request);
  },
} satisfies Record<string, Ask>;

interface Driver {
  readonly ask: Ask;
  readonly format?: (power: string) => string;
  readonly parse?: (reply: string) => Power;
  readonly ignoresRefusals?: true;
  readonly errorReplies?: DeviceReplies;
}

/**
 * Runs the kit on a fence driver built from these parts. Its fake device answers "OUTLET [POWER]" with the outlet's
 * power.
 */
async function conform({ ask, format = (power) => `state ${power}\n`, errorReplies = {}, ...driver }: Driver) {
  const exact = (reply: string) => (["on", "off"] as const).find((power) => reply === format(power)) ?? "unknown";
  const outletOf = (target: string) => (/^[12]$/.test(target) ? target : assert.fail("There is no such outlet."));
  const device = defineFenceDevice({
    ...BASE,
    power: async (target, ctx) => (driver.parse ?? exact)(await ask(ctx, outletOf(target))),
    async setPower(target, want, ctx) {
      const reply = await ask(ctx, `${outletOf(target)} ${want}`);
      assert.ok(driver.ignoresRefusals ?? exact(reply) === want, "The device refuses.");
    },
  });

  const world = () => {
    const powers = new Map<string, "on" | "off">();
    const power = (outlet: string) => powers.get(outlet) ?? "on";
    const answer = (request: string) => {
      const [outlet = "", want] = request.split(" ");
      if (want === "on" || want === "off") powers.set(outlet, want);
      return format(power(outlet));
    };
    const respond = (bytes: Uint8Array) => [Buffer.from(answer(Buffer.from(bytes).toString()))];
    const server = async ({ read, write }: Connection) => {
      for (let bytes = await read(); bytes !== undefined; bytes = await read())
        await write(Buffer.concat(respond(bytes)));
    };
    const onInput = (request: string): ScriptedOutput => ({ stdout: answer(request), onInput });
    const commands = { ctl: () => ({ stdout: ">", onInput }) };
    const network = { servers: { "127.0.0.1:7001": server }, peers: { "127.0.0.1:7001": respond } };
    return { world: createFakeWorld({ ...network, commands }), power, errorReplies };
  };
  return await conformFenceDevice(device, { targets: ["1", "2"], world });
}

const REPLY_RULES = ["never-guesses-off", "error-is-not-off", "tells-refusals"];

/** A buggy parser: it reads an error reply as "off". */
function errorIsOff(reply: string): Power {
  return /^(ERR DATA|state off)/.test(reply) ? "off" : reply.includes(" on") ? "on" : "unknown";
}

for (const [channel, ask] of Object.entries(CHANNELS)) {
  test(`${channel}: a correct driver passes the rules for replies`, async () => {
    const report = await conform({ ask });
    assert.deepEqual(brokenIn(report), []);
    for (const rule of [...REPLY_RULES, "paused-is-not-off"]) assert.equal(verdictOf(report, rule)?.is, "kept", rule);
  });

  test(`${channel}: an error line is neither off nor a success`, async () => {
    const report = await conform({ ask, parse: errorIsOff, ignoresRefusals: true });
    assert.deepEqual(brokenIn(report), ["tells-refusals", "error-is-not-off"]);
  });
}

test("a reply that the driver discards, or whose end it waits for, is no evidence", async () => {
  const waits: Ask = async ({ tcp }, request) => await exchangeLine(await tcp.connect(PEER), request, /state o\w+\n/);
  const discards: Ask = (ctx, request) => exchangeDatagram(ctx, request, /state o\w+\n/);
  for (const ask of [waits, discards]) {
    const report = await conform({ ask });
    for (const rule of REPLY_RULES) assert.equal(verdictOf(report, rule)?.is, "unchecked", rule);
  }
});

test("a binary protocol is checked with the author's error replies, and the report asks for them", async () => {
  const correct = { ask: CHANNELS.tcp, format: (power: string) => (power === "on" ? "\0\u0001\n" : "\0\0\n") };
  const wrong: Driver = { ...correct, parse: (reply) => (reply[1] === "\u0001" ? "on" : "off") };
  const errorReplies = { busy: () => Uint8Array.of(4, 6, 10) };

  const blind = await conform(wrong);
  const informed = await conform({ ...correct, errorReplies });
  for (const rule of REPLY_RULES) {
    assert.match(JSON.stringify(verdictOf(blind, rule)), /unchecked.*errorReplies/);
    assert.equal(verdictOf(informed, rule)?.is, "kept", rule);
  }
  assert.ok(brokenIn(await conform({ ...wrong, errorReplies })).includes("error-is-not-off"));
});

test("silence is not off", async () => {
  const ask: Ask = (ctx, request) =>
    exchangeDatagram(ctx, request).catch((error: unknown) =>
      /silent/.test(String(error)) ? "state off\n" : Promise.reject(error),
    );
  assert.deepEqual(brokenIn(await conform({ ask })), ["unreached-is-not-off", "tells-refusals"]);
});

test("a missing member is not off", async () => {
  const format = (power: string) => JSON.stringify({ relay: { on: power === "on" } });
  const parse = (reply: string) => (JSON.parse(reply).relay.on ? "on" : "off");
  assert.deepEqual(brokenIn(await conform({ ask: CHANNELS.udp, format, parse })), ["never-guesses-off"]);
});

test("a driver that always uses the first outlet is caught", async () => {
  const report = await conform({ ask: (ctx, request) => exchangeDatagram(ctx, request.replace("2", "1")) });
  for (const rule of ["off-is-true", "switches-no-other"]) assert.equal(verdictOf(report, rule)?.is, "broken", rule);
});

async function conformSink(deliver: (alert: Alert, ctx: Ctx) => Promise<void>) {
  const world = () => createFakeWorld({ origins: { [ORIGIN]: () => ({}) } });
  return await conformAlertSink(defineAlertSink({ ...BASE, deliver }), { world });
}

async function post({ fetch }: Ctx, body: string): Promise<void> {
  assert.equal((await fetch(`${ORIGIN}/`, { method: "POST", body })).status, 200);
}

test("a sink may ignore alerts, and is judged by those that it sends", async () => {
  const some = await conformSink(async (alert, ctx) => {
    if (alert.kind === "node" && alert.state === "lost") await post(ctx, alert.text);
  });
  const none = await conformSink(async () => undefined);

  for (const rule of ["takes-it-again", "undelivered-is-no-success", "nothing-after-the-signal"])
    assert.deepEqual([verdictOf(some, rule)?.is, verdictOf(none, rule)?.is], ["kept", "unchecked"], rule);
});

test("notify is held to the rules of deliver, with or without it", async () => {
  const world = () => createFakeWorld({ origins: { [ORIGIN]: () => ({}) } });
  const careful = ({ text }: { text: string }, ctx: Ctx) => post(ctx, text);
  const careless = (message: { text: string }, ctx: Ctx) => careful(message, ctx).catch(() => undefined);

  for (const [sink, verdict] of [
    [defineAlertSink({ ...BASE, notify: careful }), "kept"],
    [defineAlertSink({ ...BASE, notify: careless }), "broken"],
    [defineAlertSink({ ...BASE, deliver: careful, notify: careless }), "broken"],
  ] as const)
    assert.equal(verdictOf(await conformAlertSink(sink, { world }), "undelivered-is-no-success")?.is, verdict);
});

test("a sink must not lose an alert after its login, or skip its retry", async () => {
  const careless = await conformSink(async ({ text }, ctx) => {
    await post(ctx, "login");
    await post(ctx, text).catch(() => undefined);
  });
  const hasty = await conformSink(async ({ deliveryId, text }, ctx) => {
    if ((await ctx.state.get("last")) === deliveryId) return;
    await ctx.state.set("last", deliveryId);
    await post(ctx, text);
  });
  for (const report of [careless, hasty]) assert.deepEqual(brokenIn(report), ["undelivered-is-no-success"]);
});

/** A register server for an arbiter. A PUT to /TAG is conditional, and a PUT to /any is not. */
function register() {
  let tag = 0;
  let text = "";
  const respond: ScriptedOrigin = ({ method, url, body }) => {
    if (method === "GET") return tag === 0 ? { status: 404 } : { text, headers: { etag: `${tag}` } };
    if (!["/any", `/${tag}`].includes(url.pathname)) return { status: 412 };
    tag += 1;
    text = body;
    return {};
  };
  return createFakeWorld({ origins: { [ORIGIN]: respond } });
}

for (const [mistake, rules] of Object.entries({
  none: [],
  "an error is empty": ["unreached-is-no-answer"],
  "an error is a conflict": ["unreached-is-no-answer"],
  "not atomic": ["one-replaces-it"],
})) {
  test(`an arbiter, mistake: ${mistake}`, async () => {
    const read = async ({ fetch }: Ctx) => {
      const { status, text, headers } = await fetch(`${ORIGIN}/`);
      assert.ok([200, 404].includes(status) || mistake === "an error is empty", "The read has failed.");
      return status === 200 ? { text, tag: headers["etag"] ?? "" } : undefined;
    };
    const arbiter = defineArbiter({
      ...BASE,
      read,
      async replace({ text, expectedTag }, ctx) {
        const isAtomic = mistake !== "not atomic";
        if (!isAtomic && (await read(ctx))?.tag !== expectedTag) return "conflict";
        const { status } = await ctx.fetch(`${ORIGIN}/${isAtomic ? (expectedTag ?? 0) : "any"}`, {
          method: "PUT",
          body: text,
        });
        assert.ok([200, 412].includes(status) || mistake === "an error is a conflict", "The write has failed.");
        return status === 200 ? "replaced" : "conflict";
      },
    });
    assert.deepEqual(brokenIn(await conformArbiter(arbiter, { world: register })), rules);
  });
}
