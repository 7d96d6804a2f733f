// Tests the plans for guests and replicas whose connections are on another node than their machines.
//
// The CIBs are written by hand (../../model/status/remote-cibs.ts). `member(id, running, isLost)` and `remote(name,
// running, state)` give the status of a node, with the resources that run there. A "!" after a resource means that its
// monitor has failed. The owner of a guest is the member that holds its connection.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { resourceProblems } from "../../../../runtime/advice/checks/resources.ts";
import { countRunning } from "../../../../runtime/advice/status/check.ts";
import { refusalOf } from "../../../../runtime/api/remote/write-policy.ts";
import { leftRunning } from "../../../../runtime/client/left-running.ts";
import { type Element, withAttributes, withChildren } from "../../../../runtime/kernel/cib/element.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import { reachableEndpoint } from "../../../../runtime/services/remote/endpoint.ts";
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
  R1,
  remote,
  remoteCib,
  resource,
} from "../../model/status/remote-cibs.ts";

const OPTIONS = { nowEpochSeconds: 1, md5Hex };
const EXPECTED = `${ATTACHED} systole-epoch="7" expected="member"`;
const prefer = (id: string, node: string, score = "100") =>
  `<rsc_location id="${id}-${node}" rsc="${id}" node="${node}" score="${score}"/>`;

/** A guest and a replica. The resources in `host` provide the `node`, and run on the node `on`. */
const KINDS = [
  {
    node: "g1",
    on: "n3",
    host: ["vm"],
    service: "web",
    resources: [GUEST, resource("web")],
    constraints: prefer("vm", "n3") + prefer("web", "g1"),
  },
  {
    node: "box-0",
    on: "r1",
    host: ["box-ip-192.0.2.20", "box-podman-0"],
    service: "inner",
    resources: [BUNDLE],
    constraints: prefer("box", "r1"),
  },
];

/** Without its digest, a resource would be restarted. */
function withCurrentDigests(cib: Element): Element {
  const definitions = define(cib, OPTIONS);
  const visit = (one: Element): Element => {
    const primitive = definitions.primitives.find(({ id }) => id === one.attributes["id"]);
    if (one.name !== "lrm_resource" || primitive === undefined) return withChildren(one, one.children.map(visit));

    const digest = startDigests(definitions, primitive, { name: "", attributes: new Map() }).at(-1);
    return withChildren(
      one,
      one.children.map((entry) => withAttributes(entry, { "op-digest": digest })),
    );
  };
  return visit(cib);
}

/** The starts, stops and fences. */
function planOf(cib: Element): string[] {
  const { graph } = schedule(withCurrentDigests(cib), OPTIONS);
  const actions = graph.synapses.map(({ action }) => action);
  return actions.flatMap(({ kind, operation, primitive, node }) => {
    if (operation === "stonith") return `fence ${node}`;
    return kind === "resource" && ["start", "stop"].includes(operation) ? `${operation} ${primitive?.id}` : [];
  });
}

for (const { node, on, host, service, resources, constraints } of KINDS) {
  // `owner` is the status of n2.
  const cibWith = (owner: string, state = EXPECTED, more = "") =>
    remoteCib({
      resources: [power("n1 n2 n3 r1"), R1, ...resources],
      constraints: prefer("power", "n1") + constraints + more,
      states: [
        member(1, ["r1", "power"]),
        owner,
        member(3, on === "n3" ? host : []),
        remote("r1", on === "r1" ? host : [], `${ATTACHED} systole-incarnation="1"`),
        remote(node, [service], state),
      ],
    });
  const lostOwner = member(2, [node], true);

  describe(node, () => {
    test("the loss of its owner moves only its connection", () => {
      assert.deepEqual(planOf(cibWith(lostOwner)).sort(), ["fence n2", `start ${node}`]);
      assert.deepEqual(planOf(cibWith(member(2))), [`start ${node}`], "once the owner is fenced");

      for (const owner of [lostOwner, member(2)]) {
        const shown = statusWithProblems(cibWith(owner)).nodes.find(({ name }) => name === node);
        assert.equal(shown?.connection?.state, "reconnecting");
      }
    });

    test("a connection that has failed gets it fenced", () => {
      const plan = planOf(cibWith(member(2, [`${node}!`])));
      assert.ok(plan.includes(`fence ${node}`) && plan.includes(`stop ${host.at(-1)}`), `${plan}`);
    });

    test("without an owner, it is connected before its host moves", () => {
      const ban = prefer(node === "g1" ? "vm" : "box", on, "-INFINITY").replace('id="', 'id="ban-');
      assert.deepEqual(planOf(cibWith(lostOwner, EXPECTED, ban)).sort(), ["fence n2", `start ${node}`]);
    });

    test("its host does not wait for another connection after one has failed to start", () => {
      const ban = prefer(node === "g1" ? "vm" : "box", on, "-INFINITY").replace('id="', 'id="ban-');
      const failedAndStopped = member(2, [`${node}!`]).replace(
        /<lrm_rsc_op .*\/>/,
        [
          ["last_failure_0", "start", 1, 1],
          ["last_0", "stop", 2, 0],
        ]
          .map(
            ([id, name, call, rc]) =>
              `<lrm_rsc_op id="${node}_${id}" operation="${name}" call-id="${call}" rc-code="${rc}" op-status="0" interval="0" transition-key="${call}:1:0:x"/>`,
          )
          .join(""),
      );
      assert.ok(planOf(cibWith(failedAndStopped, EXPECTED, ban)).includes(`stop ${host.at(-1)}`));
    });

    test("a CIB of Pacemaker has the same plan", () => {
      assert.deepEqual(
        planOf(cibWith(lostOwner, 'in_ccm="true" node_fenced="0"')),
        planOf(cibWith(lostOwner, EXPECTED)),
      );
    });
  });
}

describe("a guest's machine", () => {
  const inMaintenance = pairs("instance_attributes", "g1-a", { maintenance: "true" });
  const IN_MAINTENANCE = `<node id="g1" uname="g1" type="remote">${inMaintenance}</node>`;
  const shutdown = pairs("instance_attributes", "n3-a", { shutdown: "1" });
  const LEAVING = member(3, ["vm"]).replace(
    "<lrm>",
    `<transient_attributes id="3">${shutdown}</transient_attributes><lrm>`,
  );

  const cibWith = ({
    nodes = IN_MAINTENANCE,
    ban = "",
    owned = ["g1"],
    host = member(3, ["vm"]),
    services = ["web"],
  }) =>
    remoteCib({
      nodes,
      resources: [power("n1 n2 n3"), GUEST, resource("web")],
      constraints: prefer("power", "n1") + prefer("web", "g1") + ban,
      states: [member(1, ["power"]), member(2, owned), host, remote("g1", services, EXPECTED)],
    });

  for (const [cause, parts] of Object.entries({
    "a ban": { ban: prefer("vm", "n3", "-INFINITY") },
    "the shutdown of its member": { host: LEAVING },
  })) {
    test(`is not stopped by ${cause} while the guest runs services in maintenance`, () => {
      const apartFromConnection = planOf(cibWith(parts)).filter((step) => step !== "stop g1" && step !== "start g1");
      assert.deepEqual(apartFromConnection, []);
      assert.ok(planOf(cibWith({ ...parts, services: [] })).includes("stop vm"), "the guest is idle");
      assert.ok(planOf(cibWith({ ...parts, nodes: "" })).includes("stop vm"), "the guest is managed");
    });
  }

  test("counts as left running by its member while the guest runs services in maintenance", () => {
    const leftOnHost = (cib: Element) => leftRunning(cib).find(({ node }) => node === "n3")?.resources;

    assert.deepEqual(leftOnHost(cibWith({ host: LEAVING })), ["vm"]);
    assert.equal(leftOnHost(cibWith({ host: LEAVING, services: [] })), undefined);
    assert.equal(leftOnHost(cibWith({ host: LEAVING, nodes: "" })), undefined);
  });

  test("is probed after a cleanup, before a guest without an owner counts as fenced", () => {
    const { synapses } = schedule(
      withCurrentDigests(cibWith({ nodes: "", owned: [], host: member(3) })),
      OPTIONS,
    ).graph;
    const fence = synapses.find(({ action }) => action.operation === "stonith" && action.node === "g1");
    const awaited = synapses.filter(({ action }) => fence?.inputs.includes(action.id)).map(({ action }) => action);
    const probes = awaited.filter(({ operation, primitive }) => operation === "monitor" && primitive?.id === "vm");

    assert.deepEqual(probes.map(({ node }) => node).sort(), ["n1", "n2", "n3"]);
  });
});

test("a bundle that does not serve is critical, and one that does counts once", () => {
  const empty = BUNDLE.replace(/<primitive.*<\/primitive>/, "");
  const promotable = BUNDLE.replace("<podman ", '<podman promoted-max="1" ');
  const up = [member(1, ["box-podman-0", "box-0"]), remote("box-0", ["inner"])];
  const statusOf = (bundle: string, states: readonly string[]) =>
    statusWithProblems(remoteCib({ resources: [bundle], constraints: "", states }));
  const outages = (bundle: string, states: readonly string[]) =>
    resourceProblems(statusOf(bundle, states)).map(({ level }) => level);

  // The level 2 is critical.
  assert.deepEqual(
    [outages(empty, [member(1)]), outages(BUNDLE, [member(1)]), outages(promotable, up)],
    [[2], [2], [2]],
  );
  assert.deepEqual([outages(empty, up.slice(0, 1)), outages(BUNDLE, up)], [[], []]);
  assert.deepEqual(countRunning(statusOf(BUNDLE, up).resources), { running: 1, all: 1 });
});

test("a guest may write only the attributes of its resource on its host, and only if that asks for it", () => {
  const cibWith = (target: string) =>
    remoteCib({
      resources: [GUEST, resource("db", pairs("meta_attributes", "m", { "container-attribute-target": target }))],
      states: [member(1, ["vm", "g1"]), member(2), remote("g1", ["db"])],
    });
  const mayWrite = (name: string, node = "n1", target = "host") =>
    !refusalOf(cibWith(target), { node: "g1", instance: "db:0" }, { node, name, value: "1", isTransient: true });

  assert.ok(mayWrite("master-db") && mayWrite("db-position"));
  for (const name of ["standby", "terminate", "master-web", "fail-count-db#start_0"]) assert.ok(!mayWrite(name), name);
  assert.ok(!mayWrite("master-db", "n2") && !mayWrite("master-db", "n1", "guest"));
});

test("a replica without an address is dialled at the address of its container's node", () => {
  const cib = remoteCib({
    resources: [R1, GUEST, BUNDLE.replace('ip-range-start="192.0.2.20"', 'control-port="3200"')],
  });
  const members = [{ id: 1, name: "n1", links: [{ address: "192.0.2.101", port: 1 }] }];
  const serverOf = (node: string, server: string) => reachableEndpoint({ node, server, port: 1 }, cib, members).server;

  assert.deepEqual(
    [serverOf("box-0", "n1"), serverOf("box-0", "r1"), serverOf("g1", "n1")],
    ["192.0.2.101", "192.0.2.1", "n1"],
  );
});
