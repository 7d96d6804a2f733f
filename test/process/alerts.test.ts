// Tests alerts from real nodes to a real web server: routing, ordering, signatures and no duplicates. Recipients that
// hang, throw or are down must not affect the cluster.

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { Alert } from "systole/sdk";
import { change } from "../../runtime/cli/demo/operator.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, dummy, pairs, processesOf, WAIT_MS } from "../lab/cluster.ts";
import { runCommand } from "./in-process.ts";

const KEY = "a key for signatures";
/** Time for a node to write its record, to compare it with the others, and to send what it finds there. */
const QUIET_MS = 4_000;

/** The source of an alert sink whose `deliver` is this code. */
const sink = (name: string, body: string): string => `import { defineAlertSink, Type } from "systole/sdk";
export default defineAlertSink({
  name: "${name}", summary: "Takes nothing", parameters: Type.Object({}),
  async deliver() { ${body} },
});
`;

/** Records the alerts that a web server received, by path. */
class Receiver {
  readonly told = new Map<string, Alert[]>();
  /** Requests with a wrong signature or delivery id. The custom sink, which posts to /own, sends neither. */
  readonly wrong: string[] = [];
  port = 0;
  #server: Server | undefined;

  constructor(t: TestContext) {
    t.after(() => this.stop());
  }

  async start(): Promise<void> {
    const server = createServer((request, response) => {
      let body = "";
      request.setEncoding("utf8").on("data", (text: string) => {
        body += text;
      });
      request.on("end", () => {
        const { url = "", headers } = request;
        const signature = `sha256=${createHmac("sha256", KEY).update(body).digest("hex")}`;
        if (url !== "/own" && headers["x-systole-signature"] !== signature) this.wrong.push(`signature of ${body}`);
        const alert: Alert = JSON.parse(body);
        if (url !== "/own" && headers["x-systole-delivery"] !== alert.deliveryId) this.wrong.push(`id of ${body}`);
        this.told.set(url, [...(this.told.get(url) ?? []), alert]);
        response.writeHead(204).end();
      });
    });
    server.listen(this.port, "127.0.0.1");
    await once(server, "listening");
    const address = server.address();
    this.port = typeof address === "object" && address !== null ? address.port : 0;
    this.#server = server;
  }

  stop(): void {
    this.#server?.close();
    this.#server?.closeAllConnections();
    this.#server = undefined;
  }

  at(path: string): readonly Alert[] {
    return this.told.get(path) ?? [];
  }

  /** Resolves with the first matching alert. */
  async alert(path: string, what: string, wanted: (alert: Alert) => boolean): Promise<Alert> {
    const state = () => this.at(path).map((alert) => `${alert.sender}: ${alert.text}`);
    return await eventually(() => this.at(path).find(wanted), `${path} receives ${what}`, { state });
  }
}

const ALL = "<select><select_nodes/><select_fencing/><select_resources/><select_attributes/></select>";

function webhook(id: string, values: Readonly<Record<string, string>>, inner = ""): string {
  return `<alert id="${id}" path="systole:webhook"><instance_attributes id="${id}-i">${pairs(`${id}-i`, values)}</instance_attributes>${ALL}${inner}</alert>`;
}

/** An alert without parameters or recipients. */
function bare(id: string, path: string, meta: Readonly<Record<string, string>> = {}): string {
  return `<alert id="${id}" path="${path}"><meta_attributes id="${id}-m">${pairs(`${id}-m`, meta)}</meta_attributes>${ALL}</alert>`;
}

async function command(cluster: Cluster, node: ClusterNode, ...args: readonly string[]): Promise<string> {
  const output = await runCommand(cluster, node, ...args);
  assert.equal(output.code, 0, `systole ${args.join(" ")}: ${output.err}`);
  return output.out;
}

/** Starts three nodes that have two failing sinks, and an alert program that logs to the file `heard`. */
async function begin(t: TestContext) {
  const cluster = await Cluster.create(t, {
    losesNodes: true,
    config: { plugins: ["../stuck.ts", "../throws.ts"], alertFolders: ["../programs"] },
  });
  writeFileSync(join(cluster.directory, "stuck.ts"), sink("stuck", "await new Promise(() => {});"));
  writeFileSync(join(cluster.directory, "throws.ts"), sink("throws", 'throw new Error("not today");'));
  chmodSync(cluster.directory, 0o755);
  mkdirSync(join(cluster.directory, "programs"));
  mkdirSync(join(cluster.directory, "heard"));
  chmodSync(join(cluster.directory, "heard"), 0o777);
  const program = join(cluster.directory, "programs", "alert.sh");
  writeFileSync(
    program,
    `#!/bin/sh\necho "$CRM_alert_kind $CRM_alert_node $CRM_alert_desc" >> "$CRM_alert_recipient"\n`,
  );
  chmodSync(program, 0o755);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  return { cluster, program, heard: join(cluster.directory, "heard", "log") };
}

function withAlerts(cluster: Cluster, alerts: string): string {
  return configuration(cluster, { resources: dummy("app") }).replace(
    "</configuration>",
    `<alerts>${alerts}</alerts></configuration>`,
  );
}

test("three nodes send alerts for a start, a failure, an attribute, a fence and membership, despite failing recipients", async (t) => {
  const receiver = new Receiver(t);
  await receiver.start();
  const { cluster, program, heard } = await begin(t);
  const [one] = cluster.nodes;
  assert.ok(one);
  const url = `http://127.0.0.1:${receiver.port}`;
  const recipients = `<recipient id="first" value="${url}/first"/><recipient id="second" value="${url}/second"/>`;

  // A recipient that is down until the end of the test. Its first start only finds it a port.
  const away = new Receiver(t);
  await away.start();
  away.stop();
  const alerts = [
    webhook("ops", { key: KEY }, recipients),
    webhook("away", { url: `http://127.0.0.1:${away.port}/away`, key: KEY }),
    webhook("wrong", { url: "gopher://192.0.2.1" }),
    bare("stuck", "systole:stuck", { timeout: "1s" }),
    bare("throws", "systole:throws"),
    bare("unknown", "systole:nobody"),
    `<alert id="program" path="${program}">${ALL}<recipient id="file" value="${heard}"/></alert>`,
  ];
  await cluster.give(one, withAlerts(cluster, alerts.join("")));

  const home = cluster.node(await cluster.runs(one, "app"));
  const start = await receiver.alert(
    "/first",
    "the start",
    (alert) => alert.kind === "resource" && alert.operation === "start" && alert.resource === "app",
  );
  assert.equal(start.sender, home.name, "who ran it tells of it");
  const [pid] = await processesOf(cluster, home, "sleep infinity");
  process.kill(pid ?? 0, "SIGKILL");
  await receiver.alert(
    "/first",
    "the failure",
    (alert) => alert.kind === "resource" && alert.operation === "monitor" && !alert.ok && alert.rc === 7,
  );

  await command(cluster, one, "attribute", "set", "n2", "note", "x");
  const { coordinator = "" } = cluster.status(one) ?? {};
  const attribute = await receiver.alert(
    "/first",
    "the attribute",
    (alert) => alert.kind === "attribute" && alert.name === "note" && alert.value === "x",
  );
  assert.equal(attribute.sender, coordinator);

  const victim = cluster.nodes.find(({ name }) => name !== coordinator && name !== home.name) ?? home;
  cluster.signal(victim, "SIGKILL");
  const lost = await receiver.alert("/first", "the loss", (alert) => alert.kind === "node" && alert.state === "lost");
  assert.ok(
    lost.kind === "node" && lost.node === victim.name && lost.primary && lost.cause === "silent",
    `${victim.name} was killed: ${JSON.stringify(lost)}`,
  );
  const fence = await receiver.alert("/first", "the fence", (alert) => alert.kind === "fencing");
  assert.ok(fence.kind === "fencing" && fence.node === victim.name && fence.ok && fence.device === "power");
  await cluster.runs(one.name === victim.name ? cluster.node(coordinator) : one, "app");
  cluster.start(victim);
  await receiver.alert(
    "/first",
    "the return",
    (alert) => alert.kind === "node" && alert.state === "member" && alert.node === victim.name,
  );

  const keys = receiver.at("/first").map((alert) => `${alert.kind} ${alert.text}`);
  const once = ["node", "fencing", "attribute"].map((kind) => keys.filter((key) => key.startsWith(kind)));
  for (const list of once) assert.equal(new Set(list).size, list.length, `each is told once: ${list.join("; ")}`);
  for (const { name } of cluster.nodes) {
    const sequences = receiver
      .at("/first")
      .filter(({ sender }) => sender === name)
      .map(({ sequence }) => sequence);
    if (name !== victim.name)
      assert.deepEqual(
        sequences,
        [...sequences].sort((a, b) => a - b),
        `${name} tells in order`,
      );
  }
  await receiver.alert(
    "/second",
    "the return",
    (alert) => alert.kind === "node" && alert.state === "member" && alert.node === victim.name,
  );
  const notifiedRecipients = new Set(receiver.at("/second").map(({ recipient }) => recipient));
  assert.deepEqual(notifiedRecipients, new Set([`${url}/second`]));
  assert.deepEqual(receiver.wrong, []);

  await eventually(() => {
    const lines = readFileSync(heard, "utf8");
    assert.match(lines, new RegExp(`^node ${victim.name} lost$`, "m"));
    assert.match(
      lines,
      new RegExp(
        `^fencing ${victim.name} Operation reboot of ${victim.name} by \\S+ for systole@${coordinator}: OK$`,
        "m",
      ),
    );
    assert.match(lines, new RegExp(`^resource ${home.name} not running$`, "m"));
    return true;
  }, "the program has logged the alerts");

  const status = (await command(cluster, cluster.node(coordinator), "status")).replace(/\s+/g, " ");
  for (const [id, reason] of [
    ["stuck \\(systole:stuck\\)", "stuck deliver \\(systole:stuck\\) did not end within 1000 ms"],
    ["throws \\(systole:throws\\)", "not today"],
    ["unknown \\(systole:nobody\\)", "There is no alert systole:nobody on this node"],
    ["wrong \\(systole:webhook\\)", "wrong \\(systole:webhook\\): parameter url must match"],
    ["away \\(systole:webhook\\)", "cannot be reached \\(ECONNREFUSED\\)"],
  ]) {
    assert.match(status, new RegExp(`Alerts to ${id} are not delivered from ${coordinator}: .*${reason}`));
  }
  await away.start();
  const late = await away.alert("/away", "the loss", (alert) => alert.kind === "node" && alert.state === "lost");
  assert.equal(late.sender, coordinator);
  await cluster.event("away again", 0, ({ code, resource }) => code === "alert-works" && resource === "away");
});

/** A user-defined sink that reports its version. */
const own = (version: string): string => `import { defineAlertSink, Type } from "systole/sdk";
export default defineAlertSink({
  name: "own", summary: "${version}", parameters: Type.Object({}), permissions: { net: ["{recipient}"] },
  async deliver(alert, { fetch }) {
    await fetch(alert.recipient, { method: "POST", body: JSON.stringify({ ...alert, text: "${version}: " + alert.text }) });
  },
});
`;

test("alerts of two nodes", async (t) => {
  const receiver = new Receiver(t);
  await receiver.start();
  const cluster = await Cluster.create(t, { nodes: 2 });
  await cluster.startAll();
  const [one, two] = cluster.nodes;
  assert.ok(one && two);

  await t.test("a locked sink is fetched by the other node, updated without a gap, and kept while in use", async () => {
    writeFileSync(join(cluster.directory, "own.ts"), own("first"));
    writeFileSync(join(cluster.directory, "next.ts"), own("second"));
    await cluster.give(one, configuration(cluster, { resources: dummy("app", "10s") }));
    const home = cluster.node(await cluster.runs(one, "app"));
    await command(cluster, one, "plugin", "add", "./own.ts", "--yes");
    const recipient = `<recipient id="me" value="http://127.0.0.1:${receiver.port}/own"/>`;
    const alerts = parseXml(`<alerts><alert id="mine" path="systole:own">${ALL}${recipient}</alert></alerts>`);
    await change(cluster.client(one), [{ edit: "put", parent: [{ name: "configuration" }], element: alerts }], "test");
    const other = home === one ? two : one;
    await command(cluster, one, "resource", "move", "app", other.name);
    const start = await receiver.alert("/own", "the move", ({ text }) => text.startsWith("first: app runs on"));
    assert.equal(start.sender, other.name);
    assert.match(await command(cluster, one, "plugin", "list"), /own +alert +first/);
    const kept = await cluster.systole(one, "plugin", "remove", "own");
    assert.equal(kept.code, 1);
    assert.match(kept.err, /The alert own is used by mine/);

    await command(cluster, one, "plugin", "update", "./next.ts", "--yes");
    for (const node of cluster.nodes) {
      await eventually(
        async () =>
          JSON.stringify(
            await cluster.client(node).call("plugin-describe", { name: "own" }, { timeoutMs: WAIT_MS }),
          ).includes('"summary":"second"'),
        `${node.name} runs the second version`,
      );
    }
    await command(cluster, two, "resource", "move", "app", home.name);
    const back = await receiver.alert("/own", "the way back", ({ text }) => text.startsWith("second: app runs on"));
    assert.equal(back.sender, home.name);
  });

  await t.test(
    "a stopping node reports its stopped resources before it leaves, and the others report its departure",
    async () => {
      const url = `http://127.0.0.1:${receiver.port}/ops`;
      const element = parseXml(webhook("ops", { url, key: KEY }));
      const parent = [{ name: "configuration" }, { name: "alerts" }];
      await change(cluster.client(one), [{ edit: "put", parent, element }], "test");

      const tested = `http://127.0.0.1:${receiver.port}/tested`;
      await command(
        cluster,
        one,
        "alert",
        "add",
        "more",
        "systole:webhook",
        "--to",
        tested,
        "--param",
        `key=${KEY}`,
        "--about",
        "fencing",
      );
      assert.equal(await command(cluster, one, "alert", "test", "more"), `${tested} accepted the test from n1.\n`);
      assert.match(receiver.at("/tested")[0]?.text ?? "", /^This is a test of alerts from n1/);

      const pager = ["webhook", "--to", `http://127.0.0.1:${receiver.port}/pager`, "--param", `key=${KEY}`];
      await command(cluster, one, "alert", "add", "pager", ...pager, "--failures-only");
      assert.match(await command(cluster, one, "alert", "list"), /^pager .*failures only/m);

      const home = cluster.node(await cluster.runs(one, "app"));
      const other = cluster.nodes.find((node) => node !== home) ?? home;
      await command(cluster, home, "stop");
      assert.equal(await cluster.ended(home), 0);
      const stop = await receiver.alert(
        "/ops",
        "the stop",
        (alert) => alert.kind === "resource" && alert.operation === "stop" && alert.resource === "app",
      );
      assert.equal(stop.sender, home.name);
      const left = await receiver.alert(
        "/ops",
        "the leave",
        (alert) => alert.kind === "node" && alert.state === "lost",
      );
      assert.ok(left.kind === "node" && left.node === home.name && left.cause === "left" && left.sender === other.name);
      assert.deepEqual(
        receiver.at("/ops").filter(({ kind }) => kind === "fencing"),
        [],
      );
    },
  );
});

test("a power cut of all nodes pages once, and a later stop with --keep-services does not", async (t) => {
  const receiver = new Receiver(t);
  await receiver.start();
  const cluster = await Cluster.create(t, { losesNodes: true });
  const [one, two] = cluster.nodes;
  assert.ok(one && two);
  await cluster.startAll();

  const run = (...args: readonly string[]) => command(cluster, one, ...args);
  const url = `http://127.0.0.1:${receiver.port}/pager`;
  await run("property", "set", "stonith-enabled", "false");
  await run("alert", "add", "pager", "systole:webhook", "--to", url, "--failures-only", "--param", `key=${KEY}`);
  const parameters = ["--param", "program=sleep", "--param", "arguments=1000"];
  await run("resource", "create", "web", "process", ...parameters, "--on", "n2", "--wait");

  const losses = () =>
    receiver.at("/pager").flatMap((alert) => (alert.kind === "node" && alert.cause === "restarted" ? alert.node : []));
  /** Waits until the availability record has this many outages, and `web` runs on n2 again. */
  const recordHas = (outages: number) =>
    eventually(async () => {
      const { services } = await cluster.client(two).call("availability", { sinceEpochMs: 0 });
      return services[0]?.outages.length === outages && (await cluster.runs(one, "web")) === "n2";
    }, `the record has ${outages} outages`);
  await recordHas(0);
  await sleep(QUIET_MS);

  await Promise.all(cluster.nodes.map((node) => cluster.powerOff(node)));
  await cluster.startAll();
  await eventually(() => losses().length > 0, "the pager is told");
  await recordHas(1);

  await command(cluster, two, "stop", "--keep-services");
  await cluster.ended(two);
  await cluster.powerOff(two);
  cluster.start(two);
  await cluster.together(...cluster.nodes);
  await recordHas(2);
  await sleep(QUIET_MS);
  assert.deepEqual(losses(), ["n2"]);
});

test("a monitor that cannot tell pages even just after a start, and its end is the all-clear", async (t) => {
  const receiver = new Receiver(t);
  await receiver.start();
  const cluster = await Cluster.create(t, { config: { plugins: ["../cloud.ts"] } });
  const [one] = cluster.nodes;
  assert.ok(one);
  const outage = join(cluster.directory, "outage");
  writeFileSync(
    join(cluster.directory, "cloud.ts"),
    `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "cloud",
  summary: "Its API may be down",
  parameters: Type.Object({}),
  permissions: { read: [${JSON.stringify(outage)}] },
  async monitor({ fs, state }) {
    if ((await fs.readText(${JSON.stringify(outage)})) !== undefined) return { unknown: "The API is down." };
    return (await state.get("runs")) === undefined ? "stopped" : "running";
  },
  start: ({ state }) => state.set("runs", "yes"),
  stop: ({ state }) => state.remove("runs"),
});
`,
  );
  await cluster.startAll();

  const run = (...args: readonly string[]) => command(cluster, one, ...args);
  const pager = ["--to", `http://127.0.0.1:${receiver.port}/pager`, "--failures-only", "--outage-ends"];
  await run("property", "set", "stonith-enabled", "false");
  await run("alert", "add", "pager", "systole:webhook", ...pager, "--param", `key=${KEY}`);
  await run("resource", "create", "address", "cloud", "--op", "monitor interval=1s", "--wait");
  const codes = () => receiver.at("/pager").map((alert) => alert.kind === "resource" && alert.rc);

  writeFileSync(outage, "");
  await eventually(() => codes().length > 0, "the pager is told");
  const whatIf = () => cluster.systole(one, "what-if", "--json");
  await eventually(async () => (await whatIf()).out.includes('"preflight-unknown"'), "the failover is in doubt");

  rmSync(outage);
  await eventually(() => codes().length > 1, "the all-clear is sent");

  // OCF exit codes: degraded, then running.
  assert.deepEqual(codes(), [190, 0]);
});
