// Follows docs/topics/remote-nodes.md with real processes: what runs on a remote node, how it is operated, and each of
// its failures. All steps share one cluster.
//
// rig.ts sets it up: `app` runs on the remote node r1, and `mark` is promoted there. `spare` may run there but is not
// ready, and `vault` is banned from it. The member n2 holds the connection, and so "owns" r1.

import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { checkHealth } from "../../../runtime/client/diagnostics/doctor.ts";
import { connect } from "../../../runtime/client/mod.ts";
import { findNodeState } from "../../../runtime/model/cib/status-section.ts";
import { preflightOf } from "../../../runtime/model/records/preflight.ts";
import { momentNow } from "../../../runtime/os/time-zone.ts";
import { transientAttribute } from "../../../runtime/services/attributes/edits.ts";
import { readSnapshot } from "../../../runtime/web/snapshot.ts";
import { eventually } from "../../eventually.ts";
import { keeper, Rig } from "./rig.ts";

type Step = (rig: Rig) => Promise<void>;

const SERVICES: Readonly<Record<string, Step>> = {
  async "a plugin has its secret, its record, and the nodes on which it may run"(rig) {
    const seen = (resource: string): unknown => JSON.parse(rig.read(`${resource}-file`));
    assert.deepEqual(seen("app"), { password: "kiwi-lime", record: "r1", nodes: "n1,n2,n3,r1" });
    assert.deepEqual(seen("vault"), { password: "plum-fig", record: "n1", nodes: "n1,n2,n3" });
    assert.match(await rig.systole("resource logs app"), /\[agent .*starting with \*{6}\n.*serving on r1/);
  },

  async "a service reloads there, and a script without a reload is refused"(rig) {
    await rig.systole("resource reload app");
    await eventually(async () => /reloading on r1/.test(await rig.systole("resource logs app")), "the agent's line");
    await assert.rejects(rig.systole("resource reload mark --node r1 --json"), /"reload-unsupported"/);
  },

  async "its tools write its own attributes, and nothing else"(rig) {
    const tools = (script: string) => rig.tools(rig.r1, script);
    const cib = await rig.cib();
    assert.deepEqual(
      ["marked", "master-mark"].map((name) => transientAttribute(cib, "r1", name)),
      ["yes", "100"],
    );
    assert.equal((await tools("crm_attribute -l forever -n kept -G -q; crm_resource -r app -W -Q")).out, "yes\nr1\n");

    const foreign = [
      "attrd_updater -N n1 -n marked -U x",
      "crm_master -r mark -N n1 -l reboot -v 1000",
      "crm_attribute -N n1 -l forever -n kept -v x",
      "crm_attribute -n stonith-enabled -v false",
      "crm_attribute -N r1 -l forever -n maintenance -v true",
    ];

    // Exit code 4 means insufficient privileges.
    for (const script of foreign) assert.equal((await tools(script)).code, 4, script);

    const { out } = await tools("cibadmin -Q; crm_mon -1");
    assert.match(out, /id="vault"/);
    assert.doesNotMatch(out, /kiwi|plum|vault-file|SYSTOLE_POWER_DOMAIN|systole-(record|secret|remote|plugin)-/);
  },

  async "it runs preflight checks, with their secrets"(rig) {
    const stateOf = async (resource: string) => preflightOf(await rig.cib(), resource, "r1", momentNow()).state;
    await eventually(async () => (await stateOf("spare")) === "not-ready", "r1 has checked spare");
    assert.deepEqual([await stateOf("app"), await stateOf("vault")], ["ready", "unknown"]);

    assert.match(await rig.systole("resource move spare r1 --plan 2>&1"), /spare would fail to start on r1/);
    await rig.cluster.until("the readiness has the fault", () =>
      rig.cluster.status(rig.n1)?.readiness?.faults.find(({ code, node }) => code === "preflight" && node === "r1"),
    );
  },

  async "doctor finds a stray copy there"(rig) {
    const pid = rig.read("marker.r1").split(" ")[0];
    await rig.systole(`resource create copy ocf:lab:marker --disabled --param directory=${rig.path("copy")} --wait`);
    const probed = async () => JSON.stringify(findNodeState(await rig.cib(), "r1")).includes("copy_last_0");
    await eventually(probed, "r1 has probed copy");

    mkdirSync(rig.path("copy"));
    writeFileSync(rig.path("copy/marker.r1"), `${pid} 0\n`);
    const reports = async () => (await checkHealth(rig.cluster.client(rig.n1))).some(({ text }) => /^copy /.test(text));
    await eventually(reports, "doctor reports the copy");
    await rig.cluster.event("the alert", 0, { code: "stray-copy", node: "r1", resource: "copy" });

    rmSync(rig.path("copy"), { recursive: true });
    await eventually(async () => !(await reports()), "the report has ended");
    await rig.systole("resource delete copy --wait");
  },

  async "the commands and the console show it"(rig) {
    assert.match(await rig.systole("status"), /r1 +online, remote, connected to n2 +2 running/);
    assert.match((await rig.tools(rig.n1, "crm_mon -1")).out, /RemoteOnline: \[ r1 \][\s\S]*Promoted: \[ r1 \]/);
    assert.match(await rig.systole("config export"), /"r1",\s+"ocf:pacemaker:remote"/);
    assert.match(await rig.systole("standby r1 --plan"), /Move +app +\( +r1 -> n1 \)/);
    assert.match(await rig.systole("explain --live --resource app"), /^app runs on r1 because/);

    const { status } = await readSnapshot(await connect({ connection: rig.cluster.client(rig.n1) }));
    assert.equal(status.nodes.find(({ name }) => name === "r1")?.connection?.owner, "n2");
  },

  async "a plugin update reaches it"(rig) {
    const before = await rig.identify();
    writeFileSync(rig.path("keeper.ts"), keeper("second"));
    await rig.systole("plugin update ./keeper.ts --yes");
    await eventually(async () => (await rig.identify()) === before.replace("first", "second"), "the new version");
  },
};

/** Steps after which the services run on r1 as before, without any action. */
const HARMLESS: Readonly<Record<string, Step>> = {
  async "a move of the connection"(rig) {
    await rig.systole("resource move r1 n3 --wait");
    await rig.ownedBy("n3");
    await rig.systole("resource clear r1 --wait");
    await rig.ownedBy("n2");
  },

  async "a cleanup"(rig) {
    await rig.systole("resource cleanup");
  },

  async "the death of the owner"(rig) {
    await rig.cluster.powerOff(rig.cluster.node("n2"));
    await rig.ownedBy("n3");
  },

  async "a restart of all members"(rig) {
    for (const member of rig.cluster.nodes) await rig.cluster.freeze(member);
    for (const member of rig.cluster.nodes) await rig.cluster.powerOff(member);
    await rig.cluster.startAll();
    await rig.ownedBy("n2");
  },

  async "a new key, which breaks the link, and a restart of the daemon"({ cluster, remotes, r1, n1 }) {
    await remotes.join(r1, n1);
    remotes.machine(r1).signal("SIGUSR2");
    assert.equal(await remotes.machine(r1).ended(), 0);
    const since = cluster.watch.events.length;
    await remotes.start(r1);
    await cluster.event("r1 is connected again", since, { code: "remote-connected", node: "r1" });
  },

  async "a stop of the daemon in maintenance"(rig) {
    await rig.systole("maintenance on --node r1 --wait");
    rig.remotes.machine(rig.r1).signal("SIGTERM");
    assert.equal(await rig.remotes.machine(rig.r1).ended(), 0);
    await rig.cluster.until("r1 is offline, and has left its services", () => rig.node?.leftRunning);

    await rig.remotes.start(rig.r1);
    await rig.ownedBy("n2");
    await rig.systole("maintenance off --node r1 --wait");
  },
};

/** Steps that restart or move the services. Each ends with the services back on r1. */
const MOVES: Readonly<Record<string, Step>> = {
  async "a failed service is recovered there"(rig) {
    const before = await rig.identify();
    const since = rig.cluster.watch.events.length;
    process.kill(Number(before.split(" ").at(-1)), "SIGKILL");
    await rig.cluster.event("app starts again", since, { code: "start-done", resource: "app", node: "r1" });
    assert.notEqual(await rig.identify(), before);
  },

  async "standby and a stop of the connection move its services away"(rig) {
    await rig.systole("standby r1 --wait");
    await rig.servesOn("n1");
    await rig.systole("online r1 --wait");
    await rig.servesOn("r1");

    await rig.systole("resource stop r1 --wait");
    await rig.servesOn("n1");
    assert.equal(rig.node?.connection?.state, "disabled");
    await rig.systole("resource start r1 --wait");
  },

  async "so does a stop of the daemon, and the node returns by itself"(rig) {
    rig.remotes.machine(rig.r1).signal("SIGTERM");
    assert.equal(await rig.remotes.machine(rig.r1).ended(), 0);
    await rig.servesOn("n1");
    assert.deepEqual(rig.fences, []);
    await rig.remotes.start(rig.r1);
  },

  async "a frozen node is fenced before its services recover, and returns after reconnect_interval"(rig) {
    const { cluster, remotes, r1 } = rig;
    await rig.systole("resource update r1 --param reconnect_interval=15s --wait");
    const since = cluster.watch.events.length;
    await remotes.machine(r1).freeze();

    const lost = await cluster.event("r1 is lost", since, { code: "remote-lost", node: "r1" });
    const started = await cluster.event("app starts elsewhere", since, { code: "start", resource: "app" });
    assert.deepEqual(await remotes.machine(r1).processes(), []);
    const fenced = await cluster.event("r1 is fenced", since, { code: "fenced", node: "r1" });
    assert.ok(fenced.epochMs <= started.epochMs);
    await rig.servesOn("n1");
    assert.equal(rig.node?.connection?.state, "fenced");

    await remotes.start(r1);
    const connected = await cluster.event("r1 is back", since, { code: "remote-connected", node: "r1" });
    assert.ok(connected.epochMs >= lost.epochMs + 14_000);
    assert.match(await rig.systole("incident"), /recovered .* r1 was lost/);
    assert.equal(rig.fences.length, 1);
  },
};

const undisturbed =
  (step: Step): Step =>
  async (rig) => {
    const observe = async () => [await rig.identify(), rig.journal.filter((line) => line.endsWith(" r1")), rig.fences];
    const before = await observe();
    await step(rig);
    await rig.servesOn("r1");
    assert.deepEqual(await observe(), before);
  };

test("a remote node", async (t) => {
  const rig = await Rig.start(t);
  const steps = [
    ...Object.entries(SERVICES),
    ...Object.entries(HARMLESS).map(
      ([name, step]) => [`no service is disturbed by ${name}`, undisturbed(step)] as const,
    ),
    ...Object.entries(MOVES),
  ];

  for (const [name, step] of steps) {
    let hasPassed = false;
    await t.test(name, async () => {
      await step(rig);
      await rig.servesOn("r1");
      hasPassed = true;
    });
    // Each further step would wait for its timeout.
    assert.ok(hasPassed, "The remaining steps have not run.");
  }
});
