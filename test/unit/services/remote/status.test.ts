// The status and the alerts of a remote node as the real machines record it, through the phases of its life.
//
// `RemoteCluster` (remote-cluster.ts) has the members n1 to n3, and the remote node r1. The owner of r1 is the member
// that holds its connection. The members in `cut` cannot reach r1.

import assert from "node:assert/strict";
import { test } from "node:test";
import { problemsOf } from "../../../../runtime/advice/checks/status.ts";
import { reportAttribute } from "../../../../runtime/model/records/resource-report.ts";
import { statusWithProblems } from "../../advice/examined.ts";
import { configuration, DETECTION_MS, prefer, RemoteCluster, SETTLE_MS } from "./remote-cluster.ts";

function running(): RemoteCluster {
  return new RemoteCluster(configuration({ constraints: prefer("r1", "n2") })).form();
}

function statusOf(cluster: RemoteCluster) {
  const { cib, standing } = cluster.node(1).machine;
  return statusWithProblems(cib, standing);
}

/** Lets time pass, and returns the states through which r1 and its connection go. */
function phases(cluster: RemoteCluster, durationMs: number): string[] {
  const seen: string[] = [];
  for (let passedMs = 0; passedMs < durationMs; passedMs += passedMs < 500 ? 1 : 10) {
    const { state, connection } = statusOf(cluster).nodes.find(({ name }) => name === "r1") ?? assert.fail();
    const phase = `${state} ${connection?.state}`;
    if (seen.at(-1) !== phase) seen.push(phase);
    cluster.run(passedMs < 500 ? 1 : 10);
  }
  return seen;
}

function problems(cluster: RemoteCluster): string[] {
  const status = statusOf(cluster);
  return problemsOf(status).map(({ code, node }) => `${code} ${node}`);
}

test("a lost remote node is unclean, then fenced, and online when its daemon is back", () => {
  const cluster = running();
  for (const id of [1, 2, 3]) cluster.cut.add(id);
  assert.deepEqual(phases(cluster, DETECTION_MS + SETTLE_MS), ["online connected", "unclean lost", "offline fenced"]);
  assert.deepEqual(problems(cluster), ["node-offline r1"]);

  cluster.cut.clear();
  cluster.startDaemon({ boots: true });
  assert.deepEqual(phases(cluster, SETTLE_MS), ["offline fenced", "online connected"]);
});

test("the loss of its owner never makes it unclean", () => {
  const cluster = running();
  cluster.kill(2);
  cluster.view([1, 3]);
  assert.deepEqual(phases(cluster, SETTLE_MS).slice(-2), ["pending reconnecting", "online connected"]);
  assert.deepEqual(problems(cluster), ["node-offline n2"]);
});

test("a daemon that is stopped leaves one warning", () => {
  const cluster = running();
  cluster.tellDaemon({ type: "shutdown", keepsServices: false });
  assert.deepEqual(phases(cluster, SETTLE_MS), ["online connected", "shutting-down connected", "offline stopped"]);
  assert.deepEqual(problems(cluster), ["node-offline r1"]);
});

test("alerts name the remote node for its operations and its loss", () => {
  const alerts = '<alerts><alert id="ops" path="systole:ops"/></alerts>';
  const cluster = new RemoteCluster(configuration() + alerts);
  const received: string[] = [];
  cluster.onAlertCall = (_, { alert }) => {
    if (alert !== undefined && "node" in alert && alert.node === "r1")
      received.push(
        alert.kind === "node"
          ? alert.state
          : alert.kind === "resource"
            ? `${alert.operation} ${alert.resource}`
            : alert.kind,
      );
    return undefined;
  };

  cluster.form();
  for (const id of [1, 2, 3]) cluster.cut.add(id);
  cluster.run(DETECTION_MS + SETTLE_MS);
  assert.deepEqual(
    received.filter((one) => one !== "monitor web"),
    ["member", "start web", "lost", "fencing"],
  );
});

test("the owner announces a service that is degraded on its remote node", () => {
  const cluster = running();
  const value = JSON.stringify({ degraded: "its disk is slow" });
  cluster.tellDaemon({ type: "attribute", name: reportAttribute("web"), value, dampeningMs: 0 });
  cluster.run(SETTLE_MS);
  assert.deepEqual(
    cluster.events.flatMap(({ code, node }) => (code === "degraded" ? node : [])),
    ["r1"],
  );
});
