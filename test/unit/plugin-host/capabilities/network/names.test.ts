// Tests which addresses the grant of a host name reaches. The resolver is a fake: NAME resolves to the addresses that a
// test lists, OWN belongs to this machine, and OTHER to another.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createGrants } from "../../../../../runtime/plugin-host/capabilities/grants.ts";
import { grantsForUrl, resolveGranted } from "../../../../../runtime/plugin-host/capabilities/network/names.ts";

const [OWN, OTHER, NAME] = ["192.0.2.1", "192.0.2.7", "device.example"];
const DENIED = { code: "permission-denied" };
const ENDPOINT = `${NAME}:80/tcp`;

/** The usable ones of the addresses that the host resolves to. `target` is a host name or a URL. */
async function usable(net: readonly string[], target: string, addresses: readonly string[]): Promise<string[]> {
  const grants = createGrants("agents/x", "r1", { net }, { host: NAME, url: `http://${NAME}/a`, path: "a" }, () => {});
  const resolver = {
    lookup: async () => addresses,
    isOwnAddress: async (address: string) => [OWN, "2001:db8::1"].includes(address),
  };
  const url = target.includes("://") ? new URL(target) : undefined;

  const found = await resolveGranted(
    url?.hostname ?? target,
    80,
    url ? grantsForUrl(grants, url) : grants,
    "tcp",
    resolver,
  );
  return found.map(({ address }) => address);
}

test("a name reaches this machine and its links only if the address is granted", async () => {
  const local = [
    OWN,
    `::ffff:${OWN}`,
    "2001:DB8:0::1",
    "127.0.0.9",
    "0.0.0.0",
    "::1",
    "169.254.1.1",
    "fe80::1",
    "224.0.0.1",
  ];
  for (const address of [...local, "::ffff:127.0.0.1", "64:ff9b::169.254.1.1"]) {
    await assert.rejects(usable([ENDPOINT], NAME, [address]), DENIED, address);
    assert.deepEqual(await usable([ENDPOINT, `[${address}]:80/tcp`], NAME, [address]), [address]);
  }
});

test("other machines are reached, also through NAT64 and mapped addresses", async () => {
  const others = [OTHER, "2001:db8::7", `64:ff9b::${OTHER}`, `::ffff:${OTHER}`];
  assert.deepEqual(await usable([ENDPOINT], NAME, others), others);
});

test("each address of a name is judged alone", async () => {
  const net = [ENDPOINT, "127.0.0.1:80/tcp"];
  assert.deepEqual(await usable(net, NAME, ["::1", "127.0.0.1"]), ["127.0.0.1"]);
  assert.deepEqual(await usable(net, NAME, ["127.0.0.1", OWN, OTHER]), ["127.0.0.1", OTHER]);
});

test("a URL grants an address for that request only", async () => {
  const net = [`http://${NAME}/*`, "http://127.0.0.1/a", "http://[::1]/a"];
  assert.deepEqual(await usable(net, `http://${NAME}/a`, ["127.0.0.1", "::1"]), ["127.0.0.1", "::1"]);
  await assert.rejects(usable(net, `http://${NAME}/b`, ["127.0.0.1"]), DENIED);
  await assert.rejects(usable([...net, ENDPOINT], NAME, ["127.0.0.1"]), DENIED);
});

test("a name from a parameter may be an interface's address, but not loopback", async () => {
  for (const pattern of ["{url}", "http://{host}/*", "{host}:80/tcp"]) {
    assert.deepEqual(await usable([pattern], NAME, [OWN]), [OWN]);
    await assert.rejects(usable([pattern], NAME, ["127.0.0.1"]), DENIED);
  }
  for (const pattern of [`http://${NAME}/{path}`, "http://*{host}/"])
    await assert.rejects(usable([pattern], NAME, [OWN]), DENIED);
});

test("localhost is loopback, and nothing else", async () => {
  const net = ["*localhost:80/tcp"];
  assert.deepEqual(await usable(net, "LocalHost.", ["169.254.1.1", "::1", OTHER]), ["::1"]);
  await assert.rejects(usable(net, "a.localhost", ["127.0.0.1"]), DENIED);
});

test("a text that only ends like a granted name is not looked up", async () => {
  await assert.rejects(usable(["*.example:80/tcp"], "other.test\0.example", [OTHER]), { systemCode: "ENOTFOUND" });
});
