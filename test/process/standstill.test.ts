// Tests a planned power outage with real nodes: one command stops the cluster, and one starts it.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { SYSTOLE_VERSION } from "../../runtime/kernel/release.ts";
import { configuration, dummy, Field, PROGRAM } from "./field.ts";

const SERVICES = ["a", "b", "c", "d"];

test("one command stops a cluster, and one starts it with the same placement", async (t) => {
  const field = await Field.create(t, { config: { detectionTimeoutMs: 5000 } });
  const [n1, n2, n3] = field.nodes;
  assert.ok(n1 && n2 && n3);
  for (const node of field.nodes) field.start(node);
  await field.together(n1, n2, n3);
  const resources = SERVICES.map((id) => dummy(id)).join("");
  await field.give(n1, configuration(field, { resources }));
  for (const id of SERVICES) await field.runs(n1, id);
  await field.systole(n1, "defaults", "set", "resource-stickiness", "100");
  for (const [id, node] of [
    ["a", "n3"],
    ["b", "n3"],
    ["c", "n2"],
    ["d", "n3"],
  ] as const) {
    for (const words of [
      ["move", id, node],
      ["clear", id],
    ]) {
      const { code, err } = await field.systole(n1, "resource", ...words);
      assert.equal(code, 0, err);
    }
  }
  assert.deepEqual(await Promise.all(SERVICES.map((id) => field.runs(n1, id))), ["n3", "n3", "n2", "n3"]);
  const versions = field.status(n2)?.nodes.map(({ version }) => version);
  assert.deepEqual(versions, [SYSTOLE_VERSION, SYSTOLE_VERSION, SYSTOLE_VERSION]);
  const sinceEpochMs = Date.now();
  const refused = await field.systole(n2, "cluster", "stop");
  assert.match(refused.err, /no terminal to ask for confirmation, so nothing was stopped/);

  const stopped = await field.systole(n2, "cluster", "stop", "--yes", "--reason", "new power supply");
  assert.equal(stopped.code, 0, stopped.err);
  assert.match(stopped.out, /All services are stopped\. Now the nodes stop\.\nn2 has stopped/);
  assert.deepEqual(await Promise.all(field.nodes.map((node) => field.ended(node))), [0, 0, 0]);

  field.start(n3);
  field.start(n1);
  await field.together(n1, n3);
  const environment = { ...process.env, SYSTOLE_SOCKET: n3.socketPath };
  const starting = spawn(process.execPath, [PROGRAM, "cluster", "start"], { env: environment });
  const ended = once(starting, "close");
  const out = text(starting.stdout);
  const [said] = await once(starting.stderr, "data");
  assert.equal(`${said}`, "Waiting for n2. Start this node, or go on without: systole cluster start --without n2\n");
  field.start(n2);
  assert.equal((await ended)[0], 0);
  assert.match(await out, /All 4 run now, on n2 and n3\.\n$/);
  const where = await Promise.all(SERVICES.map((id) => field.runs(n1, id)));
  assert.deepEqual(where, ["n3", "n3", "n2", "n3"]);
  await field.until("the places are forgotten", () => (field.status(n1)?.leftBehind.length === 0 ? true : undefined));
  const texts = field.watch.events.filter(({ epochMs }) => epochMs >= sinceEpochMs).map((event) => event.text);
  assert.deepEqual(
    texts.filter((line) => /is moved|is being fenced/.test(line)),
    [],
  );
});
