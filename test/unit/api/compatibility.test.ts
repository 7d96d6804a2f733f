// The control API across releases: a client ignores what a newer node adds.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { type TestContext, test } from "node:test";
import { type Connection, connectApi } from "../../../runtime/client/connection.ts";
import { FEATURE_LEVEL, MIN_MEMBER_LEVEL } from "../../../runtime/kernel/release.ts";
import type { Push } from "../../../runtime/protocol/control/schema.ts";

const EVENT = { epochMs: 1, kind: "note", code: "x", text: "t", severity: "warning" };
const LATER_EVENT = { ...EVENT, severity: "critical", later: 1 };

/** A node of another release: `lines` gives the response to each request. */
async function otherNode(t: TestContext, hello: object, lines: (id: number) => readonly object[]) {
  const directory = mkdtempSync(join(tmpdir(), "systole-api-"));
  const server = createServer((socket) => {
    const send = (line: object) => socket.write(`${JSON.stringify(line)}\n`);
    send({ push: "hello", api: 1, version: "", cluster: "c", node: "n1", pid: 1, startedEpochMs: 1, ...hello });
    createInterface({ input: socket }).on("line", (line) => {
      lines(JSON.parse(line).id).forEach(send);
    });
  }).listen(join(directory, "s"));
  await once(server, "listening");
  const client: Connection = await connectApi(join(directory, "s"));
  t.after(() => {
    client.close();
    server.close();
    rmSync(directory, { recursive: true });
  });
  return { client };
}

test("a client ignores the members, pushes and severities of a newer node", async (t) => {
  const { client } = await otherNode(t, { featureLevel: FEATURE_LEVEL + 1 }, (id) => [
    { push: "later" },
    { push: "event", event: LATER_EVENT, later: 1 },
    { id, later: 1, result: { events: [LATER_EVENT], later: 1 } },
  ]);
  const pushes: Push[] = [];
  assert.deepEqual(await client.subscribe(1, (push) => pushes.push(push)), [EVENT]);
  assert.deepEqual(pushes, [{ push: "event", event: EVENT }]);
});

test("a client never guesses an outcome that it does not know", async (t) => {
  const { client } = await otherNode(t, {}, (id) => [{ id, result: { outcome: "later", text: "" } }]);
  const request = { request: "cleanup", id: "r", who: "ann" } as const;
  await assert.rejects(client.call("request", { request }), { code: "reply-invalid" });
});

for (const code of ["request-unknown", "request-invalid"])
  test(`${code} for a valid request blames the release only if the node's is older`, async (t) => {
    for (const [featureLevel, expected] of [
      [MIN_MEMBER_LEVEL, "node-too-old"],
      [FEATURE_LEVEL, code],
    ] as const) {
      const { client } = await otherNode(t, { featureLevel }, (id) => [{ id, error: { code, message: "" } }]);
      await assert.rejects(client.call("fencing", {}), { code: expected });
    }
  });
