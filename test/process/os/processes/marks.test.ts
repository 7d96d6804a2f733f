// Tests marks: the numbers that identify the processes of a node and of each service, and that children inherit as a
// resource limit. This process has the role of the node.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { claimNode, markOf, newMark, nodeOf, nodesWith, startMarked } from "../../../../runtime/os/processes/marks.ts";
import { findService } from "../../../../runtime/os/processes/service-search.ts";
import { TOKEN_NAME } from "../../../../runtime/os/processes/tokens.ts";

process.env["SYSTOLE_TEST_NODE"] = `${process.pid}`;
const node = claimNode();
const skip = node === undefined ? "missing: a hard limit on file locks that allows marks" : false;

test("a node is found by the environment that it was started with", { skip }, () => {
  assert.equal(nodeOf(markOf("self") ?? 0), node);
  assert.deepEqual([...nodesWith(`SYSTOLE_TEST_NODE=${process.pid}`)], [node]);
  assert.equal(nodesWith("SYSTOLE_TEST_NODE=another").size, 0);
});

test("a service has its own number from the start, shared by all its descendants", { skip }, async () => {
  const mark = newMark();
  const child = startMarked(mark, () =>
    spawn("sh", ["-c", "env -i setsid sleep 1000 & echo $!; exec sleep 1000"], {
      detached: true,
      stdio: ["ignore", "pipe", "ignore"],
    }),
  );
  const inner = Number(String((await once(child.stdout, "data"))[0]));
  try {
    assert.deepEqual([markOf(child.pid ?? 0), markOf(inner)], [mark, mark]);
    assert.equal(nodeOf(mark ?? 0), node);
    assert.notEqual(markOf("self"), mark);
  } finally {
    child.kill("SIGKILL");
    process.kill(inner, "SIGKILL");
  }
});

test("concurrent lookups of services never confuse them", { skip }, async (t) => {
  const services = ["a", "b", "c"].map((name) => {
    const signs = { token: `${name}${process.pid}`, mark: newMark() };
    const env = name === "c" ? process.env : { ...process.env, [TOKEN_NAME]: signs.token };
    const child = startMarked(signs.mark, () => spawn("sleep", ["1000"], { env, stdio: "ignore" }));
    t.after(() => child.kill("SIGKILL"));
    return { signs, child };
  });
  const found = () => Promise.all(services.map(async ({ signs }) => (await findService(signs))?.pid));
  const [first, second, third] = services.map(({ child }) => child);
  assert.ok(first && second && third);
  assert.deepEqual(await found(), [first.pid, second.pid, third.pid]);
  first.kill("SIGKILL");
  await once(first, "exit");
  assert.deepEqual(await found(), [undefined, second.pid, third.pid]);
});
