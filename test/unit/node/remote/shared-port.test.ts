// Tests how a remote node's daemon shares its port with the replicas of bundles, under Linux's rules for binding. "*"
// is the wildcard address.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { SharedPort } from "../../../../runtime/node/remote/shared-port.ts";

const [LOOPBACK, NODE, REPLICA] = ["127.0.0.1", "192.0.2.21", "192.0.2.30"];

function machine(t: TestContext, taken: readonly string[] = []) {
  t.mock.timers.enable({ apis: ["setInterval"] });
  const bound = new Set<string>();
  const listen = async (address = "*") => {
    if ([...taken, ...bound].some((other) => other === address || other === "*" || address === "*"))
      throw Object.assign(new Error("in use"), { code: "EADDRINUSE" });
    bound.add(address);
    return () => void bound.delete(address);
  };

  const addresses = [LOOPBACK, NODE, REPLICA];
  return { port: new SharedPort(3121, listen, () => addresses), bound, addresses };
}

test("a daemon gives up only the address of a replica, and serves later ones", async (t) => {
  const { port, bound, addresses } = machine(t);
  await port.open(undefined);
  await port.vacate(REPLICA, 80);
  assert.deepEqual([...bound], ["*"]);

  await port.vacate(REPLICA, 3121);
  addresses.push("192.0.2.22");
  t.mock.timers.tick(1_000);
  await setImmediate();
  assert.deepEqual([...bound], [LOOPBACK, NODE, "192.0.2.22"]);

  await port.close();
  assert.deepEqual([...bound], []);
});

test("a daemon starts beside a replica", async (t) => {
  const { port, bound } = machine(t, [REPLICA]);
  await port.open(undefined);
  assert.deepEqual([...bound], [LOOPBACK, NODE]);
});

test("a daemon does not start beside another", async (t) => {
  await assert.rejects(machine(t, ["*"]).port.open(undefined), { code: "EADDRINUSE" });
});

test("a configured address stays the only one", async (t) => {
  const { port, bound } = machine(t);
  await port.open(NODE);
  await port.vacate(REPLICA, 3121);
  assert.deepEqual([...bound], [NODE]);
});
