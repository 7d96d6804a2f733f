// Tests what --host refuses before it starts ssh, and that a lost link is not taken for a stopped node.

import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import type { Connection } from "../../../runtime/client/connection.ts";
import { awaitGoal } from "../../../runtime/client/wait/await-goal.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { SystoleError } from "../../../runtime/os/errors.ts";
import { CIB_TEXT, FakeNode } from "./fake-node.ts";

let node: FakeNode;
beforeEach(async () => {
  node = await FakeNode.start();
});
afterEach(() => node.stop());

/** Not a valid host, so no test starts ssh even if a guard fails. */
const HOST = "--host=-berlin";

async function usageErrorOf(...words: string[]): Promise<string> {
  const { code, out } = await node.type([...words, "--json"]);
  assert.equal(code, 64, `${words.join(" ")}: ${out}`);
  assert.equal(node.requests.length, 0);
  return JSON.parse(out).error.message;
}

test("a command that works on this machine refuses --host", async () => {
  const lines = ["patch --status", "upgrade check", "cluster wait", "web token list", "dev x", "cib verify x"];
  for (const line of lines) assert.match(await usageErrorOf(...line.split(" "), HOST), /takes no --host/);
  assert.match(await usageErrorOf("member", "address", "n1", "192.0.2.1", "--file", "x", HOST), /cannot be used with/);
});

test("only some commands take several hosts", async () => {
  assert.match(await usageErrorOf("resource", "stop", "web", HOST, HOST), /one --host/);
  assert.match(await usageErrorOf("status", "--watch", HOST, HOST), /one --host/);
  assert.match(await usageErrorOf("config", "apply", "x.ts", "--no-wait", HOST, HOST), /--no-wait/);
});

test("a host that is empty or looks like an option means neither this machine nor an option of ssh", async () => {
  for (const host of ["", "-4"])
    assert.match(await usageErrorOf("resource", "stop", "web", "--host", host), /not a host/);
});

test("the names of this machine's cluster do not complete a line with --host", async () => {
  const complete = async (line: string) => (await node.type(["completion", "bash", "--", line])).out;
  assert.equal(await complete("systole resource stop ba"), "basket\n");
  assert.equal(await complete("systole resource stop --host berlin ba"), "");
});

test("the wait for a node's stop fails if ssh ends", async () => {
  const fail = () => Promise.reject(new SystoleError("ssh-failed", "The link is down."));
  const hello = { push: "hello", api: 1, version: "", cluster: "", node: "n1", pid: 0, startedEpochMs: 0 } as const;
  const connection: Connection = { hello, call: fail, subscribe: fail, closed: Promise.resolve(""), close() {} };
  const cib = parseXml(CIB_TEXT);
  const wait = awaitGoal(connection, { before: cib, after: cib }, { kind: "shut-down", node: "n1" }, { timeoutMs: 0 });
  await assert.rejects(wait, { code: "ssh-failed" });
});
