// Tests the candidates that `systole completion` gives to a shell.
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import { withAttributes, withChildren } from "../../../runtime/kernel/cib/element.ts";
import { FakeNode } from "./fake-node.ts";

let node: FakeNode;
beforeEach(async () => {
  node = await FakeNode.start();
});
afterEach(() => node.stop());

/** The completions of the last argument. */
async function complete(...words: readonly string[]): Promise<string[]> {
  const { code, out, err } = await node.type(["completion", "zsh", "--", "systole", ...words]);
  assert.equal(code, 0, err);
  return out.split("\n").slice(0, -1);
}

/** The same for bash, which passes the line as it is. */
async function completeLine(line: string): Promise<string[]> {
  return (await node.type(["completion", "bash", "--", line])).out.split("\n").slice(0, -1);
}

describe("completion", () => {
  test("completes commands and options from the program's definitions", async () => {
    assert.deepEqual(await complete("resource", "un"), ["unmanage", "ungroup", "unclone"]);
    assert.deepEqual(await complete("resource", "delete", "--f"), ["--force-switchover", "--force"]);
    assert.deepEqual(await complete("completion", ""), ["bash", "zsh", "fish"]);
  });

  test("completes resources, nodes, agents and their parameters", async () => {
    assert.deepEqual(await complete("resource", "restart", "ba"), ["basket"]);
    assert.deepEqual(await complete("resource", "move", "web", ""), ["n1", "n2", "n3"]);
    assert.deepEqual(await complete("resource", "create", "new", "pro"), ["process"]);
    const given = ["--param", "program=x", "--param", ""];
    assert.deepEqual(await complete("resource", "create", "new", "process", ...given), ["arguments="]);
    assert.deepEqual(await complete("resource", "create", "new", "dummy", "--on", "n1,"), ["n1,n2", "n1,n3"]);
    assert.deepEqual(await complete("constraint", "add", "web", "never-on", "n"), ["n1", "n2", "n3"]);
  });

  test("completes the bundled plugins of a kind for a new project", async () => {
    assert.deepEqual(await complete("new", "alert", "mine", "--from", ""), [
      "systole:alertmanager",
      "systole:syslog",
      "systole:webhook",
    ]);
    assert.deepEqual(await completeLine("systole new fence-device mine --from systole:red"), ["redfish"]);
  });

  test("gives bash only the part after a colon or an equals sign", async () => {
    assert.deepEqual(await completeLine("systole resource create new 'process' --param pro"), ["program="]);
    assert.deepEqual(await completeLine("systole  resource why we"), ["web"]);
    assert.deepEqual(await completeLine("systole resource list "), []);
  });

  test("never inserts text that a shell would execute", async () => {
    const nasty = "n9$(touch /tmp/x)";
    const rename = (one: typeof node.cib): typeof node.cib =>
      one.attributes["uname"] === "n3"
        ? withAttributes(one, { uname: nasty })
        : withChildren(
            one,
            one.children.map((child) => rename(child)),
          );
    node.cib = rename(node.cib);
    assert.deepEqual(await complete("resource", "move", "web", "n"), ["n1", "n2"]);
  });

  test("is silent when no node responds", async () => {
    const { code, out, err } = await node.type(
      ["completion", "zsh", "--socket", "/nowhere/s", "--", "systole", "standby", ""],
      {},
    );
    assert.deepEqual({ code, out, err }, { code: 0, out: "", err: "" });
  });
});
