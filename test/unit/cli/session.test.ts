// Tests what the commands share: retries of a change, prompts, exit codes, terminal output and the choice of socket.
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import { Compile } from "typebox/schema";
import { formatXml, parseXml } from "../../../runtime/formats/xml.ts";
import { ClusterStatusSchema } from "../../../runtime/model/status/schema.ts";
import { saveExitReason } from "../../../runtime/os/exit-reason.ts";
import { FakeNode, NOON_EPOCH_MS } from "./fake-node.ts";

let node: FakeNode;
beforeEach(async () => {
  node = await FakeNode.start();
});
afterEach(() => node.stop());

/** Changes the configuration, as a concurrent operator would. */
function bump(): void {
  node.setProperty("batch-limit", `${node.requests.length}`);
}

describe("changes", () => {
  test("are recomputed after a concurrent change of the configuration", async () => {
    let times = 2;
    node.beforeChange = () => {
      if (times-- > 0) bump();
    };
    const { code, out } = await node.run("resource stop web");
    assert.equal(code, 0);
    assert.equal(out, '"web" is now disabled, which tells the cluster to stop it.\n');
    assert.equal(node.requests.length, 3);
  });

  test("are abandoned when the configuration keeps changing", async () => {
    node.beforeChange = bump;
    const { code, err } = await node.run("resource stop web");
    assert.equal(code, 1);
    assert.match(err, /^systole: Refused, nothing was changed: The configuration has changed since/);
    assert.equal(node.requests.length, 20);
  });

  test("that stop a running service prompt a user first, but never a script", async () => {
    const terminal = { terminal: true, answer: "no" };
    const no = await node.run("resource stop web", terminal);
    assert.equal(no.code, 1);
    assert.match(no.err, /Stop +web .*\nContinue\? \(yes or no\) \nsystole: Nothing was changed\.\n$/);
    assert.equal(node.requests.length, 0);
    assert.equal((await node.run("resource update web --monitor 7s", terminal)).code, 0, "nothing stops");
    assert.equal((await node.run("resource stop web --yes", terminal)).code, 0);
    assert.equal((await node.run("resource stop database", { ...terminal, answer: "yes" })).code, 0);
    assert.equal((await node.run("resource stop basket")).code, 0);
  });

  test("of unknown outcome are retried with the same id", async () => {
    node.outcomes.push({ outcome: "unknown", reason: "A view formed in between." });
    const { code } = await node.run("resource stop web");
    assert.equal(code, 0);
    const ids = node.requests.map((request) =>
      request !== null && typeof request === "object" && "id" in request ? request.id : undefined,
    );
    assert.equal(ids.length, 2);
    assert.equal(ids[0], ids[1]);
  });

  test("whose outcome stays unknown exit with 69 and name the remedy", async () => {
    const outcome = { outcome: "unknown", reason: "A view formed in between." } as const;
    node.outcomes.push(outcome, outcome, outcome);
    const { code, err } = await node.run("resource stop web");
    assert.equal(code, 69);
    assert.match(err, /It is unknown whether the change was made: A view formed in between\. Check/);
  });

  test("of unknown outcome stay unknown when a node then refuses for a local reason", async () => {
    node.outcomes.push({ outcome: "unknown", reason: "A view formed in between." });
    node.outcomes.push({ outcome: "refused", code: "no-quorum", reason: "There is no quorum." });
    const { code, err } = await node.run("resource stop web");
    assert.equal(code, 69);
    assert.match(
      err,
      /unknown whether the change was made: An earlier request has no answer yet, and now: There is no quorum/,
    );
  });

  test("that the cluster refuses exit with 1, also with JSON output", async () => {
    node.outcomes.push({ outcome: "refused", code: "no-quorum", reason: "There is no quorum. Bring nodes back." });
    const { code, out } = await node.run("resource stop web --json");
    assert.equal(code, 1);
    assert.deepEqual(JSON.parse(out).error.code, "no-quorum");
  });
});

test("a waiting command reports a failed fence, which blocks all progress", async () => {
  const started = 'operation="start" interval="0" call-id="5" rc-code="0"';
  const stuck = 'operation="stop" interval="0" call-id="5" rc-code="1"';
  node.cib = parseXml(formatXml(node.cib).replace(started, stuck));
  const record = { target: "n2", action: "off", state: "failed", text: "no answer" } as const;
  node.fences = [{ ...record, by: "n1", epochMs: NOON_EPOCH_MS, durationMs: 1 }];
  const { code, err } = await node.run("resource stop web --wait", {
    // After the first message, remove the status, so that nothing is left to wait for.
    onErr: () => {
      node.cib = { ...node.cib, children: node.cib.children.filter(({ name }) => name !== "status") };
    },
  });
  assert.equal(code, 0);
  assert.match(err, /^n2 could not be fenced \(no answer\)/);
});

describe("fencing prompts for confirmation", () => {
  test("and accepts the node's name as confirmation", async () => {
    const { code, err } = await node.run("fence n3", { answer: "n3" });
    assert.equal(code, 0);
    assert.match(err, /n3 loses power at once, with everything that runs there\. Type the node's name to continue: /);
    assert.equal(node.requests.length, 1);
  });

  test("and so does fence confirm", async () => {
    const { code, err } = await node.run("fence confirm n3", { answer: "n3" });
    assert.equal(code, 0, err);
    assert.match(err, /If n3 still has power, its resources will run twice/);
    assert.deepEqual(
      node.requests.map((one) => (one !== null && typeof one === "object" && "request" in one ? one.request : "")),
      ["fence-confirm"],
    );
  });

  test("also in a new cluster, whose CIB has no nodes yet", async () => {
    node.cib = parseXml(
      "<cib><configuration><crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>",
    );
    assert.equal((await node.run("fence confirm n3 --yes")).code, 0);
    assert.match((await node.run("fence confirm n9 --yes")).err, /There is no node "n9"/);
  });

  test("and accepts nothing else", async () => {
    const { code, err } = await node.run("fence n3", { answer: "y" });
    assert.equal(code, 1);
    assert.match(err, /The name does not match, so n3 was not fenced/);
    assert.equal(node.requests.length, 0);
  });
});

test("when a node has exited, its exit reason explains why none is running", async () => {
  const other = `${node.socket}-2`;
  saveExitReason(other, "In this file id 2 is n3.");
  const { code, err } = await node.run(`status --socket ${other}`);
  assert.equal(code, 69);
  assert.match(err, /No node is running here\. The last one ended with: In this file id 2 is n3\./);
});

describe("status", () => {
  test("as JSON conforms to its schema", async () => {
    const { out } = await node.run("status --json");
    const schema = Compile(ClusterStatusSchema);
    const value: unknown = JSON.parse(out);
    assert.ok(schema.Check(value), JSON.stringify(schema.Errors(value)[1].slice(0, 3)));
  });

  test("has colour on a terminal, but not with NO_COLOR, TERM=dumb or a pipe", async () => {
    assert.ok((await node.run("status", { terminal: true })).out.includes("\u001b["));
    for (const options of [
      { terminal: true, env: { NO_COLOR: "1" } },
      { terminal: true, env: { TERM: "dumb" } },
      { terminal: false },
    ]) {
      assert.ok(!(await node.run("status", options)).out.includes("\u001b["), JSON.stringify(options));
    }
  });

  test("is plain ASCII in an ASCII locale", async () => {
    const { out } = await node.run("status", { env: { LANG: "C" } });
    assert.match(out, /^[\n\x20-\x7e]+$/);
    assert.match(out, /\* n1 {3}online/);
  });

  test("fits a narrow terminal", async () => {
    const { out } = await node.run("status", { columns: 40 });
    for (const line of out.split("\n")) assert.ok([...line].length <= 40, line);
  });

  test("--watch without a terminal prints events as lines until Ctrl-C", async () => {
    const { code, out } = await node.run("status --watch", {
      onOut(text, interrupt) {
        if (text.includes("[2Joff")) interrupt();
        else if (text.includes("view 4")) {
          const text = "n3 is \u001b[2Joff";
          node.events.add({ epochMs: NOON_EPOCH_MS + 1000, kind: "fence", code: "off", text, severity: "warning" });
        }
      },
    });
    assert.equal(code, 0);
    assert.equal(out, "12:00:00 n1, n2 form view 4\n12:00:01 warning: n3 is \\u001b[2Joff\n");
  });

  test("--watch exits with 69 when the node exits", async () => {
    let stopped = false;
    const { code, out } = await node.run("status --watch --json", {
      onOut() {
        if (!stopped) void node.stop();
        stopped = true;
      },
    });
    assert.equal(code, 69);
    assert.match(out, /"code":"connection-lost"/);
  });
});

test("the default socket comes from the environment, and --socket overrides it", async () => {
  const { code } = await node.run("status", { env: { SYSTOLE_SOCKET: "/nowhere" } });
  assert.equal(code, 69);
  assert.equal((await node.run(`status --socket ${node.socket}`, { env: { SYSTOLE_SOCKET: "/nowhere" } })).code, 0);
});
