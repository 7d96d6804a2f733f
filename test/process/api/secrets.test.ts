// Tests that a secret printed by an agent reaches no log, event, exit reason or report, even after it was changed or
// the node restarted.
//
// Every secret contains "kiwi". The call `look-only` makes a connection read-only.

import assert from "node:assert/strict";
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { connectApi } from "../../../runtime/client/connection.ts";
import { Cluster, configuration, pairs } from "../../lab/cluster.ts";

/**
 * An OCF script whose start fails, and prints all secrets that it has ever been given. Only its metadata declares that
 * `pin` is a secret.
 */
const AGENT = `#!/bin/sh
case $1 in
  meta-data) echo '<resource-agent name="talker"><version>1.0</version><parameters>
    <parameter name="token"><content type="string"/></parameter><parameter name="file"><content type="string"/></parameter>
    <parameter name="pin" private="1"><content type="string"/></parameter></parameters></resource-agent>' ;;
  start) echo "$OCF_RESKEY_token $OCF_RESKEY_pin" >>"$OCF_RESKEY_file"; echo refused: $(cat "$OCF_RESKEY_file") >&2; exit 1 ;;
  monitor) exit 7 ;;
esac
`;
const ALL_TIME = { sinceEpochMs: 0, untilEpochMs: Number.MAX_SAFE_INTEGER, limit: 1_000 };

const leaksIn = (text: string): string[] => text.match(/.{0,80}kiwi.{0,20}/g) ?? [];

test("current and former secrets are stored nowhere but in the configuration, and no search finds them", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const node = cluster.node("n1");
  mkdirSync(join(cluster.directory, "agents/trial"), { recursive: true });
  writeFileSync(join(cluster.directory, "agents/trial/talker"), AGENT, { mode: 0o755 });
  cluster.configure(node, { agentFolders: [join(cluster.directory, "agents")] });
  const failWith = async (id: string, token: string, pin: string): Promise<void> => {
    const set = `<instance_attributes id="set">${pairs("set", { token, pin, file: join(cluster.directory, "said") })}</instance_attributes>`;
    const resources = `<primitive id="${id}" class="ocf" provider="trial" type="talker">${set}</primitive>`;
    await cluster.give(node, configuration(cluster, { resources }));
    await cluster.event(`${id} fails`, 0, (event) => event.resource === id && event.text.includes("refused: ******"));
  };
  cluster.start(node);
  await cluster.together(node);
  await failWith("first", "kiwi-token-1", "kiwi-pin-1");
  await failWith("second", "kiwi-token-2", "kiwi-pin-2");
  const reason = ["--reason", "kiwi-pin-1 has leaked"];
  assert.equal((await cluster.systole(node, "property", "set", "batch-limit", "7", ...reason)).code, 0);
  assert.deepEqual(leaksIn(JSON.stringify(await cluster.client(node).call("cib-query", { section: "status" }))), []);
  assert.equal((await cluster.systole(node, "resource", "delete", "second")).code, 0);
  cluster.signal(node, "SIGTERM");
  await cluster.ended(node);
  const events = join(node.directory, "state/events.jsonl");
  for (const file of [node.logPath, events]) assert.deepEqual(leaksIn(readFileSync(file, "utf8")), [], file);

  // As stored by an older release.
  const old = { epochMs: 1, kind: "note", code: "old", text: "said kiwi-token-1 and kiwi-pin-2", severity: "info" };
  appendFileSync(events, `${JSON.stringify(old)}\n`);
  cluster.start(node);
  await cluster.together(node);
  const client = await connectApi(node.socketPath);
  t.after(() => client.close());
  assert.match(JSON.stringify(await client.call("backup", {})), /kiwi-token-1/);
  assert.match(JSON.stringify(await client.call("cib-history", { limit: 100 })), /kiwi-pin-1 has leaked/);
  await client.call("look-only", {});
  const found = async (text: string) =>
    (await client.call("events", { ...ALL_TIME, text })).events.map((one) => one.text);
  assert.deepEqual(await found("said kiwi"), []);
  assert.deepEqual(await found("said *"), ["said ****** and ******"]);
  const { changes } = await client.call("cib-history", { limit: 100 });
  const documents = await Promise.all(changes.map(({ number }) => client.call("cib-document", { number })));
  assert.deepEqual(leaksIn(JSON.stringify([changes, documents, await client.call("accounts", {})])), []);
});

test("a program that prints its arguments and its environment shows no password, quoted or from a file", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const node = cluster.node("n1");
  const program = join(cluster.directory, "talker");
  const variables = join(cluster.directory, "variables");
  writeFileSync(program, '#!/bin/sh\necho "refused $DB_PASSWORD on port $PORT: $*" >&2; exit 3\n', { mode: 0o755 });
  writeFileSync(variables, "DB_PASSWORD='kiwi-1 kiwi-2'\nPORT=5432\n");
  cluster.start(node);
  await cluster.together(node);
  await cluster.give(node, configuration(cluster, { resources: "" }));
  const parameters = [
    `program=${program}`,
    "readyUrl=http://127.0.0.1:1/",
    `environment=secret:file:${variables}`,
    "arguments=--password 'kiwi-3 kiwi-4' --token=abcd&kiwi-5 mysql://u:ab@kiwi-6@h/db",
  ];
  await cluster.systole(node, "resource", "create", "db", "process", ...parameters.flatMap((one) => ["--param", one]));
  const output = "refused ****** on port ******: --password ****** --token=****** mysql://******@h/db";
  await cluster.event("db fails", 0, (event) => event.resource === "db" && event.text.includes(output));
  const client = await connectApi(node.socketPath);
  t.after(() => client.close());
  await client.call("look-only", {});
  const answers = [client.call("cib-query", {}), client.call("events", ALL_TIME), client.call("accounts", {})];
  assert.deepEqual(leaksIn(JSON.stringify(await Promise.all(answers)) + readFileSync(node.logPath, "utf8")), []);
});
