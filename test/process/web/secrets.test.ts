// The real `systole web` in front of a real node: no response has a password, and a change names the holder of its
// token.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { QUERIES } from "../../../runtime/web/queries/table.ts";
import { eventually } from "../../eventually.ts";
import { Cluster, configuration, pairs, WAIT_MS } from "../../lab/cluster.ts";
import { logIn, openFeed, send, spawnWeb, systole } from "./http-client.ts";

const PASSWORD = /sesame/;

/** Each query is tried with all of these. A new one that accepts none fails the test: add its parameters. */
const PARAMETERS = [
  {},
  { id: "switch" },
  { resource: "switch" },
  { days: 1 },
  { kind: "fence-device" },
  { kind: "fence-device", agent: "http" },
  ...[1, 2, 3, 4, 5, 6].map((number) => ({ number })),
];

/** A fence device that is never started. Its URL is the console's, so that a probe reaches no other server. */
function fenceDevice(url: string): string {
  const paths = { powerPath: "/power", onPath: "/on", offPath: "/off", onText: "on", offText: "off" };
  const parameters = { url, ...paths, username: "operator", password: "first-sesame", pcmk_host_list: "n1" };
  return `<primitive id="switch" class="stonith" type="systole:http">
    <instance_attributes id="switch-params">${pairs("switch", parameters)}</instance_attributes>
    <meta_attributes id="switch-meta">${pairs("switch-meta", { "target-role": "Stopped" })}</meta_attributes>
  </primitive>`;
}

test("no response has a fence device's password, and a change names its holder", {
  timeout: 2 * WAIT_MS,
}, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const node = cluster.node("n1");
  const [audit, tokens] = [join(node.directory, "audit.log"), join(cluster.directory, "tokens")];
  cluster.configure(node, { audit });
  cluster.start(node);
  const { url, output } = await spawnWeb((stop) => t.after(stop), "--socket", node.socketPath, "--dir", tokens);
  const as = (name: string, role: string) =>
    logIn(url, systole("web", "token", "create", name, "--role", role, "--dir", tokens).token);
  const [administrator, reader] = [await as("alice", "administrator"), await as("bob", "reader")];
  const feed = await openFeed(url, reader);
  const post = async (headers: typeof reader, path: string, body: object) => {
    const response = await send(`${url}/api/${path}`, { headers, body });
    assert.doesNotMatch(`${response.bytes}`, PASSWORD, `${path} ${JSON.stringify(body)}`);
    return response;
  };
  await cluster.together(node);
  await cluster.give(node, configuration(cluster, { fencing: fenceDevice(url), resources: "" }));
  await eventually(() => feed.text.includes('"switch"'), "the feed shows the device");

  const parameters = { password: "second-sesame" };
  const action = { action: "update", kind: "fence-device", resource: "switch", parameters, meta: {} };
  assert.deepEqual((await post(reader, "action/preview", { action })).outcome, [403, "not-allowed"]);
  const { json: preview } = await post(administrator, "action/preview", { action });
  assert.ok(preview.id, JSON.stringify(preview));
  assert.deepEqual((await post(reader, "action/apply", { id: preview.id })).outcome, [403, "not-allowed"]);
  await post(administrator, "action/apply", { id: preview.id });
  const isChanged = async () => (await cluster.systole(node, "cib", "query")).out.includes(parameters.password);
  await eventually(isChanged, "root sees the new password");
  assert.match((await cluster.systole(node, "cib", "history")).out, /alice/);
  await eventually(
    () => /alice.*cib-change|cib-change.*alice/.test(readFileSync(audit, "utf8")),
    "the audit log names alice",
    {
      state: () => readFileSync(audit, "utf8").match(/.*cib-change.*/g),
    },
  );

  let answers = "";
  for (const name of Object.keys(QUERIES)) {
    const responses = await Promise.all(PARAMETERS.map((body) => post(reader, `query/${name}`, body)));
    assert.ok(
      responses.some(({ status }) => status !== 400),
      `${name} accepts none of PARAMETERS`,
    );
    answers += responses.map(({ bytes }) => bytes).join();
  }
  assert.match(answers, /"operator"/, "the device's other parameters are shown");
  assert.doesNotMatch(feed.text + output.err, PASSWORD);
});
