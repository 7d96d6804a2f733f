// Tests that sd_notify messages arrive intact: at a path, and in the abstract namespace.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { type TestContext, test } from "node:test";
import { takeServiceManager } from "../../../runtime/os/sd-notify.ts";
import { requires } from "../../lab/requires.ts";

/**
 * Prints a ready line, then each datagram as a line of JSON. In Python, because Node.js has no Unix datagram sockets.
 */
const RECEIVER = `import json, socket, sys
path = sys.argv[1]
receiver = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
receiver.bind("\\0" + path[1:] if path[0] == "@" else path)
print(json.dumps("listens"), flush=True)
while True:
    print(json.dumps(receiver.recv(4096).decode()), flush=True)
`;

async function receive(t: TestContext, path: string): Promise<() => Promise<unknown>> {
  const child = spawn("python3", ["-c", RECEIVER, path], { stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => child.kill("SIGKILL"));
  const lines = createInterface({ input: child.stdout });
  const next = async (): Promise<unknown> => JSON.parse(String((await once(lines, "line"))[0]));
  assert.equal(await next(), "listens");
  return next;
}

function newSocketPath(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "systole-notify-"));
  t.after(() => rmSync(directory, { recursive: true }));
  return join(directory, "notify");
}

test("lines arrive as one datagram, at a path and in the abstract namespace", {
  skip: requires({ python3: "python3" }),
}, async (t) => {
  for (const path of [newSocketPath(t), `@systole-test-${process.pid}`]) {
    const next = await receive(t, path);
    const received = next();
    const manager = takeServiceManager({ NOTIFY_SOCKET: path });
    assert.equal(await manager?.notify(["READY=1", "STATUS=é"]), true);
    assert.equal(await received, "READY=1\nSTATUS=é");
  }
});

test("the variables apply only to this process, and only if systemd expects notifications", () => {
  const env = { NOTIFY_SOCKET: "/none", WATCHDOG_USEC: "60000000", WATCHDOG_PID: `${process.pid}`, PATH: "/bin" };
  assert.equal(takeServiceManager(env)?.watchdogMs, 60_000);
  assert.deepEqual(env, { PATH: "/bin" });
  assert.equal(
    takeServiceManager({ NOTIFY_SOCKET: "/none", WATCHDOG_USEC: "9", WATCHDOG_PID: "1" })?.watchdogMs,
    undefined,
  );
  assert.equal(takeServiceManager({}), undefined);
  assert.equal(takeServiceManager({ NOTIFY_SOCKET: "vsock:2:1" }), undefined);
});

test("a missing service manager is a result, not an error", async () => {
  assert.equal(await takeServiceManager({ NOTIFY_SOCKET: "/none/notify" })?.notify(["READY=1"]), false);
});
