// The control API across releases: old clients get what they know, and clients ignore what a newer node adds.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { type TestContext, test } from "node:test";
import { ClientLevel } from "../../../runtime/api/client-level.ts";
import { RELEASED_PUSHES, RELEASED_RESPONSES } from "../../../runtime/api/released.ts";
import { type Connection, connectApi } from "../../../runtime/client/connection.ts";
import { FEATURE_LEVEL } from "../../../runtime/kernel/release.ts";
import { isMethod } from "../../../runtime/protocol/control/request-line.ts";
import { API, type Push, pushSchema } from "../../../runtime/protocol/control/schema.ts";
import { narrow, type Shape, shapeOf } from "../../../runtime/protocol/control/shape.ts";

/** The members that a client of the released shape would miss or reject in a current response. */
function breaks(released: Shape | undefined, current: Shape | undefined, path: string): string[] {
  if (released === undefined) return [];
  if (released.type === "enum" && current?.type === "enum") {
    const member = path.split(".").at(-1);
    const isKnown = (value: string) => released.values.includes(String(narrow(released, value, member)));
    return current.values.filter((value) => !isKnown(value)).map((value) => `${path}: "${value}" has no fallback`);
  }
  if (released.type === "object" && current?.type === "object") {
    return [...released.members].flatMap(([name, shape]) =>
      current.members.has(name)
        ? breaks(shape, current.members.get(name), `${path}.${name}`)
        : `${path}.${name} is gone`,
    );
  }
  if (released.type === "union" && current?.type === "union") {
    const added = current.variants.length > released.variants.length && path !== "push";
    const inner = released.variants.flatMap((variant, at) => breaks(variant, current.variants[at], path));
    return added ? [`${path} has a new variant`] : inner;
  }
  return [`${path} has another type`];
}

test("every released method and member still exists, and every new enum value has a fallback", () => {
  const found = Object.values(RELEASED_RESPONSES).flatMap((answers) =>
    [...answers].flatMap(([method, shape]) =>
      isMethod(method) ? breaks(shape, shapeOf(API[method].result), method) : `${method} is gone`,
    ),
  );
  assert.deepEqual([...found, ...breaks(RELEASED_PUSHES, shapeOf(pushSchema), "push")], []);
});

test("an old client's backup loses nothing", () => {
  assert.deepEqual(breaks(shapeOf(API.backup.result), RELEASED_RESPONSES[1].get("backup"), "backup"), []);
});

test("each client gets the members of its level", async () => {
  const status = { cluster: "shop", fencingProblems: [], later: 1 };
  // The result of `status` for a client whose first request was `method`, with this feature level. `isCommand`: the
  // client is the `systole` command.
  const answerFor = (isCommand: boolean, method: string, level?: number) => {
    const client = new ClientLevel(async () => isCommand);
    client.observe(method, level);
    return client.narrowResult("status", status);
  };
  assert.deepEqual(await answerFor(true, "subscribe"), { cluster: "shop" });
  assert.deepEqual(await answerFor(true, "checkup"), { cluster: "shop", fencingProblems: [] });
  assert.deepEqual(await answerFor(false, "status"), { cluster: "shop", fencingProblems: [] });
  assert.deepEqual(await answerFor(true, "status", FEATURE_LEVEL), status);
});

const EVENT = { epochMs: 1, kind: "note", code: "x", text: "t", severity: "warning" };
const LATER_EVENT = { ...EVENT, severity: "critical", later: 1 };

test("an old client gets no push, member or severity that it would reject", () => {
  const client = new ClientLevel(async () => true);
  assert.deepEqual(client.narrowPush({ push: "event", event: LATER_EVENT }), { push: "event", event: EVENT });
  assert.equal(client.narrowPush({ push: "later" }), undefined);
});

/** A node of another release: `lines` gives the response to each request. */
async function otherNode(t: TestContext, hello: object, lines: (id: number) => readonly object[]) {
  const directory = mkdtempSync(join(tmpdir(), "systole-api-"));
  const requests: object[] = [];
  const server = createServer((socket) => {
    const send = (line: object) => socket.write(`${JSON.stringify(line)}\n`);
    send({ push: "hello", api: 1, version: "", cluster: "c", node: "n1", pid: 1, startedEpochMs: 1, ...hello });
    createInterface({ input: socket }).on("line", (line) => {
      requests.push(JSON.parse(line));
      lines(requests.length).forEach(send);
    });
  }).listen(join(directory, "s"));
  await once(server, "listening");
  const client: Connection = await connectApi(join(directory, "s"));
  t.after(() => {
    client.close();
    server.close();
    rmSync(directory, { recursive: true });
  });
  return { client, requests };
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

test("an older node gets no member that it would reject, and its refusal names the release as the cause", async (t) => {
  const { client, requests } = await otherNode(t, {}, (id) => [
    { id, error: { code: "request-unknown", message: "" } },
  ]);
  await assert.rejects(client.call("fencing", {}), { code: "node-too-old" });
  assert.deepEqual(requests, [{ id: 1, method: "fencing", params: {} }]);
});
