// Tests alert sinks through the plugin host: sandboxed plugins, and programs in the style of Pacemaker's alert agents.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createServer, type Server } from "node:http";
import { createServer as createTcpServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import type { PluginEvent, PluginHost } from "../../../../runtime/plugin-host/types.ts";
import type { AlertCall, AlertOutcome } from "../../../../runtime/services/calls.ts";
import type { Notice } from "../../../../sdk/mod.ts";
import { exampleAlerts, exampleNotices } from "../../../../sdk/testing/mod.ts";

const MISBEHAVING = `import { AgentError, defineAlertSink, Secret, Type } from "systole/sdk";
export default defineAlertSink({
  name: "wicked", summary: "Does as it is told",
  parameters: Type.Object({ does: Type.String(), password: Secret("A secret", { default: "hush" }) }),
  permissions: { net: ["{recipient}"] },
  async deliver(alert, { fetch, params }) {
    if (params.does === "hang") await new Promise(() => {});
    if (params.does === "loop") for (;;) ;
    if (params.does === "throw") throw new Error("no way with " + params.password);
    if (params.does === "refuse") throw new AgentError("not-configured", "never");
    if (params.does === "later") return { retryAfterMs: 5000, reason: "busy, " + params.password };
    if (params.does === "gone") return { gone: true, reason: "moved" };
    if (params.does === "stray") await fetch("http://127.0.0.1:1/elsewhere");
    if (params.does === "post") await fetch(alert.recipient, { method: "POST", body: alert.kind + " " + alert.text });
  },
});`;

const PAGER = `import { defineAlertSink, Type } from "systole/sdk";
export default defineAlertSink({
  name: "pager", summary: "Takes only notices", parameters: Type.Object({}), reminders: true,
  async notify(notice) { if (notice.kind === "problem") return { gone: true, reason: notice.key }; },
});`;

const directory = mkdtempSync(join(tmpdir(), "systole-alerts-"));
const programs = join(directory, "programs");
const events: PluginEvent[] = [];
const posted: string[] = [];
let host: PluginHost;
let server: Server;
let url = "";
let nextId = 0;
let secret = "";

before(async () => {
  chmodSync(directory, 0o755);
  mkdirSync(programs, { mode: 0o755 });
  writeFileSync(join(directory, "wicked.ts"), MISBEHAVING);
  writeFileSync(join(directory, "pager.ts"), PAGER);
  server = createServer((request, response) => {
    let body = "";
    request.setEncoding("utf8").on("data", (text: string) => {
      body += text;
    });
    request.on("end", () => {
      posted.push(body);
      response.end();
    });
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = server.address();
  assert.ok(typeof address === "object" && address !== null);
  url = `http://127.0.0.1:${address.port}/alerts`;
  host = createPluginHost({
    nodeName: "n1",
    stateDirectory: join(directory, "state"),
    plugins: ["./wicked.ts", "./pager.ts"],
    pluginsBase: directory,
    childEnvironment: { SYSTOLE_POWER_DOMAIN: "test/n1" },
    sandbox: { requireSandbox: true },
    alertFolders: [programs, join(directory, "missing")],
    version: "1.2.3",
    readSecret: async () => ({ secret }),
    log: () => undefined,
    onEvent: (event) => events.push(event),
    onAttribute: () => undefined,
  });
});
after(async () => {
  await host.close();
  server.close();
  rmSync(directory, { recursive: true, force: true });
});

type Given = Partial<AlertCall["sink"]> & { readonly timeoutMs?: number; readonly check?: true };

function call({ timeoutMs = 120_000, check, ...sink }: Given): Promise<AlertOutcome> {
  nextId += 1;
  const whole = { id: "ops", path: "systole:wicked", parameters: {}, ...sink };
  const { resource } = exampleAlerts(sink.recipient);
  const what = check === true ? ({ verb: "check" } as const) : ({ verb: "deliver", alert: resource } as const);
  return host.call("alert", { id: nextId, sink: whole, timeoutMs, ...what });
}

/** Calls the sink MISBEHAVING. `does` selects its behaviour. */
const wicked = (does: string, more: Given = {}) => call({ ...more, parameters: { does } });

test("a sandboxed sink delivers only to its granted recipient", async () => {
  assert.deepEqual(await wicked("post", { recipient: url }), { outcome: "done" });
  assert.deepEqual(posted.splice(0), ["resource monitor of web on node1 failed: it is not running"]);
  const denied = await wicked("stray", { recipient: url });
  assert.equal(denied.outcome, "refused");
  assert.ok(events.some(({ code, resource }) => code === "permission-denied" && resource === "ops"));
});

test("a transient failure is an error, a permanent one is a refusal, and secrets are redacted", async () => {
  assert.deepEqual(await wicked("throw"), { outcome: "error", reason: "no way with ******" });
  assert.deepEqual(await wicked("refuse"), { outcome: "refused", reason: "never" });
  assert.deepEqual(await wicked("later"), { outcome: "error", reason: "busy, ******", retryAfterMs: 5000 });
  assert.deepEqual(await wicked("gone"), { outcome: "gone", reason: "moved" });
});

test("a sink gets the current value of a secret in each call", async () => {
  secret = "nothing";
  assert.equal((await wicked("secret:cluster:does")).outcome, "done");

  secret = "gone";
  assert.equal((await wicked("secret:cluster:does")).outcome, "gone");
});

test("a hung sink times out and is named, and the next call works; a looping one loses only its process", async () => {
  const late = await wicked("hang", { timeoutMs: 300 });
  assert.equal(late.outcome, "timeout");
  assert.ok(host.inFlight().some(({ kind, subject, overdue }) => kind === "alert" && subject === "ops" && overdue));
  const looped = await wicked("loop", { timeoutMs: 500, id: "loops" });
  assert.equal(looped.outcome, "timeout");
  // A call that arrives before the process was terminated waits for the next process.
  assert.deepEqual(await wicked("nothing", { id: "after" }), { outcome: "done" });
});

test("a call is aborted at once", async () => {
  const outcome = wicked("hang", { id: "aborted" });
  host.abort("alert", nextId, "nobody wants it");
  assert.equal((await outcome).outcome, "error");
});

const REFUSED: readonly (readonly [string, Given, RegExp])[] = [
  [
    "a plugin that nobody has",
    { path: "systole:nobody" },
    /There is no alert systole:nobody on this node\. .*plugin list/,
  ],
  ["a plugin of another kind", { path: "systole:dummy" }, /There is no alert systole:dummy on this node/],
  [
    "a parameter that is missing",
    {},
    /^ops \(systole:wicked\): parameter does is missing\. Correct the instance attributes/,
  ],
  [
    "a parameter that is unknown",
    { parameters: { does: "x", more: "y" } },
    /has no parameter more\. It has does, password\./,
  ],
  [
    "a relative path",
    { path: "programs/alert.sh" },
    /is not an absolute path\. Programs for alerts come from .*plugins are written systole:NAME\./,
  ],
  ["a program that is missing", { path: "/nowhere/alert.sh" }, /there is no program \/nowhere\/alert\.sh on this node/],
  ["a program elsewhere", { path: "/bin/sh" }, /the program \/bin\/sh is not in an allowed directory\. .*alertFolders/],
];

for (const [what, given, reason] of REFUSED) {
  for (const check of [true, undefined] as const) {
    test(`${what} is refused ${check ? "when it is looked at" : "at the alert"}`, async () => {
      const outcome = await call(check === undefined ? given : { ...given, check });
      assert.equal(outcome.outcome, "refused");
      assert.match("reason" in outcome ? outcome.reason : "", reason);
    });
  }
}

test("a check delivers nothing", async () => {
  const abilities = { events: true, notices: false, reminders: false };
  assert.deepEqual(await wicked("post", { recipient: url, check: true }), { outcome: "done", abilities });
  assert.deepEqual(posted, []);
});

test("a notice goes only to a plugin with notify, and an alert only to one with deliver", async () => {
  const { opened, heartbeat } = exampleNotices();
  const notify = (path: string, notice: Notice, parameters = {}) => {
    nextId += 1;
    const sink = { id: "ops", path, parameters };
    return host.call("alert", { id: nextId, sink, timeoutMs: 120_000, verb: "notify", notice });
  };

  const abilities = { events: false, notices: true, reminders: true };
  assert.deepEqual(await call({ path: "systole:pager", check: true }), { outcome: "done", abilities });
  assert.deepEqual(await notify("systole:pager", heartbeat), { outcome: "done" });
  assert.deepEqual(await notify("systole:pager", opened), { outcome: "gone", reason: "resource/web" });

  assert.equal((await call({ path: "systole:pager" })).outcome, "refused");
  assert.equal((await notify("systole:wicked", opened, { does: "nothing" })).outcome, "refused");
  assert.equal((await notify(program("events.sh", "true"), opened)).outcome, "refused");
});

test("syslog reaches a real server over TCP and UDP, and detects a missing TCP server", async () => {
  const streams = createTcpServer();
  const whole = new Promise<string>((resolve) => {
    streams.once("connection", async (socket) => {
      let text = "";
      for await (const chunk of socket) text += String(chunk);
      resolve(text);
    });
  });
  streams.listen(0, "127.0.0.1");
  await once(streams, "listening");
  const bound = streams.address();
  assert.ok(typeof bound === "object" && bound !== null);
  const datagrams = createSocket("udp4");
  datagrams.bind(0, "127.0.0.1");
  await once(datagrams, "listening");
  const datagram = once(datagrams, "message").then(([bytes]) => String(bytes));
  const log = (port: number, transport: string) =>
    call({ path: "systole:syslog", parameters: { address: "127.0.0.1", port: `${port}`, transport } });
  const message =
    /<28>1 2026-01-04T15:07:09\.003Z node1 systole - resource \[meta sequenceId="3"\] example: monitor of web/;
  assert.deepEqual(await log(bound.port, "tcp"), { outcome: "done", isUnconfirmed: true });
  assert.match(await whole, new RegExp(`^\\d+ ${message.source}`));
  assert.deepEqual(await log(datagrams.address().port, "udp"), { outcome: "done", isUnconfirmed: true });
  assert.match(await datagram, message);
  datagrams.close();
  streams.close();
  await once(streams, "close");
  const nobody = await log(bound.port, "tcp");
  assert.equal(nobody.outcome, "error");
  assert.match("reason" in nobody ? nobody.reason : "", /ECONNREFUSED/);
});

function program(name: string, text: string, mode = 0o755): string {
  const path = join(programs, name);
  writeFileSync(path, `#!/bin/sh\n${text}\n`);
  chmodSync(path, mode);
  return path;
}

test("a program gets the alert in Pacemaker's variables, and runs unprivileged", async () => {
  const seen = join(directory, "seen");
  mkdirSync(seen);
  chmodSync(seen, 0o777);
  const path = program(
    "alert_file.sh",
    `env | grep -E '^(CRM_alert|debug|SYSTOLE)' | sort > "$CRM_alert_recipient"; id -u > "$CRM_alert_recipient.user"; echo "$#" >> "$CRM_alert_recipient.user"`,
  );
  const file = join(seen, "alert");
  assert.deepEqual(await call({ path, recipient: file, parameters: { debug: "yes" } }), { outcome: "done" });
  assert.deepEqual(readFileSync(file, "utf8").trim().split("\n"), [
    "CRM_alert_desc=not running",
    "CRM_alert_exec_time=12",
    "CRM_alert_interval=10000",
    "CRM_alert_kind=resource",
    "CRM_alert_node=node1",
    "CRM_alert_node_sequence=3",
    "CRM_alert_rc=7",
    `CRM_alert_recipient=${file}`,
    "CRM_alert_rsc=web",
    "CRM_alert_status=0",
    "CRM_alert_target_rc=0",
    "CRM_alert_task=monitor",
    "CRM_alert_timestamp=15:07:09.003000",
    `CRM_alert_timestamp_epoch=${Date.UTC(2026, 0, 4, 15, 7, 9) / 1000}`,
    "CRM_alert_timestamp_usec=003000",
    "CRM_alert_version=1.2.3",
    "SYSTOLE_NODE=n1",
    "SYSTOLE_POWER_DOMAIN=test/n1",
    "debug=yes",
  ]);
  const [user, argumentCount] = readFileSync(`${file}.user`, "utf8").trim().split("\n");
  assert.equal(user === "0", false, "not as root");
  assert.equal(argumentCount, "0");
});

test("a program can tell the loss of quorum from the test of an alert", async () => {
  const file = join(directory, "quorum");
  writeFileSync(file, "");
  chmodSync(file, 0o666);
  const path = program("quorum.sh", `echo "$CRM_alert_desc $CRM_alert_primary $CRM_alert_text" > ${file}`);
  const alert = { ...exampleAlerts(file).node, primary: false, text: "no quorum" };

  nextId += 1;
  const sink = { id: "ops", path, parameters: {} };
  await host.call("alert", { id: nextId, sink, timeoutMs: 120_000, verb: "deliver", alert });
  assert.equal(readFileSync(file, "utf8"), "member false no quorum\n");
});

test("syslog and a program get a description on one line, with its control characters escaped", async (t) => {
  const file = join(directory, "hostile.txt");
  writeFileSync(file, "");
  chmodSync(file, 0o666);
  const alert = { ...exampleAlerts(file).node, text: "a\nb\u001b[2J\u009b\u202e" };
  const shown = "a b\\u001b[2J\\u009b\\u202e";
  const deliver = (path: string, parameters: Record<string, string>) => {
    nextId += 1;
    const sink = { id: "ops", path, parameters };
    return host.call("alert", { id: nextId, sink, timeoutMs: 120_000, verb: "deliver", alert });
  };

  const server = createSocket("udp4").bind(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const datagram = once(server, "message");
  await deliver("systole:syslog", { address: "127.0.0.1", port: `${server.address().port}`, transport: "udp" });
  assert.equal(String((await datagram)[0]).slice(-shown.length), shown);

  await deliver(program("hostile.sh", `printf %s "$CRM_alert_text" > ${file}`), {});
  assert.equal(readFileSync(file, "utf8"), shown);
});

test("a program that fails or times out is reported; one with unsuitable permissions is refused", async () => {
  const fails = await call({ path: program("fails.sh", "echo broken >&2; exit 3") });
  assert.equal(fails.outcome, "error");
  assert.match("reason" in fails ? fails.reason : "", /failed with exit code 3: broken/);
  const late = await call({ path: program("late.sh", "sleep 60"), timeoutMs: 200 });
  assert.equal(late.outcome, "timeout");
  for (const [name, mode, reason] of [
    ["plain.sh", 0o644, /not an executable file/],
    ["open.sh", 0o777, /is world-writable/],
  ] as const) {
    const outcome = await call({ path: program(name, "true", mode), check: true });
    assert.equal(outcome.outcome, "refused");
    assert.match("reason" in outcome ? outcome.reason : "", reason);
  }
});

test("a link that leads out of the directory, and a variable that controls what runs, are refused", async () => {
  const link = join(programs, "link.sh");
  symlinkSync("/bin/true", link);
  assert.equal((await call({ path: link })).outcome, "refused");
  const mark = join(directory, "stolen");
  const path = program("honest.sh", "true");
  for (const name of ["LD_PRELOAD", "BASH_ENV", "PATH", "a b"]) {
    const outcome = await call({ path, parameters: { [name]: mark } });
    assert.equal(outcome.outcome, "refused", name);
    assert.match("reason" in outcome ? outcome.reason : "", /would decide which code/);
  }
  assert.equal(existsSync(mark), false);
});

test("systole plugin describe finds it by each of its names", async () => {
  for (const name of ["webhook", "systole:webhook"]) {
    const [found] = await host.describe(name);
    assert.equal(found?.kind, "alert");
    assert.equal(found?.reference, "systole:webhook");
    assert.deepEqual(found?.verbs, ["deliver", "notify"]);
    assert.equal(found?.trust, "sandboxed");
  }
  assert.deepEqual(await host.describe("stonith:systole:webhook"), []);
});
