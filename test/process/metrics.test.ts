// Prometheus can read a node as soon as it runs, with and without quorum; and a node whose port is taken runs on.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { configuration, Field } from "./field.ts";

test("a node shows its state by HTTP", async (t) => {
  const field = await Field.create(t);
  const [one, two, three] = field.nodes;
  assert.ok(one && two && three);
  const metrics = { address: "127.30.0.1", port: field.port };
  // Two nodes cannot have the same port: the second one says so, and runs.
  for (const node of [one, two]) field.configure(node, { metrics });
  const ask = (path: string) => fetch(`http://${metrics.address}:${metrics.port}${path}`);
  const value = async (name: string): Promise<string | undefined> => {
    const text = await (await ask("/metrics")).text();
    return text
      .split("\n")
      .find((line) => line.startsWith(`${name} `))
      ?.slice(name.length + 1);
  };

  field.start(one);
  await field.until("n1 answers", () => field.status(one));
  assert.equal(await value("systole_quorum"), "0");
  assert.equal((await ask("/")).status, 404);

  field.start(two);
  field.start(three);
  await field.together(...field.nodes);
  await field.give(one, configuration(field));
  await field.runs(one, "app");
  assert.match(field.log(two, 200), /The metrics cannot be read at 127\.30\.0\.1/);
  // They are made anew once a second.
  await eventually(async () => (await value("systole_quorum")) === "1", "the metrics show quorum");
  assert.equal(await value('systole_resource_running{resource="app"}'), "1");
});
