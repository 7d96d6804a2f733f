// Tests behaviour of the bundled agents that the rules of the conformance kit do not cover. Each test calls an agent in
// a "world": a fake machine with scripted commands, files and URLs.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import type { RunResult } from "systole/sdk";
import { createFakeWorld } from "systole/sdk/testing";
import filesystem from "../../plugins/agents/filesystem/mod.ts";
import haproxy from "../../plugins/agents/haproxy.ts";
import httpCheck from "../../plugins/agents/http-check.ts";
import nginx from "../../plugins/agents/nginx.ts";
import ping from "../../plugins/agents/ping.ts";
import processAgent from "../../plugins/agents/process.ts";
import scriptCheck from "../../plugins/agents/script-check.ts";
import systemdUnit from "../../plugins/agents/systemd-unit.ts";
import { AgentError, commandTimeout } from "../../sdk/errors.ts";
import { parseMonitorResult } from "../../sdk/monitor-result.ts";
import { fakeSystemctl, reachable } from "./agent-fakes.ts";
import { mountWorld } from "./mount-fake.ts";

const READY_URL = "http://127.0.0.1:8080/ready";

test("filesystem names the processes that keep it busy before the timeout, and never unmounts lazily", async () => {
  // Two processes use the mount: 100 ends on SIGTERM, and 200 never ends.
  const world = mountWorld({ 100: "SIGTERM", 200: "never" });
  const params = { device: "/dev/sdb1", directory: "/srv/data", options: "", killAfter: 5_000 };
  await filesystem.spec.start(world.context(params));
  await assert.rejects(filesystem.spec.stop(world.context(params)), {
    message:
      "/srv/data cannot be unmounted (umount: /srv/data: target is busy.). These processes use it and do not terminate: 200 (worker).",
  });
  assert.equal(await filesystem.spec.monitor(world.context(params)), "running");
  assert.deepEqual(
    [...new Set(world.commands.filter((line) => /^(kill|umount)/.test(line)))],
    ["umount --no-canonicalize /srv/data", "kill -TERM 100 200", "kill -KILL 200"],
  );
});

test("http-check accepts only the expected response", async () => {
  const monitorWith = async (answers: readonly object[], wanted: object) => {
    const left = [...answers];
    const answer = () => (left.length > 1 ? left.shift() : left[0]) ?? {};
    const world = createFakeWorld({ urls: { [READY_URL]: answer }, timeoutMs: 5_000 });
    const params = { url: READY_URL, status: "200-299,401", timeout: 1_000, tries: 1, ...wanted };
    await world.context(params).daemon.start("sleep", ["infinity"]);
    return await httpCheck.spec.monitor(world.context(params));
  };
  for (const status of [200, 299, 401]) assert.equal(await monitorWith([{ status }], {}), "running");
  for (const status of [199, 300, 400, 500])
    assert.deepEqual(await monitorWith([{ status }], {}), { failed: `${READY_URL} answered with status ${status}` });
  assert.deepEqual(await monitorWith([{ text: "not now" }], { text: "ready" }), {
    failed: `the response of ${READY_URL} does not contain "ready": "not now"`,
  });
  const failing = [{ status: 500 }, { status: 500 }, { status: 200 }];
  assert.notEqual(await monitorWith(failing, { tries: 2 }), "running");
  assert.equal(await monitorWith(failing, { tries: 3 }), "running");
});

test("http-check lacks a service only if nothing listens on the node itself", async () => {
  const causeOf = async (url: string, answer: () => object) => {
    const world = createFakeWorld({ urls: { [url]: answer }, timeoutMs: 5_000 });
    const result = await httpCheck.spec.preflight(world.context({ url, tries: 1 }));
    return result.cause;
  };
  const refuse = () => {
    throw new AgentError("generic", "Refused.", { systemCode: "ECONNREFUSED" });
  };

  assert.equal(await causeOf(READY_URL, refuse), "service");
  assert.equal(await causeOf(READY_URL, () => ({ status: 404 })), undefined);
  assert.equal(await causeOf("http://192.0.2.5/", refuse), undefined);
});

test("process fails its start at once if the program has exited already", async () => {
  const world = createFakeWorld();
  const params = { program: "server", arguments: [], directory: "/", environment: [], stopSignal: "SIGTERM" };
  await processAgent.spec.start(world.context(params));
  world.endDaemon("It ended");

  assert.deepEqual(await processAgent.spec.monitor(world.context(params)), { failed: "It ended", final: true });
  assert.equal(await processAgent.spec.monitor(world.context(params)), "stopped");
});

test("ping counts the reachable hosts, and removes its attribute", async () => {
  const world = createFakeWorld({ commands: reachable("192.0.2.1", "192.0.2.3") });
  const hosts = ["192.0.2.1", "192.0.2.2", "192.0.2.3"];
  const params = { hosts, multiplier: 100, attribute: "pingd", dampening: 0, attempts: 2, timeout: 1_000 };
  await ping.spec.start(world.context(params));
  assert.deepEqual([...world.attributes], [["pingd", "200"]]);
  assert.deepEqual(world.logged, ["warn No answer to ping from 192.0.2.2"]);
  assert.equal(world.commands.filter((line) => line.endsWith("192.0.2.2")).length, 2);
  await ping.spec.stop(world.context(params));
  assert.deepEqual([...world.attributes], []);
});

test("script-check turns only after enough results in a row, and a timeout is a failure", async () => {
  // The result of the next check: "+" succeeds, "-" fails, and "t" times out.
  let outcome = "+";
  const sh = () => {
    if (outcome === "t") throw commandTimeout("sh", 1_000);
    return { code: outcome === "+" ? 0 : 1 };
  };
  const world = createFakeWorld({ commands: { sh } });
  const context = () => world.context({ command: "check", attribute: "up", timeout: 1_000, rise: 2, fall: 3 });
  await scriptCheck.spec.start(context());

  let values = "";
  for (outcome of "--+-t-+-++") {
    const result = await scriptCheck.spec.monitor(context());
    values += world.attributes.get("up");
    assert.equal(result === "running", values.endsWith("1"));
  }
  assert.equal(values, "1111100001");

  await scriptCheck.spec.stop(context());
  assert.deepEqual([...world.attributes], []);
  outcome = "-";
  await scriptCheck.spec.start(context());
  assert.equal(world.attributes.get("up"), "0", "the first result counts at once");
});

for (const agent of [nginx, haproxy]) {
  const { name } = agent.spec;
  test(`${name} neither starts nor reloads with a configuration that it refuses`, async () => {
    let verdict: Partial<RunResult> = {};
    const world = createFakeWorld({ commands: { [name]: () => verdict } });
    const context = () => world.context({ program: name, configuration: "/etc/x.conf", finishWithin: 5_000 });
    await agent.spec.start(context());
    await agent.spec.reload?.(context());
    assert.equal(world.signals.length, 1);
    verdict = { code: 1, stderr: "unknown directive in line 7" };
    await assert.rejects(async () => await agent.spec.reload?.(context()), /rejects its configuration.*in line 7/);
    assert.equal(world.signals.length, 1);
    assert.equal(await agent.spec.monitor(context()), "running");
    await agent.spec.stop(context());
    await assert.rejects(agent.spec.start(context()), { code: "arguments" });
    assert.equal(world.daemon(), undefined);
  });

  test(`${name} gives a name that does not resolve as the cause`, async () => {
    const stderr = name === "nginx" ? 'host not found in upstream "shop"' : "could not resolve address 'shop'";
    const refuse = () => ({ code: 1, stderr });
    const world = createFakeWorld({ commands: { [name]: refuse, setpriv: refuse } });
    const context = world.context({ program: name, configuration: "/etc/x.conf", finishWithin: 5_000 });
    assert.equal(Object(await agent.spec.restartCheck?.(context)).cause, "name");
  });

  test(`${name} has reloaded when no old worker takes requests any more`, async () => {
    // The pids that listen at each poll. 5 and 6 are the old workers, 7 is the new one, and 50 is another program.
    const polls = ["5,6,50", "5,6,50", "5,7,50", "7,50"];
    const sockets = () => ({ stdout: `users:${(polls.shift() ?? "7,50").replaceAll(/\d+/g, '("x",pid=$&,fd=3)')}` });
    const world = createFakeWorld({
      commands: { [name]: () => ({}), ss: sockets },
      files: { "/proc/1001/task/1001/children": "5 6 7 " },
    });
    const context = () => world.context({ program: name, configuration: "/etc/x.conf", finishWithin: 5_000 });
    await agent.spec.start(context());
    await agent.spec.reload?.(context());
    assert.deepEqual([polls, world.signals.length], [[], 1]);
    // Now 7 is the old worker, and it does not exit.
    await assert.rejects(async () => await agent.spec.reload?.(context()), /still runs with its old configuration/);
  });
}

test("nginx runs in the foreground, also when its configuration already sets that", async () => {
  const refusal = { code: 1, stderr: 'nginx: [emerg] "daemon" directive is duplicate in /etc/x.conf:2' };
  for (const [isConfigured, words] of [
    [false, ["-c", "/etc/x.conf", "-g", "daemon off;"]],
    [true, ["-c", "/etc/x.conf"]],
  ] as const) {
    const world = createFakeWorld({
      commands: { nginx: (args) => (isConfigured && args.includes("-g") ? refusal : {}) },
    });
    await nginx.spec.start(world.context({ program: "nginx", configuration: "/etc/x.conf", finishWithin: 0 }));
    assert.deepEqual(world.daemon()?.args, words);
  }
});

test("the start of nginx skips the test of its configuration only if a worker listens", async () => {
  const start = async (listeners: string, refuses: (args: readonly string[]) => boolean) => {
    const world = createFakeWorld({
      commands: { nginx: (args) => ({ code: Number(refuses(args)) }), ss: () => ({ stdout: listeners }) },
      files: { "/etc/x.conf": "include more.conf;", ...(listeners && { "/proc/1001/task/1001/children": "5 " }) },
    });
    await nginx.spec.start(world.context({ program: "nginx", configuration: "/etc/x.conf", finishWithin: 0 }));
    return world.daemon()?.args.join(" ");
  };
  assert.equal(await start('users:("nginx",pid=5,fd=3)', () => true), "-c /etc/x.conf -g daemon off;");
  assert.equal(await start("", (args) => args.includes("-g")), "-c /etc/x.conf");
  await assert.rejects(
    start("", () => true),
    { code: "arguments" },
  );
});

test("systemd-unit refuses a unit that is enabled at boot, and leaves no failed state behind", async () => {
  const params = { unit: "postfix.service" };
  const enabled = createFakeWorld({ commands: fakeSystemctl("inactive", "enabled") });
  await assert.rejects(systemdUnit.spec.start(enabled.context(params)), /Run: systemctl disable postfix.service/);
  const failed = createFakeWorld({ commands: fakeSystemctl("failed") });
  assert.deepEqual(await systemdUnit.spec.monitor(failed.context(params)), {
    failed: "postfix.service has failed (exit-code). See: journalctl -u postfix.service",
    final: true,
  });
  await systemdUnit.spec.stop(failed.context(params));
  assert.equal(await systemdUnit.spec.monitor(failed.context(params)), "stopped");
});

test("systemd-unit does not mistake the process of another unit for that of the resource's current unit", async () => {
  const show = (words: readonly string[]) => ({
    stdout: words.includes("old.service") ? "ActiveState=active\nMainPID=77\n" : "ActiveState=inactive\nMainPID=0\n",
  });
  const stat = `77 (old) S ${Array.from({ length: 40 }, (_, index) => index).join(" ")}`;
  const world = createFakeWorld({ commands: { systemctl: show }, files: { "/proc/77/stat": stat } });
  assert.equal(await systemdUnit.spec.monitor(world.context({ unit: "old.service" })), "running");
  // In maintenance, an administrator can change the parameter without a stop.
  assert.equal(await systemdUnit.spec.monitor(world.context({ unit: "new.service" })), "stopped");
});

test("systemd-unit fails the start of a unit that was active only for an instant", async () => {
  // The job ends after the third reading.
  for (const activePolls of [0, 1]) {
    const states = ["inactive", "inactive", ...Array<string>(activePolls).fill("active")];
    const show = () => `Id=db.service\nActiveState=${states.shift() ?? "failed"}\nResult=exit-code\n`;
    const systemctl = (words: readonly string[]) => ({ stdout: words[1]?.includes("ActiveState") ? show() : "" });
    const context = createFakeWorld({ commands: { mkdir: () => ({}), systemctl } }).context({ unit: "db.service" });
    await assert.rejects(systemdUnit.spec.start(context), /db.service has failed \(exit-code\)/);
  }
});

test("a health page that refuses the agent or limits its rate is degraded; any other error is a failure", async () => {
  const states: unknown[] = [];
  for (const status of [401, 429, 403, 500, 503]) {
    const world = createFakeWorld({ urls: { [READY_URL]: () => ({ status }) } });
    const context = world.context({ program: "nginx", configuration: "/etc/x.conf", finishWithin: 0, url: READY_URL });
    await context.daemon.start("nginx");
    const result = parseMonitorResult(await nginx.spec.monitor(context));
    states.push(result?.state === "running" && result.report?.degraded !== undefined ? "degraded" : result?.state);
  }
  assert.deepEqual(states, ["degraded", "degraded", "failed", "failed", "failed"]);
});

test("systemd-unit takes a refreshing unit for running, and an inactive one with processes for failed", async () => {
  const stateOf = async (active: string, populated: number) => {
    const systemctl = () => ({ stdout: `ActiveState=${active}\nControlGroup=/system.slice/db.service\n` });
    const files = { "/sys/fs/cgroup/system.slice/db.service/cgroup.events": `populated ${populated}\nfrozen 0\n` };
    const world = createFakeWorld({ commands: { systemctl }, files });
    return parseMonitorResult(await systemdUnit.spec.monitor(world.context({ unit: "db.service" })))?.state;
  };
  assert.equal(await stateOf("refreshing", 1), "running");
  assert.deepEqual([await stateOf("inactive", 1), await stateOf("inactive", 0)], ["failed", "stopped"]);
});

test("filesystem tells a missing mount helper from a bad superblock", async () => {
  for (const [stderr, code] of [
    [
      "wrong fs type, bad option, bad superblock on /dev/sdb1, missing codepage or helper program, or other error.",
      "generic",
    ],
    [
      "bad option; for several filesystems (e.g. nfs, cifs) you might need a /sbin/mount.<type> helper program.",
      "not-installed",
    ],
  ] as const) {
    const ctx = mountWorld().context({ device: "/dev/sdb1", directory: "/srv/data", options: "", killAfter: 5_000 });
    const run: typeof ctx.run = async (program, ...rest) =>
      program === "mount" ? { code: 32, stdout: "", stderr } : await ctx.run(program, ...rest);
    await assert.rejects(filesystem.spec.start({ ...ctx, run }), { code });
  }
});

test("the command of script-check does not find itself among the arguments of its shell", async () => {
  const world = createFakeWorld({
    commands: {
      sh: (args, { env }) => ({ code: spawnSync("/bin/sh", args, { env: { ...process.env, ...env } }).status ?? 1 }),
    },
  });
  const verdict = async (command: string) => {
    await scriptCheck.spec.start(world.context({ command, attribute: "up", timeout: 1_000, rise: 1, fall: 1 }));
    const value = world.attributes.get("up");
    await scriptCheck.spec.stop(world.context({ command, attribute: "up", timeout: 1_000, rise: 1, fall: 1 }));
    return value;
  };

  assert.equal(await verdict("grep -q myproxy /proc/$$/cmdline || exit 1"), "0");
  assert.equal(await verdict(`test 'a  b' = "a  b" && grep -q /bin/sh /proc/$$/cmdline`), "1");
});
