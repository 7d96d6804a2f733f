// Tests how the status shows remote and guest nodes, and the services on them.
//
// The CIBs are written by hand (remote-cibs.ts). `member(id, running, isLost)` and `remote(name, running, state)` give
// the status of a node, with the resources that run there. A "!" after a resource means that its monitor has failed. By
// default, n1 is the owner of r1: it holds the connection. r1 runs web.

import assert from "node:assert/strict";
import { test } from "node:test";
import { problemsOf } from "../../../../runtime/advice/checks/status.ts";
import { countRunning } from "../../../../runtime/advice/status/check.ts";
import { renderStatus } from "../../../../runtime/cli/render/status.ts";
import { checkOf } from "../../../../runtime/client/diagnostics/check.ts";
import { unmet } from "../../../../runtime/client/wait/goal.ts";
import { Snapshot } from "../../../../runtime/client/wait/snapshot.ts";
import { lastWritten } from "../../../../runtime/model/cib/moment.ts";
import { clusterNodes, runningInstances } from "../../../../runtime/model/status/instances.ts";
import { withMembers } from "../../../../runtime/model/status/kinds.ts";
import { HANDOVER_MS } from "../../../../runtime/model/status/remote-nodes.ts";
import { resourceLabel } from "../../../../runtime/model/status/resource-label.ts";
import { statesOf } from "../../../../runtime/model/status/states.ts";
import { runToCompletion } from "../../../../runtime/model/steps.ts";
import { unfenceableNodes } from "../../../../runtime/services/fence-coverage.ts";
import { statusWithProblems } from "../../advice/examined.ts";
import { BUNDLE, GUEST, member, type Parts, pairs, power, R1, remote, remoteCib, resource } from "./remote-cibs.ts";

/** The status at `epochMs`, with the node `name`. `state` has the state of that node and of its connection. */
function examine(parts: Parts, name = "r1", epochMs = 0) {
  const cib = remoteCib(parts);
  const unfenceable = runToCompletion(unfenceableNodes(cib, lastWritten(cib), ["n1", "n2", "n3"]));
  const status = statusWithProblems(cib, undefined, { unfenceable, epochMs });
  const node = status.nodes.find((one) => one.name === name);
  const states = statesOf(status);
  const problems = problemsOf(status).map((one) => `${one.code} ${one.node ?? one.resource}`);
  return { status, node, states, problems, state: [node?.state, node?.connection?.state] };
}

const OTHERS = [member(2, ["power"]), member(3)];
const LOST = [member(1, ["r1!"]), ...OTHERS, remote("r1", ["web"], 'in_ccm="false"')];

test("a connected remote node has an owner and a release, and no vote", () => {
  const { status, node, problems } = examine({});
  assert.deepEqual(node?.connection, { state: "connected", owner: "n1", server: "192.0.2.1", port: 4000 });
  assert.deepEqual([node?.kind, node?.state, node?.version, node?.running], ["remote", "online", "9.9.9", 1]);
  assert.deepEqual([status.quorum.votes, status.quorum.expectedVotes, problems], [3, 3, []]);
});

test("a lost remote node is unclean until it is fenced, and that is one problem", () => {
  const { state, states, problems } = examine({ states: LOST });
  assert.deepEqual([state, states.resources["web"], problems], [["unclean", "lost"], "unclean", ["node-unclean r1"]]);
});

test("without fencing, a lost remote node counts as off", () => {
  const { state, node } = examine({ states: LOST, properties: { "stonith-enabled": "false" } });
  assert.deepEqual([state, node?.running], [["offline", "lost"], 0]);
});

test("a fenced remote node whose service has recovered is a warning", () => {
  const states = [member(1, ["r1!", "web"]), ...OTHERS, remote("r1", [], 'in_ccm="false" node_fenced="1700000000"')];
  const { state, status, problems } = examine({ states });
  assert.deepEqual([state, problems], [["offline", "fenced"], ["node-offline r1"]]);
  assert.equal(checkOf(status).findings[0]?.level, 1);
});

test("the loss of the owner does not make the services of a remote node unclean", () => {
  for (const owner of [member(1, ["r1"], true), member(1)]) {
    const { state, status } = examine({ states: [owner, ...OTHERS, remote("r1", ["web"])] });
    assert.deepEqual(state, ["pending", "reconnecting"]);
    const [activity] = status.resources.find(({ id }) => id === "web")?.activities ?? [];
    assert.deepEqual([activity?.role, activity?.unclean], ["Started", undefined]);
  }
});

test("a remote node whose first connection fails has never connected, and needs no fence", () => {
  const failedStart = member(1, ["r1", "web"]).replace('rc-code="0"', 'rc-code="1"').replace("0:0;", "0:1;");
  const { state, problems } = examine({ states: [failedStart, ...OTHERS] });
  assert.deepEqual([state, problems], [["offline", "never-connected"], ["node-unreachable r1"]]);
});

test("a remote node without a key needs an invitation", () => {
  const { status, state } = examine({
    properties: { "systole-voters": "1 2 3" },
    states: [member(1, ["web"]), ...OTHERS],
  });
  assert.deepEqual(state, ["offline", "not-joined"]);
  assert.deepEqual(
    problemsOf(status).map(({ command }) => command),
    ["systole remote invite r1"],
  );
});

test("a remote node that an operator has disabled is no problem", () => {
  const disabled = resource("r1", pairs("meta_attributes", "m", { "target-role": "Stopped" }));
  const { status, problems } = examine({
    resources: [power("n1 n2 n3 r1"), disabled],
    constraints: "",
    states: [member(1), ...OTHERS],
  });
  assert.deepEqual([problems, checkOf(status).findings], [[], []]);
});

test("a remote node needs a fence device, and a guest does not", () => {
  const resources = [power("n1 n2 n3"), R1, resource("web"), GUEST];
  const states = [member(1, ["r1", "vm", "g1"]), ...OTHERS, remote("r1", ["web"]), remote("g1")];
  assert.deepEqual(examine({ resources, states }).problems, ["unfenceable r1"]);
});

test("guests and replicas follow their hosts, and their connections are no orphans", () => {
  const resources = [power("n1 n2 n3"), GUEST, BUNDLE, resource("web")];
  const parts = (isLost: boolean): Parts => ({
    resources,
    constraints: "",
    states: [
      member(1, ["vm", "g1", "box-podman-0", "box-0"], isLost),
      ...OTHERS,
      remote("g1", ["web"]),
      remote("box-0", ["inner"]),
    ],
  });

  const { node, status, problems } = examine(parts(false), "box-0");
  assert.deepEqual([node?.kind, node?.connection?.bundle, node?.connection?.hostNode], ["guest", "box", "n1"]);
  assert.deepEqual([status.resources.filter(({ orphan }) => orphan), problems], [[], []]);
  for (const name of ["g1", "box-0"]) assert.deepEqual(examine(parts(true), name).state, ["unclean", "lost"]);
});

test("of 50 remote nodes, the text lists only those that need attention", () => {
  const names = Array.from({ length: 50 }, (_, index) => `r${index + 1}`);
  const { status } = examine({
    resources: [power(["n1 n2 n3", ...names].join(" ")), ...names.map((name) => resource(name))],
    constraints: "",
    states: [
      member(
        1,
        names.map((name) => (name === "r7" ? "r7!" : name)),
      ),
      ...OTHERS,
      ...names.map((name) => remote(name)),
    ],
  });
  const render = (isFull: boolean) => renderStatus(status, { width: 120, colour: false, unicode: false }, isFull);

  assert.ok(render(false).length < 20);
  assert.match(render(false).join("\n"), /X r7 +UNCLEAN/);
  assert.ok(names.every((name) => render(true).some((line) => line.includes(` ${name} `))));
});

test("agents see remote nodes, and the instances there", () => {
  assert.deepEqual(clusterNodes(remoteCib()).at(-1), { name: "r1", online: true, remote: true });
  assert.equal(clusterNodes(remoteCib({ states: LOST })).at(-1)?.online, false);
  assert.deepEqual(runningInstances(remoteCib({ states: LOST }), "web"), [
    { instance: "web", node: "r1", role: "running" },
  ]);
});

/** When the ownership of the remote node was issued. */
const ISSUED_MS = 1_000_000;
const SESSION = `node_fenced="0" expected="member" systole-epoch="${ISSUED_MS}"`;
const KINDS = [
  { name: "r1", service: "web", resources: [R1, resource("web")], host: [] },
  { name: "g1", service: "web", resources: [GUEST, resource("web")], host: ["vm"] },
  { name: "box-0", service: "inner", resources: [BUNDLE], host: ["box-podman-0"] },
];

for (const { name, service, resources, host } of KINDS) {
  /** What each reader makes of the service. `owner` is the status of n1, and `state` that of the remote node. */
  const shown = (owner: string, state: string, epochMs: number, properties = {}) => {
    const states = [owner, member(2, ["power", ...host]), member(3), state];
    const parts = { resources: [power("n1 n2 n3 r1"), ...resources], constraints: "", states, properties };
    const { status, states: words, problems } = examine(parts, name, epochMs);
    const found = status.resources.flatMap(withMembers).find(({ id }) => id === service) ?? assert.fail();
    return {
      isStarted: resourceLabel(found).text.includes("Started"),
      word: words.resources[service],
      count: countRunning([found]).running,
      isReached: unmet({ kind: "running", resources: [service] }, new Snapshot(remoteCib(parts), status)).length === 0,
      problems: problems.filter((text) => text.endsWith(name)).map((text) => text.split(" ")[0]),
    };
  };
  const unknown = { isStarted: false, word: "unknown", count: 0, isReached: false, problems: ["remote-unobserved"] };
  const silent = `in_ccm="false" systole-owner="1.1.7" ${SESSION}`;
  const maintenance = { "maintenance-mode": "true" };

  test(`${name}: a handover alarms nobody, but after it a service without an owner is unknown`, () => {
    const ownerless = remote(name, [service], `in_ccm="false" ${SESSION}`);
    const running = { isStarted: true, word: "running", count: 1, isReached: true, problems: [] };
    assert.deepEqual(shown(member(1), ownerless, ISSUED_MS + HANDOVER_MS - 1), running);
    assert.deepEqual(shown(member(1), ownerless, ISSUED_MS + HANDOVER_MS), unknown);

    const reprobed = remote(name, [service], `in_ccm="true" systole-owner="1.1.7" ${SESSION}`);
    assert.deepEqual(shown(member(1), reprobed, 2 * ISSUED_MS), running, "a cleanup of the connection");

    const retried = remote(name, [service], `in_ccm="false" systole-heard="1" ${SESSION}`);
    assert.deepEqual(shown(member(1), retried, ISSUED_MS), unknown, "an attempt after a loss");
  });

  test(`${name}: a service whose owner is gone is unknown`, () => {
    const attached = remote(name, [service], `in_ccm="true" systole-owner="1.1.7" ${SESSION}`);
    assert.deepEqual(shown(member(1, [name], true), attached, 2 * ISSUED_MS), unknown);
  });

  test(`${name}: a loss shows although the connection has no failure`, () => {
    const lost = remote(name, [service], silent);
    assert.deepEqual(shown(member(1, [name]), lost, ISSUED_MS, maintenance), unknown);
    assert.deepEqual(shown(member(1, [name]), lost, ISSUED_MS), {
      ...unknown,
      word: "unclean",
      problems: ["node-unclean"],
    });
  });

  test(`${name}: a service that was left running is unknown, but only a warning`, () => {
    const shutdown = `<transient_attributes id="t">${pairs("instance_attributes", "s", { shutdown: "1" })}</transient_attributes>`;
    const left = { ...unknown, word: "left running", count: 1, problems: ["node-left-running"] };
    assert.deepEqual(shown(member(1, [name]), remote(name, [service], silent, shutdown), ISSUED_MS, maintenance), left);
  });
}

test("a standby does not wait for a connection", () => {
  const cib = remoteCib();
  const snapshot = new Snapshot(cib, statusWithProblems(cib));
  assert.deepEqual(
    ["n1", "r1"].map((node) => unmet({ kind: "vacated", node }, snapshot).length),
    [0, 1],
  );
});

test("a new address that has not answered is a problem", () => {
  const problemsAt = (address: string) =>
    examine({
      states: [member(1, ["r1"]), ...OTHERS, remote("r1", ["web"], `in_ccm="true" systole-address="${address}"`)],
    }).problems;
  assert.deepEqual(["192.0.2.1 4000", "192.0.2.2 4000"].map(problemsAt), [[], ["remote-address-pending r1"]]);
});
