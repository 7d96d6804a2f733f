// The cluster's tokens, with real nodes and a real console on each.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { readWebTokens } from "../../../runtime/client/cluster/web-tokens.ts";
import { connectReadOnly } from "../../../runtime/web/feed/node-connection.ts";
import { eventually } from "../../eventually.ts";
import { Cluster, type ClusterNode, configuration, WAIT_MS } from "../../lab/cluster.ts";
import { type Headers, logIn, openFeed, send, spawnWeb } from "./http-client.ts";

const LIMIT = { timeout: 4 * WAIT_MS };

async function consoleOn(t: TestContext, cluster: Cluster, node: ClusterNode) {
  const directory = join(node.directory, "tokens");
  const { url } = await spawnWeb((stop) => t.after(stop), "--socket", node.socketPath, "--dir", directory);
  return {
    url,
    directory,
    token: async (...words: string[]) =>
      JSON.parse((await cluster.systole(node, "web", "token", ...words, "--json")).out),
    login: async (token: string) => (await send(`${url}/api/login`, { body: { token } })).outcome,
    preview: async (headers: Headers) =>
      (await send(`${url}/api/action/preview`, { headers, body: { action: { action: "standby", node: "n1" } } }))
        .outcome,
  };
}

/** An outcome is the HTTP status and the error code. */
const ACCEPTED = [200, undefined];
const INVALID = [401, "token-invalid"];

test("tokens and revocations belong to the cluster", LIMIT, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 3 });
  const [n1, n2, n3] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  await cluster.startAll();
  await cluster.give(n1, configuration(cluster, { resources: "" }));
  const [one, three] = await Promise.all([consoleOn(t, cluster, n1), consoleOn(t, cluster, n3)]);
  const alice = await one.token("create", "alice", "--role", "administrator");
  const bob = await one.token("create", "bob", "--role", "administrator");
  const bobOnThree = await three.token("create", "bob", "--dir", three.directory);
  const stop = async (node: ClusterNode) => {
    cluster.signal(node, "SIGTERM");
    await cluster.ended(node);
  };

  await t.test("a token and its session are valid on another node; the cookie alone is not", async () => {
    assert.deepEqual([alice.scope, bobOnThree.scope], ["cluster", "node"]);
    await eventually(async () => (await three.login(bob.token))[0] === 200, "n3 has the tokens");
    assert.deepEqual([await one.login(bobOnThree.token), await three.login(bobOnThree.token)], [INVALID, ACCEPTED]);

    const headers = await logIn(one.url, alice.token, { headers: { host: "localhost:7900" } });
    const cookieAlone = { headers: { host: "localhost:7900", cookie: headers.cookie } };
    assert.deepEqual((await send(`${three.url}/api/session`, cookieAlone)).outcome, [401, "session-ended"]);
    assert.deepEqual(await three.preview(headers), ACCEPTED);
  });

  await t.test("a read-only user sees no hash", async () => {
    const { tokens } = await readWebTokens(cluster.client(n1));
    assert.equal(tokens.length, 2);
    const reader = await connectReadOnly(n1.socketPath);
    t.after(reader.close);
    const { connection } = reader;
    const history = await reader.cib.history(10);
    const documents = history.map(({ number }) => connection.call("cib-document", { number }));
    const reads = [connection.call("cib-query", {}), connection.call("status", {}), connection.call("accounts", {})];
    const seen = JSON.stringify([history, await Promise.all([...documents, ...reads])]);
    for (const { sha256 } of tokens) assert.ok(!seen.includes(sha256));
    await assert.rejects(readWebTokens(connection), { code: "not-allowed" });
  });

  await t.test("a revocation ends open pages, and neither undo nor apply takes it back", async () => {
    const saved = join(cluster.directory, "saved.xml");
    writeFileSync(saved, await cluster.sh(n1, "systole cib query"));
    const feed = await openFeed(one.url, await logIn(one.url, bob.token));
    await stop(n3);
    assert.equal((await cluster.systole(n2, "web", "token", "revoke", "bob", "--dir", one.directory)).code, 0);
    await eventually(() => feed.ended, "the feed ends");

    const { changes } = await cluster.client(n1).call("cib-history", { limit: 10 });
    const revocation = changes.findLast(({ why }) => why.includes("bob"));
    const undo = await cluster.systole(n1, "cib", "undo", `${revocation?.number}`, "--json");
    assert.equal(JSON.parse(undo.out).error.code, "protected");
    await cluster.sh(n1, `sed -i 's/value="stop"/value="freeze"/' ${saved}; systole cib apply --force ${saved}`);
    assert.match(await cluster.sh(n1, "systole property get no-quorum-policy"), /freeze/);
    assert.deepEqual([await one.login(bob.token), await one.login(alice.token)], [INVALID, ACCEPTED]);
  });

  await t.test("a node that was down allows no change until it has quorum, and then knows the revocation", async () => {
    await stop(n2);
    await stop(n1);
    cluster.start(n3);
    await cluster.until("n3 runs", () => cluster.status(n3));
    assert.deepEqual(await three.preview(await logIn(three.url, bob.token)), [409, "no-quorum"]);
    assert.match(
      (await three.token("revoke", "alice", "--dir", three.directory)).error.code,
      /^(no-quorum|unavailable)$/,
    );

    for (const node of [n1, n2]) cluster.start(node);
    await cluster.together(n1, n2, n3);
    assert.deepEqual([await three.login(bob.token), await three.login(bobOnThree.token)], [INVALID, INVALID]);
    assert.deepEqual(await three.preview(await logIn(three.url, alice.token)), ACCEPTED);
    const { tokens } = await three.token("list", "--dir", three.directory);
    assert.deepEqual(
      tokens.map(({ id }: { id: string }) => id),
      [alice.id],
    );
  });
});
