// Tests what a guest's machine needs, changes of the number of replicas, and the states that replicas are shown in.
//
// The CIBs are written by hand (../../model/status/remote-cibs.ts). `member(id, running, isLost)` and `remote(name,
// running, state)` give the status of a node, with the resources that run there. The guest g1 runs in the machine vm,
// and box-0 is the first replica of the bundle box.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { whyLines } from "../../../../runtime/client/explain.ts";
import { type Element, withAttributes, withChildren } from "../../../../runtime/kernel/cib/element.ts";
import { remoteKeyName } from "../../../../runtime/model/records/cluster-secrets.ts";
import { CLUSTER_SECRET } from "../../../../runtime/model/records/safety-state.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import { startDigests } from "../../../../runtime/services/scheduler/define/changes.ts";
import { define } from "../../../../runtime/services/scheduler/define/define.ts";
import { schedule } from "../../../../runtime/services/scheduler/schedule.ts";
import { statusWithProblems } from "../../advice/examined.ts";
import {
  ATTACHED,
  BUNDLE,
  GUEST,
  member,
  pairs,
  power,
  remote,
  remoteCib,
  resource,
} from "../../model/status/remote-cibs.ts";

const OPTIONS = { nowEpochSeconds: 1, md5Hex };
/** The state of a guest that is connected, and is expected to stay so. */
const EXPECTED = `${ATTACHED} systole-epoch="7" expected="member"`;
const POWER = power("n1 n2 n3");

/** Gives the histories the agents and digests that the configuration of `former` implies. */
function startedUnder(former: Element, cib: Element): Element {
  const definitions = define(former, OPTIONS);
  const visit = (one: Element): Element => {
    const primitive = definitions.primitives.find(({ id }) => id === one.attributes["id"]);
    if (one.name !== "lrm_resource" || primitive === undefined) return withChildren(one, one.children.map(visit));

    const digest = startDigests(definitions, primitive, { name: "", attributes: new Map() }).at(-1);
    const entries = one.children.map((entry) => withAttributes(entry, { "op-digest": digest }));
    return withChildren(withAttributes(one, { ...primitive.agent, container: primitive.hostedBy }), entries);
  };
  return visit(cib);
}

/**
 * The plan for `cib`, whose resources were started under the configuration of `former`. A step is "operation resource
 * node", and `before` gives all steps that a step waits for.
 */
function planOf(cib: Element, former = cib) {
  const { graph, problems } = schedule(startedUnder(former, cib), OPTIONS);
  const nameOf = ({ operation, primitive, node }: (typeof graph.synapses)[number]["action"]) =>
    `${operation} ${primitive?.id} ${node}`;
  const steps = graph.synapses.map(({ action }) => nameOf(action));

  const awaited = (ids: readonly number[]): string[] =>
    graph.synapses
      .filter(({ action }) => ids.includes(action.id))
      .flatMap(({ action, inputs }) => [nameOf(action), ...awaited(inputs)]);
  return {
    steps,
    problems: problems.map(({ code }) => code),
    stops: steps.filter((step) => step.startsWith("stop ") && !step.includes("undefined")).sort(),
    before: (step: string) => awaited(graph.synapses[steps.indexOf(step)]?.inputs ?? []),
  };
}

describe("what a guest's machine needs", () => {
  const GROUP = `<group id="g">${resource("ip")}${GUEST}${resource("after")}</group>`;
  const ORDERS = '<rsc_order id="a" first="disk" then="fs"/><rsc_order id="b" first="fs" then="g"/>';
  const cibWith = (constraints: string, { state = member, running = ["power"] } = {}) =>
    remoteCib({
      resources: [POWER, GROUP, resource("disk"), resource("fs"), resource("web")],
      constraints,
      states: [state(1, running), state(2, ["ip", "vm", "after", "g1"]), state(3), remote("g1", [], EXPECTED)],
    });
  const probedInGuest = (cib: Element) =>
    planOf(cib).steps.flatMap((step) => /^monitor (.+) g1$/.exec(step)?.[1] ?? []);

  test("is not probed in the guest", () => {
    assert.deepEqual([...new Set(probedInGuest(cibWith("")))].sort(), ["disk", "fs", "web"]);

    const running = cibWith(ORDERS, { running: ["power", "disk", "fs"] });
    assert.deepEqual([...new Set(probedInGuest(running))], ["web"]);
  });

  test("is not placed in the guest", () => {
    const { steps, problems } = planOf(cibWith(`${ORDERS}<rsc_location id="l" rsc="disk" node="g1" score="100"/>`));

    assert.ok(!problems.includes("order-circle"));
    assert.ok(steps.some((step) => /^start disk n\d$/.test(step)));
  });

  test("is not probed there in a CIB of Pacemaker either", () => {
    const foreign: typeof member = (...given) => member(...given).replace('systole-incarnation="1"', "");
    assert.deepEqual(probedInGuest(cibWith("", { state: foreign })), probedInGuest(cibWith("")));
  });

  test("does not hold up a bundle if it is found in the guest all the same", () => {
    const { steps, problems } = planOf(
      remoteCib({
        resources: [POWER, GROUP, BUNDLE.replace('ip-range-start="192.0.2.20"', 'control-port="3200"')],
        constraints: "",
        states: [member(1, ["power"]), member(2, ["ip", "vm", "g1"]), member(3), remote("g1", ["ip"], EXPECTED)],
      }),
    );

    assert.ok(problems.includes("order-circle"));
    assert.ok(steps.some((step) => step.startsWith("start box-podman-0 ")));
    assert.ok(steps.includes("start inner box-0"));
  });
});

describe("another number of replicas", () => {
  const replica = (index: number) => [`box-ip-192.0.2.2${index}`, `box-podman-${index}`, `box-${index}`];
  const cibWith = (replicas: number, { network = "", image = "app", properties = {} } = {}) =>
    remoteCib({
      properties,
      resources: [
        POWER,
        BUNDLE.replace('"app" replicas="1"', `"${image}" replicas="${replicas}"`).replace("<network", `$& ${network}`),
      ],
      constraints: "",
      states: [
        member(1, replica(0)),
        member(2, replica(1)),
        member(3, ["power"]),
        remote("box-0", ["inner"], EXPECTED),
        remote("box-1", ["inner"], EXPECTED),
      ],
    });
  const restartsFirst = (cib: Element, former: Element) => planOf(cib, former).stops.includes("stop box-podman-0 n1");

  test("a lower one stops only the surplus replica, from the inside out", () => {
    const { stops, before } = planOf(cibWith(1), cibWith(2));

    assert.deepEqual(stops, ["stop box-1 n2", "stop box-ip-192.0.2.21 n2", "stop box-podman-1 n2", "stop inner box-1"]);
    assert.ok(before("stop box-podman-1 n2").includes("stop inner box-1"));
  });

  test("a lower one does not hide another change", () => {
    assert.ok(restartsFirst(cibWith(1, { image: "other" }), cibWith(2)));
  });

  test("a higher one restarts nothing", () => {
    const unlisted = { network: 'add-host="false"' };

    for (const count of [3, 40]) assert.deepEqual(planOf(cibWith(count), cibWith(2)).stops, []);
    assert.ok(!restartsFirst(cibWith(3, unlisted), cibWith(2, unlisted)));
  });

  test("nothing is probed in a replica that was deleted in maintenance", () => {
    const { steps } = planOf(cibWith(1, { properties: { "maintenance-mode": "true" } }), cibWith(2));
    assert.deepEqual(
      steps.filter((step) => /^monitor .* box-1$/.test(step)),
      [],
    );
  });

  test("a deleted replica is shown as a guest while it runs, and not at all afterwards", () => {
    const cib = startedUnder(cibWith(2), cibWith(1));
    const { kind, connection } = statusWithProblems(cib).nodes.find(({ name }) => name === "box-1") ?? {};
    assert.deepEqual([kind, connection?.hostNode], ["guest", "n2"]);

    const states = [member(1), remote("box-1", [], 'in_ccm="false" node_fenced="0" systole-incarnation="1"')];
    const { nodes } = statusWithProblems(
      remoteCib({ properties: { "systole-voters": "1" }, resources: [BUNDLE], states }),
    );
    assert.ok(!nodes.some(({ name }) => name === "box-1"));
  });
});

describe("the state of a replica", () => {
  const REPLICA = ["box-ip-192.0.2.20", "box-podman-0"];
  const inMaintenance = { "maintenance-mode": "true" };

  test("is not unclean if its member has left it running", () => {
    const left = (running: readonly string[]) =>
      member(3, running, true)
        .replace('expected="member"', 'expected="down"')
        .replace(
          "<lrm>",
          `<transient_attributes id="3">${pairs("instance_attributes", "a", { maintenance: "true" })}</transient_attributes>$&`,
        );
    const shownWith = (owner: number, ...members: string[]) => {
      const states = [...members, remote("box-0", ["inner"], EXPECTED.replace("1.1.7", `${owner}.1.7`))];
      const { nodes } = statusWithProblems(remoteCib({ resources: [POWER, BUNDLE], constraints: "", states }));
      const { state, leftRunning } = nodes.find(({ name }) => name === "box-0") ?? {};
      return [state, leftRunning?.resources];
    };

    assert.deepEqual(shownWith(3, member(1), left([...REPLICA, "box-0"])), ["offline", 1]);
    assert.deepEqual(shownWith(1, member(1, ["box-0"]), left(REPLICA)), ["online", undefined]);
  });

  test("is unknown after a restart of all members, while its container runs", () => {
    const key = JSON.stringify({ revision: "0".repeat(32), changedEpochMs: 1 }).replaceAll('"', "&quot;");
    const properties = { ...inMaintenance, [`${CLUSTER_SECRET.name}${remoteKeyName("box-0")}`]: key };
    const cibWith = (running: readonly string[]) =>
      remoteCib({
        properties,
        resources: [BUNDLE],
        constraints: "",
        states: [member(1, running), member(2), member(3)],
      });
    const unprobedOn = (cib: Element) => statusWithProblems(cib).resources[0]?.members[0]?.unprobedOn;
    const [running, stopped] = [cibWith(REPLICA), cibWith([])];

    assert.deepEqual([unprobedOn(running), unprobedOn(stopped)], ["box-0", undefined]);
    assert.match(whyLines(running, statusWithProblems(running), "box").join(" "), /inner is not probed on box-0/);
  });

  test("is explained by its container if that has no node", () => {
    const constraints = [1, 2, 3].map((id) => `<rsc_location id="l${id}" rsc="box" node="n${id}" score="-INFINITY"/>`);
    const states = [member(1, ["power"]), member(2), member(3)];
    const cib = remoteCib({ resources: [POWER, BUNDLE], constraints: constraints.join(""), states });

    const { explanation } = schedule(cib, { ...OPTIONS, explain: true });
    const because = explanation?.instances.find(({ resource }) => resource === "inner:0")?.because ?? [];
    assert.ok(because.some(({ code, resource }) => code === "member" && resource === "box-podman-0"));
    assert.ok(!because.some(({ code, node }) => code === "node-offline" && node === "n1"));
  });
});
