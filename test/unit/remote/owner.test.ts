// Tests the requests of a remote node's daemon while its owner (the member that holds its connection) changes. The
// links are real, with both ends in this process.

import assert from "node:assert/strict";
import { Duplex } from "node:stream";
import { test } from "node:test";
import fc from "fast-check";
import { Link, type LinkHandlers } from "../../../runtime/node/remote/link.ts";
import { writeOnce } from "../../../runtime/node/remote/record-writes.ts";
import { linkWait } from "../../../runtime/os/clock.ts";
import { encodeCbor } from "../../../runtime/protocol/cbor.ts";
import { encodeFrame } from "../../../runtime/protocol/remote/frames.ts";
import { daemonCodec, type FromDaemon, type FromOwner, ownerCodec } from "../../../runtime/protocol/remote/messages.ts";
import { RemoteCluster } from "../../../runtime/remote/cluster.ts";
import { Owner, PING_MS } from "../../../runtime/remote/owner.ts";
import { eventually } from "../../eventually.ts";
import { runs } from "../../runs.ts";

const never = () => new Promise<never>(() => {});

/** A link to an owner that answers with `handlers`. `near` is the daemon's end of the stream, and `far` the owner's. */
function connect(handlers: LinkHandlers) {
  const end = (other: () => Duplex): Duplex =>
    new Duplex({
      read: () => undefined,
      write: (chunk, _, done) => void setImmediate(() => done(void other().push(chunk))),
    });
  const near: Duplex = end(() => far);
  const far: Duplex = end(() => near);
  const ignored = { onMessage: () => undefined, onClose: () => undefined };
  new Link<FromDaemon, FromOwner>(far, { ...ignored, codec: daemonCodec, handlers: () => handlers });
  const link = new Link<FromOwner, FromDaemon>(near, { ...ignored, codec: ownerCodec, handlers: () => ({}) });
  return { link, near, far };
}

function openCluster() {
  const owner = new Owner();
  return { owner, cluster: new RemoteCluster("r1", owner) };
}

test("a read goes to the next owner", async () => {
  const { owner, cluster } = openCluster();
  let isAsked = false;
  const hang = () => {
    isAsked = true;
    return never();
  };
  const first = connect({ secret: hang });
  const secret = cluster.readSecret("token", "web");
  owner.use(first.link);
  await eventually(() => isAsked, "the first owner has the request");

  first.near.destroy();
  owner.use(connect({ secret: () => ({ secret: "kiwi" }) }).link);
  assert.deepEqual(await secret, { secret: "kiwi" });
});

for (const isSameOwner of [true, false]) {
  test(`a write whose answer is lost ${isSameOwner ? "gets it later" : "is no mismatch for the next owner"}`, async () => {
    const { owner, cluster } = openCluster();
    let writes = 0;
    const replace = async () => ({ isReplaced: ++writes === 1 });
    const first = connect({
      "replace-record-once": (params) => (isSameOwner ? writeOnce("r1", params, replace) : replace()).then(never),
    });
    owner.use(first.link);
    const replaced = cluster.replaceRecord("web", undefined, "new").catch(() => "unknown");
    await eventually(() => writes === 1, "the record is written");

    first.near.destroy();
    owner.use(connect({ "replace-record-once": (params) => writeOnce("r1", params, replace) }).link);
    assert.equal(await replaced, isSameOwner ? true : "unknown");
  });
}

test("deadlines are postponed while a request waits for the link, but not for a slow owner", async (context) => {
  let clockMs = 0;
  context.mock.method(performance, "now", () => clockMs);
  context.mock.timers.enable({ apis: ["setTimeout"] });
  const postponedMsIn = (pings: number): number => {
    const deadlineMs = linkWait.postpone(0);
    for (let ping = 0; ping < pings; ping += 1) {
      clockMs += PING_MS;
      context.mock.timers.tick(PING_MS);
    }
    return Math.round(deadlineMs());
  };

  const { owner, cluster } = openCluster();
  const { link, near } = connect({ record: never });
  let isBroken = false;
  owner.use({ request: link.request.bind(link), send: () => isBroken || owner.confirmLink() });
  const record = cluster.record("web");
  assert.equal(postponedMsIn(10), 0);

  isBroken = true;
  assert.equal(postponedMsIn(10), 8 * PING_MS);

  near.destroy();
  owner.use(connect({ record: () => ({ value: "text" }) }).link);
  assert.equal(await record, "text");
  assert.equal(postponedMsIn(10), 0);
});

test("without an owner a call gets the last value of a secret, but not after a refusal", async () => {
  const { owner, cluster } = openCluster();
  owner.use(connect({ secret: () => ({ secret: "kiwi" }) }).link);
  await cluster.readSecret("token", "web");

  owner.use(connect({ secret: () => Promise.reject(new Error("No.")) }).link);
  assert.deepEqual(await cluster.readSecret("token", "web"), { problem: "No." });

  owner.use(undefined);
  let found: unknown;
  void cluster.readSecret("token", "web").then((lookup) => (found = lookup));
  assert.deepEqual(await eventually(() => found, "the wait has ended"), { secret: "kiwi" });
});

test("an invalid request is refused, and an invalid message ends the link", async () => {
  const { link, far } = connect({ record: () => ({ value: "text" }) });
  await assert.rejects(link.request("record", { resource: "" }, 60_000));
  await assert.rejects(link.request("nodes", {}, 60_000));
  assert.deepEqual(await link.request("record", { resource: "web" }, 60_000), { value: "text" });

  // The message of an owner, from a daemon.
  far.push(encodeFrame({ kind: "message", payload: encodeCbor({ type: "detach" }) }));
  await eventually(() => far.destroyed, "the link has ended");
});

test("a damaged message is rejected, or is a valid one", () => {
  const outcome = { outcome: "state", state: "running", outdated: { parameters: { port: "1" } } } as const;
  const valid = daemonCodec.encode({ type: "outcome", id: 7, outcome });
  const damage = fc.array(fc.tuple(fc.nat(valid.length - 1), fc.nat(255)), { minLength: 1, maxLength: 3 });

  const isHarmless = (changes: [number, number][]): void => {
    const bytes = Uint8Array.from(valid);
    for (const [at, byte] of changes) bytes[at] = byte;
    const decoded = daemonCodec.decode(bytes);
    if ("value" in decoded) assert.ok(decoded.value.type === "outcome" && Number.isSafeInteger(decoded.value.id));
  };
  fc.assert(fc.property(damage, isHarmless), { seed: 1, numRuns: runs(3_000) });
});
