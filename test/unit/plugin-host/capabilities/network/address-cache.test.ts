// Which addresses of earlier calls a call may use. The resolver and the clock are fakes.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { createGrants } from "../../../../../runtime/plugin-host/capabilities/grants.ts";
import { withResolvedNames } from "../../../../../runtime/plugin-host/capabilities/network/address-cache.ts";

const [NAME, ADDRESS] = ["mail.example", "192.0.2.7"];
const LIFETIME_MS = 600_000;

/** A plugin that has resolved the name in one call. `reaches` makes another call. */
async function afterLookup(t: TestContext, address = ADDRESS) {
  const world = { nowMs: 0, isOwn: false, lookup: async () => [address] };
  t.mock.method(performance, "now", () => world.nowMs);
  const resolver = { lookup: () => world.lookup(), isOwnAddress: async () => world.isOwn };
  const call = (pattern = "{host}:25/tcp", plugin = t.name) =>
    withResolvedNames(
      createGrants(plugin, "r1", { net: [pattern] }, { host: NAME }, () => {}),
      t.signal,
      resolver,
    );
  await call().remember(NAME, [address]);

  const reaches = async (pattern?: string, plugin?: string): Promise<boolean> => {
    const request = { kind: "net", address, port: 25, protocol: "tcp" } as const;
    const grants = call(pattern, plugin);
    await grants.recall?.(request);
    return grants.allows(request);
  };
  return { world, reaches };
}

test("a cached address needs the same plugin, and a grant for its name, port and protocol", async (t) => {
  const { reaches } = await afterLookup(t);
  assert.equal(await reaches(), true);
  assert.equal(await reaches(undefined, "alerts/other"), false);
  for (const pattern of ["other.example:25/tcp", "{host}:26/tcp", "{host}:25/udp", "{host}", "http://{host}:25/*"])
    assert.equal(await reaches(pattern), false, pattern);
});

test("a cached address that has moved to this machine needs the operator's choice of the name", async (t) => {
  const { world, reaches } = await afterLookup(t);
  assert.equal(await reaches(`${NAME}:25/tcp`), true);

  world.isOwn = true;
  assert.deepEqual([await reaches(`${NAME}:25/tcp`), await reaches()], [false, true]);
});

test("a cached loopback address stays denied", async (t) => {
  const { reaches } = await afterLookup(t, "127.0.0.1");
  assert.equal(await reaches(), false);
});

test("an old answer is renewed, and using it does not extend it", async (t) => {
  const { world, reaches } = await afterLookup(t);
  world.nowMs += LIFETIME_MS;
  assert.equal(await reaches(), true);

  world.lookup = async () => ["192.0.2.8"];
  world.nowMs += LIFETIME_MS - 1;
  assert.equal(await reaches(), true);
  world.nowMs += 1;
  assert.equal(await reaches(), false);
});

test("a failed renewal is no denial, so that an alert is retried", async (t) => {
  const { world, reaches } = await afterLookup(t);
  world.nowMs += LIFETIME_MS;
  world.lookup = () => Promise.reject(new Error("no answer"));
  await assert.rejects(reaches(), { code: "generic" });
});
