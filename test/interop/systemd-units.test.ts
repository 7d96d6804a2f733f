// Tests what the cluster asks a real systemd about a unit, with the class `systemd` and with the agent `systemd-unit`:
// its parts, its triggers, its restarts and its timeouts.
//
// A part is a unit with `PartOf=`. A wrapper is a unit that only starts its parts. A trigger is a socket or timer that
// starts a unit.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster } from "../lab/cluster.ts";
import { SYSTEMD, systemdMachines } from "../lab/machines/systemd.ts";
import { requires } from "../lab/requires.ts";

const skip = requires(...SYSTEMD, { perl: "perl-base" });

const SLEEP = "[Service]\nExecStart=/bin/sleep infinity\n";
const ONESHOT = "[Service]\nType=oneshot\nExecStart=/bin/true\n";
const WRAPPER = `${ONESHOT}RemainAfterExit=yes\n`;
const PART = "[Unit]\nPartOf=mail.service\n";

/** A server on port 7000 that greets each client. It listens only once /run/gate exists. */
const SERVER = `#!/usr/bin/perl
use Socket;
sleep 1 until -e "/run/gate";
socket(my $server, PF_INET, SOCK_STREAM, 0);
setsockopt($server, SOL_SOCKET, SO_REUSEADDR, 1);
bind($server, sockaddr_in(7000, INADDR_LOOPBACK)) and listen($server, 8) or die "port: $!";
while (accept(my $client, $server)) { syswrite $client, "220 ready\\r\\n" }
`;

const AGENTS = {
  class: (unit: string) => `systemd:${unit}`,
  agent: (unit: string) => `systemd-unit --param unit=${unit}`,
};

async function startSite(t: TestContext, units: (directory: string) => Readonly<Record<string, string>>) {
  const cluster = await Cluster.create(t, { nodes: 1, networks: true, machines: systemdMachines() });
  const node = cluster.node("n1");
  const machine = cluster.machine(node);
  writeFileSync(join(cluster.directory, "server"), SERVER, { mode: 0o755 });
  for (const [name, text] of Object.entries(units(cluster.directory))) machine.unit(name, text);
  await cluster.startAll();

  const sh = (script: string) => cluster.sh(node, `{ ${script}\n} 2>&1`);
  await sh("systole property set stonith-enabled false");
  const show = (property: string, unit: string) =>
    machine.run("systemctl", "show", "--value", `--property=${property}`, "--", unit);
  const failures = () => cluster.watch.events.filter(({ code }) => /-failed$/.test(code));

  /** Runs the script, and waits until the cluster has started the resource again. */
  const recovers = async (resource: string, script: string): Promise<void> => {
    const since = cluster.watch.events.length;
    await sh(script);
    await cluster.event(`${resource} starts again`, since, { code: "start-done", resource });
  };
  return { cluster, machine, sh, show, failures, recovers };
}

for (const [kind, agent] of Object.entries(AGENTS)) {
  test(`${kind}: a resource covers the parts of its unit, and its stop takes down their triggers`, {
    skip,
  }, async (t) => {
    const { machine, sh, show, failures, recovers } = await startSite(t, () => ({
      "mail.service": `[Unit]\nWants=mail@-.service setup.service optional.service other.service\n${WRAPPER}`,
      "mail@.service": `${PART}Requires=mail.socket\n${SLEEP}ExecStop=/bin/sleep 1\n`,
      "mail@.service.d/override.conf": "[Service]\nRestart=always\n",
      "mail.socket": "[Socket]\nListenStream=7001\nService=mail@-.service\n",
      "setup.service": PART + ONESHOT,
      "optional.service": `${PART}ConditionPathExists=/none\n${SLEEP}`,
      "other.service": SLEEP,
    }));
    await sh(`systole resource create mail ${agent("mail.service")} --monitor 1h --wait`);
    assert.deepEqual([show("Restart", "mail@-"), show("ActiveState", "mail.socket")], ["no", "active"]);

    // Neither a part that is added later, nor a unit that is merely wanted, fails the resource.
    machine.unit("mail.service.d/more.conf", "[Unit]\nWants=mail@new.service\n");
    await sh("systemctl daemon-reload; systemctl stop other; systole resource refresh mail");
    await sh("systemctl restart mail@-; systole resource refresh mail");
    assert.deepEqual(failures(), []);

    await recovers("mail", "systemctl kill --signal=KILL mail@-");
    assert.match(failures()[0]?.text ?? "", /mail@-\.service has failed/);

    await sh("systole resource stop mail --wait");
    const states = ["mail", "mail@-", "mail@new", "mail.socket", "other"].map((unit) => show("ActiveState", unit));
    assert.deepEqual(states, ["inactive", "inactive", "inactive", "inactive", "active"]);
    assert.equal(show("Restart", "mail@-"), "always");
  });

  test(`${kind}: a re-execution of systemd and an administrator's start fail no operation`, { skip }, async (t) => {
    const until = (file: string) => `/bin/sh -c 'until [ -e /run/${file} ]; do sleep 0.1; done; rm /run/${file}'`;
    const { cluster, sh, show, failures } = await startSite(t, () => ({
      "app.service": `${SLEEP}ExecStartPre=${until("go")}\nExecStop=${until("end")}\n`,
    }));
    const reaches = (state: string) => eventually(() => show("ActiveState", "app") === state, `app is ${state}`);

    await sh(`systole resource create app ${agent("app.service")} --monitor 1s --no-wait`);
    await reaches("activating");
    await sh("systemctl daemon-reexec; touch /run/go");
    await cluster.event("app runs", 0, { code: "start-done", resource: "app" });

    // A restart that outlasts a monitor.
    await sh("systemctl restart --no-block app; sleep 5; touch /run/end; sleep 5; touch /run/go");
    await reaches("active");

    await sh("systole resource stop app --no-wait");
    await reaches("deactivating");
    await sh("systemctl daemon-reexec; systemctl start --no-block app; touch /run/end");
    await cluster.event("app has stopped", 0, { code: "stop-done", resource: "app" });
    assert.deepEqual([failures(), show("ActiveState", "app")], [[], "inactive"]);
  });

  test(`${kind}: the end of an init script's daemon is a failure, and a script without one has none`, {
    skip,
  }, async (t) => {
    const script = (command: string) =>
      `[Service]\nType=forking\nRemainAfterExit=yes\nGuessMainPID=no\nExecStart=/bin/sh -c '${command}'\n`;
    const { cluster, sh, failures, recovers } = await startSite(t, () => ({
      "daemon.service": script("sleep infinity &"),
      "rules.service": script("true"),
    }));
    await sh(`systole resource create daemon ${agent("daemon.service")} --monitor 1s --wait`);
    await sh(`systole resource create rules ${agent("rules.service")} --monitor 1s --wait`);

    await recovers("daemon", "systemctl kill --signal=KILL daemon");
    await sh("systemctl restart daemon; systole resource refresh rules");
    assert.equal(failures().length, 1, JSON.stringify(cluster.watch.events));
    assert.match(failures()[0]?.text ?? "", /daemon\.service has ended/);
  });

  test(`${kind}: a wrapper that is active without its part is no stray copy`, { skip }, async (t) => {
    const { cluster, sh } = await startSite(t, () => ({
      "mail.service": `[Unit]\nWants=mail@-.service\n${WRAPPER}`,
      "mail@.service": PART + SLEEP,
    }));
    const check = async () => (await cluster.attempt(cluster.node("n1"), "systole doctor")).out;
    await sh(`systole resource create mail ${agent("mail.service")} --wait; systole resource stop mail --wait`);

    await sh("systemctl start mail");
    assert.match(await check(), /mail@-\.service is active/);

    await sh("systemctl kill --signal=KILL mail@-");
    assert.doesNotMatch(await check(), /\.service is active/);
  });

  test(`${kind}: a restart that outlasts the timeouts of stop and start is a failure`, { skip }, async (t) => {
    const { cluster, sh } = await startSite(t, () => ({
      "app.service": `${SLEEP}ExecStartPre=/bin/sh -c 'while [ -e /run/held ]; do sleep 0.1; done'\n`,
    }));
    const timeouts = '--op "start timeout=4s" --op "stop timeout=5s"';
    await sh(`systole resource create app ${agent("app.service")} --monitor 1s ${timeouts} --wait`);

    await sh("touch /run/held; systemctl restart --no-block app");
    const { text } = await cluster.event("app fails", 0, { code: "monitor-failed", resource: "app" });
    assert.match(text, /within 9 s/);
    await sh("rm /run/held");
  });

  test(`${kind}: a socket that is another resource stays, and takes its service along at its own stop`, {
    skip,
  }, async (t) => {
    const { sh, show, failures } = await startSite(t, () => ({
      "web.service": SLEEP,
      "web.socket": "[Socket]\nListenStream=7001\n",
    }));
    await sh(`systole resource create socket ${agent("web.socket")} --group site --wait`);
    await sh(`systole resource create web ${agent("web.service")} --group site --wait`);

    // The service never accepts this client, so the socket starts it again at once.
    await sh(": </dev/tcp/127.0.0.1/7001; systole resource stop web --wait");
    assert.equal(show("ActiveState", "web.socket"), "active");
    await eventually(() => show("ActiveState", "web") === "active", "the socket has started its service");

    await sh("systole resource stop site --wait");
    assert.deepEqual(
      [failures(), show("ActiveState", "web.socket"), show("ActiveState", "web")],
      [[], "inactive", "inactive"],
    );
  });
}

test("the creation takes the unit's timeouts, and names what else starts it, as doctor does", { skip }, async (t) => {
  const { cluster, sh } = await startSite(t, () => ({
    "slow.service": `${SLEEP}TimeoutStartSec=infinity\nTimeoutStopSec=5min\n`,
    "endless.service": `${SLEEP}TimeoutStopSec=1h\n`,
    "wanted.service": SLEEP,
    "booted.service": `[Unit]\nWants=wanted.service\n${WRAPPER}`,
    "multi-user.target.d/more.conf": "[Unit]\nWants=booted.service\n",
    "job.service": SLEEP,
    "job.timer": "[Timer]\nOnActiveSec=1h\n",
    "stack.target": "[Unit]\nWants=loose.service wanted.service\n",
    "loose.service": SLEEP,
    "front.service": `[Unit]\nRequires=slow.service\n${SLEEP}`,
    "stubborn.service": SLEEP,
    "stubborn.service.d/zzz.conf": "[Service]\nRestart=always\n",
  }));
  await sh("systemctl start job.timer");
  const create = (id: string, agent = AGENTS.agent) =>
    sh(`systole resource create ${id} ${agent(`${id}.service`)} --disabled`);

  assert.doesNotMatch(await create("slow"), /Warning/);
  assert.match(await create("endless"), /shutdown-escalation/);
  const operations = await sh("systole cib query");
  for (const id of ["slow-start-advised-100s", "slow-stop-advised-380s", "endless-stop-advised-100s"])
    assert.ok(operations.includes(id), `${id} in ${operations}`);

  const causes = {
    wanted: /starts wanted\.service/,
    job: /disable --now job\.timer/,
    front: /front starts that of slow/,
    stubborn: /zzz\.conf sets Restart=always/,
  };
  for (const [id, cause] of Object.entries(causes)) assert.match(await create(id, AGENTS.class), cause);
  const { out } = await cluster.attempt(cluster.node("n1"), "systole doctor");
  for (const cause of Object.values(causes)) assert.match(out, cause);

  const target = await sh("systole resource create stack systemd:stack.target --disabled");
  assert.deepEqual(target.match(/starts \S+, but does not stop it/g), ["starts loose.service, but does not stop it"]);

  await sh(/systole constraint add .* before .*/.exec(out)?.[0] ?? "false");
  assert.doesNotMatch((await cluster.attempt(cluster.node("n1"), "systole doctor")).out, causes.front);
});

test("a unit gets a clean stop although a unit outside the cluster is slow to stop before it", { skip }, async (t) => {
  const { sh, failures } = await startSite(t, () => ({
    "app.service": `${SLEEP}ExecStop=/bin/touch /run/clean\n`,
    "local.service": `[Unit]\nRequires=app.service\nAfter=app.service\n${SLEEP}ExecStop=/bin/sleep 600\nTimeoutStopSec=600\n`,
  }));
  await sh(`systole resource create app ${AGENTS.class("app.service")} --op "stop timeout=12s" --wait`);
  await sh("systemctl start local; systole resource stop app --wait; test -e /run/clean");
  assert.deepEqual(failures(), []);
});

test("a timer takes the stop timeout of its job, whose slow stop fails nothing", { skip }, async (t) => {
  const { sh, show, failures } = await startSite(t, () => ({
    "job.service": `${SLEEP}ExecStop=/bin/sleep 600\nTimeoutStopSec=300\n`,
    "job.timer": "[Timer]\nOnActiveSec=1h\n",
  }));
  await sh(`systole resource create job ${AGENTS.class("job.timer")} --wait`);
  assert.match(await sh("systole cib query"), /job-stop-advised-380s/);

  await sh(
    'systole resource update job --op "stop timeout=10s"; systemctl start job; systole resource stop job --wait',
  );
  assert.deepEqual([failures(), show("ActiveState", "job")], [[], "deactivating"]);
});

test("systemd-unit waits for its address, names a taken port, and detects a hang but not a restart", {
  skip,
}, async (t) => {
  const { cluster, sh, show, failures, recovers } = await startSite(t, (directory) => ({
    "app.service": `[Service]\nExecStart=${directory}/server\n`,
    "stranger.service": `[Service]\nExecStart=${directory}/server\n`,
  }));
  const checks = '--param address=127.0.0.1:7000/tcp --param expect=220 --op "monitor interval=1s timeout=4s"';
  await sh("touch /run/gate; systemctl start stranger");
  await eventually(async () => (await sh("ss -Hltn")).includes(":7000"), "the stranger listens");

  await cluster.attempt(
    cluster.node("n1"),
    `systole resource create app ${AGENTS.agent("app.service")} ${checks} --wait`,
  );
  assert.match(failures()[0]?.text ?? "", /of stranger\.service\) listens on 127\.0\.0\.1:7000/);
  assert.equal(show("ActiveState", "stranger"), "active");

  await recovers("app", "systemctl stop stranger; systole resource cleanup app");
  const before = failures().length;
  await sh("rm /run/gate; systemctl restart app");
  await eventually(async () => (await sh("systole status || true")).includes("restarting"), "the status tells");
  await sh("touch /run/gate");
  await eventually(async () => !(await sh("systole status || true")).includes("restarting"), "it serves again");
  assert.equal(failures().length, before);

  await recovers("app", "systemctl kill --signal=STOP app");
});

test("a file of a unit is reloaded, unless the unit has no reload or reads it as its environment", {
  skip,
}, async (t) => {
  const reloadable = `${SLEEP}EnvironmentFile=-/run/app/*.env\nExecReload=/bin/cp /run/app/conf /run/reloaded\n`;
  const { sh, show, failures } = await startSite(t, () => ({ "app.service": reloadable, "plain.service": SLEEP }));
  const restarts = async (id: string, name: string, text: string) => {
    const [command, pid] = [
      `echo ${text} >/run/s; systole file set ${id} /run/${id}/${name}=/run/s`,
      show("MainPID", id),
    ];
    const plan = await sh(`${command} --plan`);
    await sh(command);
    const isRestarted = show("MainPID", id) !== pid;
    assert.equal(/Restart/.test(plan), isRestarted, plan);
    return isRestarted;
  };
  for (const id of ["app", "plain"]) await sh(`systole resource create ${id} ${AGENTS.agent(`${id}.service`)} --wait`);
  await sh("mkdir /run/app; touch /run/app/conf");

  assert.deepEqual([await restarts("app", "a.env", "A=1"), await restarts("app", "b.env", "B=1")], [true, true]);
  assert.deepEqual([await restarts("app", "conf", "one"), await sh("cat /run/reloaded")], [false, "one"]);
  assert.deepEqual([await restarts("plain", "conf", "1"), await restarts("plain", "conf", "2")], [true, true]);
  assert.deepEqual(failures(), []);
});

test("a unit that fails with its first file gets back the one that was there", { skip }, async (t) => {
  const unit = "[Service]\nExecStart=/bin/sh -c 'grep -q good /run/conf && exec sleep infinity'\n";
  const { sh, show } = await startSite(t, () => ({ "app.service": unit }));
  await sh(`echo good >/run/conf; systole resource create app ${AGENTS.agent("app.service")} --wait`);

  const output = await sh("echo typo >/run/s; ! systole file set app /run/conf=/run/s");
  assert.deepEqual([await sh("cat /run/conf"), show("ActiveState", "app")], ["good", "active"], output);
  assert.deepEqual(JSON.parse(await sh("systole file list --json")).files, []);
  assert.doesNotMatch(await sh("systole config export"), /withdrawn/);

  // An edit in place is the only copy.
  await sh("systole file set app /run/conf; echo mine >/run/conf; ! systole file set app /run/conf");
  assert.deepEqual([await sh("cat /run/conf"), await sh("cat /run/.conf.systole-2*")], ["good", "mine"]);

  // The cluster needs no command to stay for it.
  await sh("systole config export | sed 's/good/typo/' >/run/cluster.ts; systole config apply /run/cluster.ts --yes");
  const isBack = async () => (await sh("systole file get app /run/conf")) === "good";
  await eventually(async () => (await isBack()) && show("ActiveState", "app") === "active", "it is taken back");
});

test("a unit that the cluster owns gets a secret as a credential, which systemd does not show", { skip }, async (t) => {
  const { sh, show } = await startSite(t, () => ({}));
  const unit = (mark: string) =>
    `printf '%s\\n' '[Service]' 'ExecStart=/bin/sh -c "cp %d/db /run/${mark}; exec sleep infinity"' >/run/source
    systole file set app /run/systemd/system/app.service=/run/source`;
  // systemd mounts the credentials from a child, and expects a container to share its mounts.
  await sh(`mount --make-shared /run
    echo hunter2-hunter2 | systole secret set db
    systole resource create app systemd-unit --param unit=app.service --param credential:db=secret:cluster:db --disabled
    ${unit("first")}
    systole resource start app --wait`);
  assert.equal(await sh("cat /run/first"), "hunter2-hunter2");
  const environment = `tr '\\0' '\\n' </proc/${show("MainPID", "app")}/environ`;
  assert.doesNotMatch(await sh(`systemctl show app; systemctl cat app; ${environment}`), /hunter2/);

  assert.match(await sh(`${unit("second")} --plan`), /Restart/);
  await sh(unit("second"));
  assert.equal(await sh("cat /run/second"), "hunter2-hunter2");
  assert.equal(await sh("systole resource stop app --wait >/dev/null; ls -A /run/systole-credentials"), "");
});
