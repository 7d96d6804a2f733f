// Follows the recipes of docs/operate/members.md for a new node, a new address and a second network, under a real
// systemd. A client keeps writing to PostgreSQL with synchronous commits, and no server may restart.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { procedureOf, readPage } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { Client } from "../lab/client.ts";
import { runSync } from "../lab/command.ts";
import { admitTestClients } from "../lab/postgresql-access.ts";
import { requires } from "../lab/requires.ts";
import { Session } from "../lab/session.ts";
import { SITE, Site } from "../lab/site.ts";
import { joinToken, PATIENT, Walkthrough } from "../lab/walkthrough.ts";
import { PGDATA, POSTGRESQL, requestScript, VIRTUAL_IP } from "../soak/databases/database.ts";

const skip = requires(...SITE);
const NODES = ["n1", "n2", "n3"];
const WRITE_TIMEOUT_MS = 30_000;

const ADD_LINKS = `${process.execPath} -e '
const file = "/etc/systole/node.json", config = JSON.parse(fs.readFileSync(file));
for (const { id, links } of config.nodes) links.push({ address: "198.51.100." + id, port: 7405 });
fs.writeFileSync(file, JSON.stringify(config))'`;

/** Two nodes run the database, and the third machine is ready to join. Resolves with the client. */
async function buildSite(t: TestContext, site: Site): Promise<Client> {
  const token = joinToken(await site.sh("n1", `systole cluster init shop --two-node --address 192.0.2.1 ${PATIENT}`));
  await site.sh("n2", `systole cluster join ${token}`);
  await site.sh(
    "n1",
    `systole fence-device create pdu dummy --param directory=/var/tmp --param "pcmk_host_list=n1 n2 n3"`,
  );

  const recipe = readPage(POSTGRESQL.page).blocks.filter((block) => procedureOf(block)?.name === "recipe");
  const [onEveryNode = "", onOneNode = ""] = recipe.map(({ text }) => text);
  for (const node of NODES) await site.sh(node, onEveryNode.replace("for address in", "$& 192.0.2.21"));
  await site.sh("n1", onOneNode.replace(" n3=192.0.2.3", ""));
  await admitTestClients(site.cluster, site.cluster.node("n1"));
  await eventually(() => request(site, POSTGRESQL.requests.prepare).then(() => true), "the first write");

  const command = [...site.cluster.enter("client"), ...POSTGRESQL.client(VIRTUAL_IP, "application")];
  const writer = new Client([new Session(command, WRITE_TIMEOUT_MS).channel(POSTGRESQL.write)], { pauseMs: 100 });
  t.after(() => writer.stop());
  return writer;
}

function request(site: Site, text: string): Promise<string> {
  return site.sh("client", requestScript(POSTGRESQL, VIRTUAL_IP, text));
}

test("nodes, addresses and networks change while PostgreSQL keeps running", { skip }, async (t) => {
  const site = await Site.create(t, 3);
  const writer = await buildSite(t, site);

  const follow = (step: string, shell = site.sh) =>
    new Walkthrough(site.cluster, "docs/operate/members.md", shell).follow(step);
  const json = async (command: string) => JSON.parse((await site.attempt("n1", `systole ${command} --json`)).out);
  const status = async () => (await site.sh("n1", "systole status")).replace(/\s+/g, " ");
  const shows = (pattern: RegExp) =>
    eventually(async () => pattern.test(await status()), `${pattern}`, { state: status });
  const upstreamOf = (node: string) =>
    site.sh(node, "runuser -u postgres -- psql -XAtc 'SELECT sender_host FROM pg_stat_wal_receiver'");
  const servers = () => Promise.all(["n1", "n2"].map((node) => site.sh(node, `head -n 3 ${PGDATA}/postmaster.pid`)));

  await shows(/replicas in sync 1/);
  const original = await servers();
  const assertUndisturbed = async () => {
    await shows(/replicas in sync 2/);
    await writer.served();
    assert.equal(await request(site, "SELECT pg_is_in_recovery();"), "f");
    assert.deepEqual(await servers(), original);
  };

  await t.test("a third node joins", async () => {
    await follow("database node");
    await site.sh("n3", `systole cluster join ${joinToken(await site.sh("n1", "systole cluster invite"))}`);
    await assertUndisturbed();
  });

  await t.test("replicas keep their connection if nothing answers at the new address, or only a replica", async () => {
    for (const wrong of ["192.0.2.99", "192.0.2.3"]) {
      const update = `systole resource update db --param "addresses=n1=${wrong} n2=192.0.2.2 n3=192.0.2.3" --wait`;
      await site.attempt("n1", update);
      await shows(new RegExp(`degraded on n2.*from ${wrong}`));
      assert.deepEqual([await upstreamOf("n2"), await upstreamOf("n3")], ["192.0.2.1", "192.0.2.1"]);
      await assertUndisturbed();
    }
    await follow("database node");
  });

  await t.test("the primary's node gets another address, and the command lists the database", async () => {
    await site.sh("n1", "ip address add 192.0.2.21/24 dev eth0");
    await follow("database address", async (node, script) => {
      const output = await site.sh(node, script);
      assert.match(output, /systole resource update db --param 'addresses=n1=192.0.2.21 n2=192.0.2.2 n3=192.0.2.3'/);
      return output;
    });

    for (const node of ["n2", "n3"])
      await eventually(async () => (await upstreamOf(node)) === "192.0.2.21", `${node} has reconnected`);
    // The machine's own /proc/sys is read-only.
    assert.ok(site.cluster.networks);
    runSync([...site.cluster.networks.enter(1), "sysctl", "-w", "net.ipv4.conf.all.promote_secondaries=1"]);
    await site.sh("n1", "ip address del 192.0.2.1/24 dev eth0");
    await assertUndisturbed();
  });

  await t.test("a second network is added", async () => {
    assert.equal((await json("member address n1 192.0.2.21 198.51.100.1")).error.code, "members-refused");
    for (const node of NODES) await follow("network", (_, script) => site.sh(node, `${ADD_LINKS}\n${script}`));

    const linkCounts = async () => (await json("member list")).members.map(({ links }: { links: [] }) => links.length);
    await eventually(async () => `${await linkCounts()}` === "2,2,2", "two links each");
    await assertUndisturbed();
  });

  await t.test("every write has succeeded", async () => {
    const numbers = writer.acknowledged.map(({ number }) => number);
    const stored = new Set((await request(site, POSTGRESQL.requests.list)).match(/\d+/g)?.map(Number));
    assert.deepEqual(
      numbers.filter((number) => !stored.has(number)),
      [],
    );
    assert.equal(writer.failed, 0);
  });
});
