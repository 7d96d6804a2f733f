// Fuzzes the control API as a read-only user: no request may crash or stall a node. Requests are generated from the
// method table, so new methods are covered.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { type Connection, connectApi } from "../../../runtime/client/connection.ts";
import { SystoleError } from "../../../runtime/os/errors.ts";
import { isMethod, isParams } from "../../../runtime/protocol/control/request-line.ts";
import { API, type ApiMethod } from "../../../runtime/protocol/control/schema.ts";
import { Cluster, configuration, dummy, pairs, WAIT_MS } from "../../lab/cluster.ts";
import { extremeValues, largeConfigurations } from "./extreme-values.ts";

/** Far above any bounded step on a busy machine, and far below what one unbounded step takes. */
const MAIN_SILENCE_MS = 15_000;
/** The number of requests for each method that a reader may call. */
const REQUESTS = 60;
const METHODS = Object.keys(API).filter(isMethod);
const REFUSALS = ["not-found", "request-too-large"];

/** Returns "done" or the error code. */
async function outcome(client: Connection, method: ApiMethod, params: unknown): Promise<string> {
  if (!isParams(method, params)) return "invalid";
  try {
    await client.call(method, params, { timeoutMs: WAIT_MS });
    return "done";
  } catch (error) {
    if (error instanceof SystoleError) return error.code;
    throw error;
  }
}

test("a node survives every method with extreme input from a reader, and stays a member", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2, config: { mainSilenceMs: MAIN_SILENCE_MS } });
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const node = cluster.node("n1");
  const long = pairs("long", {
    arguments: "a-".repeat(100_000),
    password: "pass".repeat(50_000),
    url: "x://".repeat(50_000),
  });
  const extreme = `<meta_attributes id="off">${pairs("off", { "target-role": "Stopped" })}</meta_attributes><instance_attributes id="long">${long}</instance_attributes>`;
  await cluster.give(node, configuration(cluster, { resources: dummy("app") + dummy("extreme", "1s", extreme) }));
  await cluster.runs(node, "app");
  const before = await cluster.client(node).call("status", {});

  const reader = await connectApi(node.socketPath);
  t.after(() => reader.close());

  // Make this connection read-only.
  await reader.call("look-only", {});
  for (const method of METHODS.filter((one) => one !== "act-as")) {
    const isAllowed = API[method].access.role === "readOnly";
    const samples = fc.sample(extremeValues(API[method].params), { seed: 28, numRuns: isAllowed ? REQUESTS : 3 });
    const distinct = new Map(samples.map((params) => [JSON.stringify(params), params]));
    const outcomes = new Set<string>();
    for (const params of distinct.values()) outcomes.add(await outcome(reader, method, params));
    const expected = isAllowed ? ["done", ...REFUSALS] : ["not-allowed", "request-too-large"];
    assert.ok(!isAllowed || expected.some((one) => outcomes.has(one)), `no valid ${method} was generated`);
    const unexpected = [...outcomes].filter((one) => one !== "invalid" && !expected.includes(one));
    assert.deepEqual(unexpected, [], `${method}\n${cluster.log(node)}`);
  }
  for (const large of largeConfigurations())
    assert.match(await outcome(reader, "cib-check", { configuration: large }), /^(done|request-too-large)$/);
  const flood = Array.from({ length: 60 }, (_, at) => outcome(reader, at % 2 === 0 ? "status" : "overview", {}));
  assert.deepEqual(new Set(await Promise.all(flood)), new Set(["done"]));

  const after = await cluster.client(node).call("status", {});
  t.diagnostic(`longest lag: ${Math.round(after.longestLagMs)} ms`);
  assert.ok(after.longestLagMs < MAIN_SILENCE_MS / 2, `the main thread stood still for ${after.longestLagMs} ms`);
  assert.deepEqual(after.standing?.view.id, before.standing?.view.id);
  for (const one of cluster.nodes)
    assert.doesNotMatch(cluster.log(one, 10_000), /"code":"(internal-error|bug|main-hung)"/);
});
