// Tests the report of a real cluster: its contents, that it can be read elsewhere, and that it contains no secret from
// any source.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster, type ClusterNode, pairs } from "../lab/cluster.ts";

/** Each value is searchable and identifies its source. */
const SECRETS = {
  fence: "Quokka-fence-1/+",
  community: "Quokka-community-2",
  agent: "Quokka-agent-3",
  file: "Quokka-file-4",
  arbiter: "Quokka-arbiter-5",
  alertKey: "Quokka-alertkey-6",
  alertToken: "Quokka-alerttoken-7",
  hook: "Quokka-hook-8",
  words: "Quokka-words-9",
  reason: "Quokka-reason-10",
  changed: "Quokka-changed-11",
  transport: "Quokka-user-12",
} as const;

/** An agent that logs its secrets. The names of its secret parameters do not suggest a secret. */
const AGENT = `import { defineResourceAgent, Secret, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "lamp",
  summary: "A lamp that is a file",
  parameters: Type.Object({ directory: Type.String(), pin: Secret("Its PIN"), other: Secret("Another one") }),
  permissions: { read: ["{directory}/*"], write: ["{directory}/*"] },
  timeouts: { monitor: "5s", start: "5s", stop: "5s" },
  monitor: async ({ fs, node, params }) =>
    (await fs.readText(\`\${params.directory}/\${node}\`)) === "on" ? "running" : "stopped",
  async start({ fs, node, params, log }) {
    log.warn(\`The PINs are \${params.pin} and \${params.other}.\`);
    await fs.writeText(\`\${params.directory}/\${node}\`, "on");
  },
  stop: async ({ fs, node, params }) => fs.remove(\`\${params.directory}/\${node}\`),
});
`;

function resources(directory: string): string {
  const pdu = { address: "127.0.0.1", community: SECRETS.community };
  const bmc = { addresses: "127.0.0.1", username: "admin", password: SECRETS.fence };
  const lamp = { directory: join(directory, "marks"), pin: SECRETS.agent, other: `secret:file:${directory}/pin` };
  const shop = { program: "sleep", arguments: "1000", environment: `SHOP_PASSWORD=${SECRETS.words}` };
  const primitive = (id: string, agent: string, values: Readonly<Record<string, string>>, inner = "") =>
    `<primitive id="${id}" ${agent}><instance_attributes id="${id}-i">${pairs(id, values)}</instance_attributes>${inner}</primitive>`;
  const monitor = '<operations><op id="light-monitor" name="monitor" interval="1s"/></operations>';
  // The devices fail on one node after the other. Without a preference, each attempt would move the lamp.
  const home = '<rsc_location id="home" rsc="light" node="n1" score="100"/>';
  return `<configuration><crm_config><cluster_property_set id="options">${pairs("options", { "stonith-enabled": "false" })}</cluster_property_set></crm_config>
    <nodes/><resources>${primitive("bmc", 'class="stonith" type="systole:redfish"', bmc)}${primitive("pdu", 'class="stonith" type="systole:pdu"', pdu)}
    ${primitive("light", 'class="ocf" provider="systole" type="lamp"', lamp, monitor)}${primitive("shop", 'class="ocf" provider="systole" type="process"', shop)}</resources><constraints>${home}</constraints>
    <alerts><alert id="hook" path="systole:webhook"><instance_attributes id="hook-i">${pairs("hook", { key: SECRETS.alertKey, token: SECRETS.alertToken })}</instance_attributes>
    <recipient id="hook-1" value="http://127.0.0.1:9/T01/${SECRETS.hook}"/></alert></alerts></configuration>`;
}

/** The files of a report, by path below its directory. */
function unpacked(file: string): ReadonlyMap<string, string> {
  const directory = `${file}.d`;
  mkdirSync(directory);
  execFileSync("tar", ["--extract", "--gzip", "--strip-components=1", "--file", file, "--directory", directory]);
  const names = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return new Map(
    names.map(({ parentPath, name }) => [
      join(parentPath, name).slice(directory.length + 1),
      readFileSync(join(parentPath, name), "utf8"),
    ]),
  );
}

/** Asserts that no file has a secret or the cluster key, plain or encoded. */
function searchForSecrets(files: ReadonlyMap<string, string>, key: string): void {
  const forms = Object.values(SECRETS).flatMap((secret) => [
    secret,
    encodeURIComponent(secret),
    Buffer.from(secret)
      .toString("base64")
      .replace(/.{0,4}=*$/, ""),
    Buffer.from(secret).toString("hex"),
  ]);
  for (const [path, text] of files) {
    const found = [...forms, key, key.toUpperCase(), Buffer.from(key, "hex").toString("base64")].find((form) =>
      text.includes(form),
    );
    assert.equal(found, undefined, path);
    assert.doesNotMatch(text, /quokka/i, path);
  }
}

async function begin(t: Parameters<typeof Cluster.create>[0]) {
  const cluster = await Cluster.create(t);
  const write = (name: string, text: string): void =>
    writeFileSync(join(cluster.directory, name), text, { mode: 0o600 });
  write("lamp.ts", AGENT);
  write("pin", `${SECRETS.file}\n`);
  mkdirSync(join(cluster.directory, "marks"));
  const arbiter = {
    plugin: "http-register",
    parameters: { url: `http://x:${SECRETS.transport}@127.0.0.1:9/r`, token: SECRETS.arbiter },
  };
  for (const node of cluster.nodes) {
    const log = { level: "debug", file: join(node.directory, "node.log") };
    cluster.configure(node, { log, quorum: { arbiter }, plugins: [join(cluster.directory, "lamp.ts")] });
    cluster.start(node);
  }
  await cluster.together(...cluster.nodes);
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  await cluster.give(one, resources(cluster.directory));
  await cluster.runs(one, "light");
  await cluster.runs(one, "shop");
  const run = async (node: ClusterNode | undefined, ...args: readonly string[]): Promise<string> => {
    const { code, out, err } = await cluster.systole(node, ...args);
    assert.equal(code, 0, `systole ${args.join(" ")}\n${out}${err}`);
    return out;
  };
  const key = readFileSync(join(cluster.directory, "cluster.key"), "utf8").trim();
  return { cluster, one, two, three, run, key };
}

test("reports of three nodes", async (t) => {
  const { cluster, one, three, run, key } = await begin(t);

  await t.test("a report has everything but secrets, and can be read on another machine", async () => {
    await run(
      one,
      "resource",
      "update",
      "bmc",
      "--param",
      `password=${SECRETS.changed}`,
      "--reason",
      `token=${SECRETS.reason}`,
    );
    const since = cluster.watch.events.length;
    await run(one, "resource", "restart", "light");
    await cluster.event("the reason", since, { code: "because", resource: "light" });
    await cluster.powerOff(three);
    await cluster.together(...cluster.nodes.slice(0, 2));
    // A report that is made while services move has those moves in its plan.
    await run(one, "resource", "manage", "light", "--wait");

    const output = await run(one, "report", "all.tar.gz");
    assert.match(output, /^Warning: no answer from n3\./);
    const files = unpacked(join(cluster.directory, "all.tar.gz"));
    searchForSecrets(files, key);
    const has = (path: string, text: RegExp) => assert.match(files.get(path) ?? "(missing)", text, path);
    has("README.txt", /did not respond, or only in part: n3\./);
    has("cib.xml", /name="pin" value="\*{6}"[\s\S]*<status>/);
    has("events.txt", /light is restarted on n\d/);
    has("history.txt", /token=\*{6}[\s\S]*"light" will be restarted/);
    has("doctor.txt", /n3: This node is not in the cluster/);
    has("status.txt", /light/);
    for (const node of ["n1", "n2"]) {
      has(`nodes/${node}/machine.json`, /"systole": "0/);
      has(`nodes/${node}/node.json`, /"token": "\*{6}"/);
      has(`nodes/${node}/log.txt`, /"code":"started"/);
    }
    assert.match(
      [...files].map(([path, text]) => (path.endsWith("log.txt") ? text : "")).join(""),
      /The PINs are \*{6} and \*{6}\./,
    );
    const plan = [...files.keys()].find((path) => /^nodes\/n\d\/plans\/.*\.xml$/.test(path));
    assert.ok(plan, "the input of a plan");

    assert.match(await run(undefined, "explain", "all.tar.gz", "--resource", "light"), /light/);
    const now = await run(undefined, "simulate", "all.tar.gz", "--run");
    assert.doesNotMatch(now, /(Re\w+|Stop|Move) +(light|shop)/, "what has lost its secrets is not taken for changed");
    assert.match(await run(undefined, "simulate", join("all.tar.gz.d", plan), "--run"), /light/);
    const again = await cluster.systole(one, "report", "all.tar.gz");
    assert.deepEqual([again.code, again.err.includes("exists already")], [73, true]);
  });

  await t.test("without a running node, the report is made from the disk", async () => {
    await cluster.powerOff(one);
    const output = await run(one, "report", "disk.tar.gz", "--config", one.configPath, "--anonymous");
    assert.match(output, /^Warning: no answer from n2, n3\./);
    const files = unpacked(join(cluster.directory, "disk.tar.gz"));
    searchForSecrets(files, key);
    for (const [path, text] of files) assert.doesNotMatch(`${path}\n${text}`, /\bn[123]\b|127\.\d+\.0\.[123]\b/, path);
    assert.match(files.get("history.txt") ?? "", /test/);
    assert.match(files.get("events.txt") ?? "", /node1/);
    assert.match(files.get("nodes/node1/log.txt") ?? "", /"code":"started"/);
    assert.match(await run(undefined, "explain", "disk.tar.gz", "--resource", "light"), /light/);
  });
});
