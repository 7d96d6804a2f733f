// What a drill moves, where it may go, and what it checks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Deviation, measureGap } from "../../../runtime/client/drill/checks.ts";
import { derivedEndpoints, givenEndpoint } from "../../../runtime/client/drill/endpoints.ts";
import { placementObstacle, serviceOf } from "../../../runtime/client/drill/service.ts";
import { snapshotOf } from "../../../runtime/client/wait/snapshot.ts";
import { FaultyCluster } from "../cli/simulated-node.ts";

const ADDRESS = "192.0.2.10";
const primitive = (id: string, type = "dummy") =>
  `<primitive id="${id}" class="ocf" provider="systole" type="${type}"/>`;
const colocation = (id: string, other: string) =>
  `<rsc_colocation id="${id}-${other}" rsc="${id}" with-rsc="${other}" score="INFINITY"/>`;
const stateOf = (resources: string, constraints = "") => snapshotOf(new FaultyCluster(resources, constraints).cib);

test("any resource names its whole service, whose anchor gets the move", () => {
  const now = stateOf(
    `${primitive("app")}<group id="base">${primitive("disk")}${primitive("ip")}</group>${primitive("mail")}`,
    colocation("app", "base"),
  );

  for (const name of ["app", "ip"]) {
    const { id, primitives } = serviceOf(now, name);
    assert.deepEqual([id, primitives], ["base", ["app", "disk", "ip"]]);
  }
});

test("a clone does not join the services that run with it", () => {
  const now = stateOf(
    `<clone id="webs">${primitive("web")}</clone>${primitive("ip1")}${primitive("ip2")}`,
    colocation("ip1", "webs") + colocation("ip2", "webs"),
  );

  assert.deepEqual(serviceOf(now, "ip1").primitives, ["ip1", "web"]);
  assert.throws(() => serviceOf(now, "web"), { code: "refused" });
});

test("a node is skipped if a part of the service could not follow", () => {
  const isSkipped = (score: string) => {
    const location = `<rsc_location id="home" rsc="ip" node="n1" score="100"/><rsc_location id="l" rsc="app" node="n2" score="${score}"/>`;
    const now = stateOf(primitive("app") + primitive("ip"), colocation("app", "ip") + location);
    return placementObstacle(now, serviceOf(now, "ip"), "n2") !== undefined;
  };

  assert.deepEqual(["0", "-INFINITY"].map(isSkipped), [false, true]);
});

test("the ports of other servers prove nothing", () => {
  const now = stateOf(
    `<group id="all">${primitive("kv", "redis")}<primitive id="app" class="systemd" type="shop"/></group>`,
  );
  const listeners = [
    { port: 22, program: "sshd", cgroup: "0::/system.slice/ssh.service", isExact: false },
    { port: 80, program: "nginx", cgroup: "", isExact: false },
    { port: 7000, program: "redis-server", cgroup: "", isExact: false },
    { port: 8000, program: "java", cgroup: "0::/system.slice/shop.service", isExact: false },
    { port: 9000, program: "", cgroup: "", isExact: true },
  ];

  const endpoints = derivedEndpoints(now, serviceOf(now, "kv"), ADDRESS, listeners);
  assert.deepEqual(
    endpoints.map(([check]) => `${check?.protocol} ${check?.port}`),
    ["redis 7000", "tcp 8000", "tcp 9000"],
  );
});

test("a given check goes to the virtual IP, or is refused", () => {
  assert.deepEqual(givenEndpoint("https://example.org/a?b", [ADDRESS], []), [
    { protocol: "https", address: ADDRESS, port: 443, host: "example.org", path: "/a?b" },
  ]);
  assert.equal(givenEndpoint("http://[2001:db8::1]", [ADDRESS, "2001:DB8:0::1"], [])[0]?.address, "2001:DB8:0::1");

  for (const text of ["http://192.0.2.11/", "ftp://example.org", "tcp://example.org", "0", "70000", "http://a:b@c/"])
    assert.throws(() => givenEndpoint(text, [ADDRESS], []), { code: "usage" }, text);
});

test("a checker that falls silent after the move does not fail the standby", async () => {
  // The first check fails and ends the move. Every later check never answers.
  let check = (): Promise<Deviation> => new Promise(() => {});
  const silent = check;
  const duringMove = new Promise<void>((resolve) => {
    check = async () => {
      check = silent;
      setImmediate(resolve);
      return { outcome: "failed", cause: "refused" };
    };
  });

  const { outcome } = await measureGap(
    () => check(),
    () => duringMove,
    200,
  );
  assert.equal(outcome, "inconclusive");
});
