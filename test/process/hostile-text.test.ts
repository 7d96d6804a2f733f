// Puts control characters and a forged line into what users and agents control, and reads it back from a real node.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { Cluster, configuration } from "../lab/cluster.ts";
import { onTerminal } from "./terminal.ts";

const DIST = join(import.meta.dirname, "../../dist");

/** Hostile text that a CIB can store, which excludes the escape character. */
const STORED = "hostile\nFORGED\rX\u007f\u009b31m\u202e";
const IN_XML = STORED.replace("\n", "&#10;").replace("\r", "&#13;");
/** Hostile text for arguments and output, with escape sequences. */
const TYPED = `${STORED}\u001b[2J\u001b]0;title\u0007`;
const UNSAFE = /(?![\n\t])[\p{Cc}\p{Bidi_Control}]/u;

const RESOURCES = `<primitive id="web" class="ocf" provider="systole" type="dummy" description="${IN_XML}">
  <meta_attributes id="web-meta"><nvpair id="web-note" name="note" value="${IN_XML}"/></meta_attributes>
</primitive>`;

/** Commands whose output contains one of the hostile texts. */
const VIEWS = [
  ["status", "--full"],
  ["events"],
  ["cib", "history"],
  ["resource", "show", "web"],
  ["resource", "show", "crash"],
  ["resource", "logs", "crash"],
  ["resource", "why", "crash"],
  ["attribute", "get", "n1"],
  ["incident", "last"],
  ["doctor"],
];

test("text from users and agents", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const n1 = cluster.node("n1");
  await cluster.startAll();
  await cluster.give(n1, configuration(cluster, { resources: RESOURCES }));
  const systole = (...words: string[]) => cluster.systole(n1, ...words);
  const terminal = (program: string, ...words: string[]) =>
    onTerminal([process.execPath, join(DIST, program), ...words], { SYSTOLE_SOCKET: n1.socketPath });

  const program = join(cluster.directory, STORED);
  writeFileSync(program, `#!/bin/sh\nprintf %s '${TYPED}' >&2; exit 3\n`, { mode: 0o755 });
  const crash = ["crash", "process", "--param", `program=${program}`, "--meta", "migration-threshold=1"];
  assert.equal((await systole("attribute", "set", "n1", "note", STORED, "--reason", TYPED)).code, 0);
  await systole("resource", "create", ...crash);
  await cluster.until("the service has failed", () => cluster.status(n1)?.failedOperations[0]);

  await t.test("has no control characters, and starts no line", async () => {
    for (const words of VIEWS) {
      const { out, err } = await systole(...words);
      const label = `${words.join(" ")}:\n${out}${err}`;
      assert.match(out, /hostile/, label);
      assert.doesNotMatch(out + err, UNSAFE, label);
      assert.doesNotMatch(out + err, /^\s*FORGED/m, label);
    }
    assert.doesNotMatch(cluster.log(n1, 1_000), UNSAFE);
    assert.doesNotMatch(cluster.log(n1, 1_000), /^\s*FORGED/m);
  });

  await t.test("is escaped in an error", async () => {
    const { err } = await systole("cib", "verify", TYPED);
    assert.match(err, /hostile/);
    assert.doesNotMatch(err, UNSAFE);
  });

  await t.test("is exact as data", async () => {
    assert.equal((await systole("attribute", "get", "n1", "note")).out, `${STORED}\n`);
    assert.ok((await systole("cib", "query")).out.includes("\u007f\u009b31m\u202e"));

    const { out } = await systole("attribute", "get", "n1", "note", "--json");
    assert.doesNotMatch(out, UNSAFE);
    assert.deepEqual(JSON.parse(out), { note: STORED });
  });

  await t.test("is escaped on a terminal, also as data and in Pacemaker's tools", async () => {
    for (const [name = "", ...words] of [
      ["systole.mjs", "cib", "query"],
      ["pacemaker-tools.mjs", "crm_attribute", "--node", "n1", "--name", "note", "--query"],
      ["pacemaker-tools.mjs", "crm_mon", "-1", "-A"],
    ]) {
      const shown = await terminal(name, ...words);
      assert.match(shown, /\\u009b31m\\u202e/, words[0]);
      assert.doesNotMatch(shown, UNSAFE, words[0]);
      if (words[0] === "crm_mon") assert.doesNotMatch(shown, /^FORGED/m);
    }
  });

  await t.test("leaves the status its colours, on a terminal without a size", async () => {
    const shown = await terminal("systole.mjs", "status");
    const plain = stripVTControlCharacters(shown);

    assert.ok(shown.includes("\u001b[31m"));
    assert.match(plain, /\bweb\b/);
    assert.ok(plain.split("\n").every((line) => line.length <= 80));
  });
});
