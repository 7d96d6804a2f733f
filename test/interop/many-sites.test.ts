// Tests --host with the real ssh and sshd, against four clusters and a site that is dark.

import assert from "node:assert/strict";
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { connect } from "../../runtime/client/mod.ts";
import { procText } from "../../runtime/os/processes/proc.ts";
import { eventually } from "../eventually.ts";
import { outputOf } from "../lab/command.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";
import { type Desk, hostFlags, openDesk, PASSWORD, type Site, SSH } from "../lab/sites.ts";

let desk: Desk;

function site(host: string): Site {
  const found = desk.sites.find((each) => each.host === host);
  assert.ok(found);
  return found;
}

async function json(...words: string[]) {
  const { code, out, err } = await desk.systole(...words, "--json");
  assert.notEqual(out, "", err);
  return { code, data: JSON.parse(out) };
}

/** Starts a program in a process group of its own, as a shell does. */
function start(program: string, ...words: string[]) {
  const child = spawn(program, words, { env: desk.env, cwd: desk.directory, detached: true });
  const run = { child, out: "", closed: once(child, "close") };
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (text) => {
      run.out += text;
    });
  const shows = (pattern: RegExp) => eventually(() => pattern.test(run.out), `${pattern}`, { state: () => run.out });
  return Object.assign(run, { shows });
}

function pressCtrlC({ pid }: ChildProcessWithoutNullStreams): void {
  assert.ok(pid);
  process.kill(-pid, "SIGINT");
}

/** The clients and their guards in this PID namespace. A ControlMaster has another title. */
function sshProcesses(): { pid: number; line: string }[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => ({ pid: Number(pid), line: procText(`${pid}/cmdline`) ?? "" }))
    .filter(({ line }) => line.startsWith("/usr/bin/ssh\0") || line.includes("command -v ssh"));
}

/** Shorter than any timeout of ssh or TCP, so that only a termination can meet it. */
const GONE_MS = 30_000;
const noSshIsLeft = () =>
  eventually(() => sshProcesses().length === 0, "no ssh is left", { timeoutMs: GONE_MS, state: sshProcesses });

/** Writes a file with one resource that is named after the site. `agent` is source text, and may include parameters. */
function writeSites(version: string, agent = '"dummy"'): void {
  const text = `import { cluster, resource, type Site } from "systole/config";
export default (site: Site) => cluster({
  properties: { "stonith-enabled": false },
  resources: [resource(site.name, "dummy"), resource("${version}", ${agent})],
});`;
  writeFileSync(join(desk.directory, "sites.ts"), text);
}

/** Asks the node itself, not through ssh. */
function resourcesAt(host: string): string[] {
  const { cluster, node } = site(host);
  return cluster.status(node)?.resources.map(({ id }) => id) ?? [];
}

interface Entry {
  host: string;
  ok: boolean;
  skipped?: true;
  error?: { code: string };
}

async function rollOut(...hosts: string[]) {
  const { code, data } = await json("config", "apply", "sites.ts", "--yes", ...hostFlags(...hosts));
  return [code, ...data.map(({ ok, skipped, error }: Entry) => (ok ? "ok" : skipped ? "skipped" : error?.code))];
}

function defineRollouts(): void {
  test("a file is planned and applied site by site, with the name of each", async () => {
    writeSites("v1");
    const all = hostFlags("a", "b", "c", "d");
    assert.equal((await desk.systole("config", "plan", "sites.ts", ...all)).code, 2);
    assert.deepEqual(resourcesAt("a"), []);

    outputOf(await desk.systole("config", "apply", "sites.ts", ...all), "apply");
    for (const host of ["a", "b", "c", "d"]) assert.deepEqual(resourcesAt(host), [`${host}-shop`, "v1"]);
    assert.equal((await desk.systole("config", "plan", "sites.ts", ...all)).code, 0);
  });

  test("a rollout to five sites stops at the dark one, and then at the one that rejects it", async () => {
    writeSites("v2", '"dummy", site.host === "c" ? { noSuchParameter: 1 } : {}');
    const dark = await rollOut("a", "dark", "b", "c", "d");
    assert.deepEqual(dark, [69, "ok", "ssh-failed", "skipped", "skipped", "skipped"]);
    assert.deepEqual(resourcesAt("b"), ["b-shop", "v1"]);

    const rejected = await rollOut("a", "b", "c", "d", "dark");
    assert.deepEqual(rejected, [65, "ok", "ok", "unknown-parameter", "skipped", "skipped"]);
    assert.deepEqual(
      ["a", "b", "c", "d"].map((host) => resourcesAt(host)[1]),
      ["v2", "v2", "v1", "v1"],
    );
  });

  test("a rollout stops at a site that the change breaks, also when it is run again", async () => {
    writeSites("v3", '"process", { program: "/bin/false" }');
    assert.deepEqual(await rollOut("a", "b"), [1, "held", "skipped"]);
    await eventually(async () => (await desk.systole("status", "--check", "--host", "a")).code === 2, "a is down");
    assert.deepEqual(await rollOut("a", "b"), [1, "findings", "skipped"]);
    assert.deepEqual(resourcesAt("b"), ["b-shop", "v2"]);
  });

  test("Ctrl-C ends a rollout", async () => {
    writeSites("v2");
    const run = start("systole", "config", "apply", "sites.ts", "--yes", ...hostFlags("b", "dark", "d"));
    await run.shows(/Site dark/);
    pressCtrlC(run.child);
    await run.closed;
    assert.match(run.out, /interrupted/);
    assert.deepEqual(resourcesAt("d"), ["d-shop", "v1"]);
    await noSshIsLeft();
  });
}

function defineStatus(): void {
  test("status prints the sites that answer while it waits for the dark ones, and Ctrl-C leaves no ssh", async () => {
    const run = start("systole", "status", ...hostFlags("dark", "beyond-dark", "b", "far-c"));
    await run.shows(/^b +WARNING /m);
    await run.shows(/^far-c +WARNING /m);
    assert.doesNotMatch(run.out, /dark/);
    pressCtrlC(run.child);
    await run.closed;
    await noSshIsLeft();
  });

  test("status --json lists each site in the given order, with the cause if it cannot be asked", async () => {
    const { code, data } = await json("status", ...hostFlags("dark", "b", "bare", "old", "guest@b", "b;touch x"));
    const results = data.map(
      ({ error, status }: Entry & { status?: { cluster: string } }) => error?.code ?? status?.cluster,
    );
    const expected = ["ssh-failed", "b-shop", "relay-missing", "relay-missing", "socket-permission", "ssh-failed"];
    assert.deepEqual([code, results], [69, expected]);
    assert.equal(existsSync(join(desk.directory, "x")), false);
    await noSshIsLeft();
  });

  // A site without fencing has a warning, and the service of "a" has failed.
  test("status --check exits with the worst level", async () => {
    const levelOf = async (...hosts: string[]) =>
      (await desk.systole("status", "--check", ...hostFlags(...hosts))).code;
    assert.deepEqual([await levelOf("b", "c"), await levelOf("b", "bare"), await levelOf("bare", "a")], [1, 3, 2]);
  });
}

function defineOneHost(): void {
  test("a local file stays local, and the rights of the remote user apply", async () => {
    outputOf(await desk.systole("backup", "b.backup", "--host", "b"), "backup");
    assert.ok(existsSync(join(desk.directory, "b.backup")));
    assert.equal((await json("standby", "n1", "--host", "guest@b")).data.error.code, "socket-permission");
  });

  test("the path of a socket stays text, and a stopped node is never replaced by the desk's files", async () => {
    const socket = `${desk.directory}/it's; echo >${desk.directory}/x`;
    for (const words of [["status"], ["doctor"], ["report"], ["plugin", "describe", "dummy"]]) {
      const { code, data } = await json(...words, "--host", "b", "--socket", socket);
      assert.deepEqual([code, data.error?.code], [69, "not-running"], words[0]);
      assert.ok(data.error.message.includes(socket));
    }
    assert.equal(existsSync(join(desk.directory, "x")), false);
  });

  test("ssh can ask for a password at a terminal, but not with several hosts", async () => {
    // From now on, sshd cannot read the authorized key as guest.
    chmodSync(join(desk.directory, "user-key.pub"), 0o600);
    const one = start("script", "-qec", "systole status --json --host guest@b", "/dev/null");
    await one.shows(/password:/);
    one.child.stdin.write(`${PASSWORD}\n`);
    await one.closed;
    assert.match(one.out, /"socket-permission"/);

    const several = start("script", "-qec", "systole status --json --host guest@b --host c", "/dev/null");
    await several.closed;
    assert.match(several.out, /^\[.*"ssh-failed".*"c-shop"/);
  });

  for (const host of ["b", "shared-b"])
    test(`a program that handles Ctrl-C keeps its connection to ${host}`, async () => {
      outputOf(await desk.systole("status", "--host", host), "a ControlMaster starts");
      const program = `import { connect } from "${new URL("../../dist/client.mjs", import.meta.url)}";
        const cluster = await connect({ host: "${host}" });
        process.once("SIGINT", () => cluster.status().then((status) => console.log(status.cluster)).finally(cluster.close));
        console.log("connected");`;
      const run = start(process.execPath, "--input-type=module", "-e", program);
      await run.shows(/connected/);
      pressCtrlC(run.child);
      await run.closed;
      assert.equal(run.out, "connected\nb-shop\n");
      await noSshIsLeft();
    });

  test("the end of ssh is not taken for the end of the node", async (t) => {
    const { PATH } = process.env;
    process.env["PATH"] = desk.env["PATH"];
    t.after(() => Object.assign(process.env, { PATH }));

    const cluster = await connect({ host: "d" });
    await assert.rejects(cluster.diagnostics.checkUpgrade(), { code: "usage" });
    for (const { pid, line } of sshProcesses()) if (line.startsWith("/usr/bin/ssh")) process.kill(pid);
    await cluster.connection.closed;
    await assert.rejects(cluster.status(), { code: "ssh-failed" });

    outputOf(await desk.systole("stop", "--yes", "--host", "d"), "stop");
    await site("d").cluster.ended(site("d").node);
    outputOf(await desk.systole("cluster", "stop", "--yes", "--host", "c"), "cluster stop");
    await site("c").cluster.ended(site("c").node);
  });
}

inNamespaces("many sites from one desk", { skip: requires({ ...SSH, openssl: "openssl", script: "bsdutils" }) }, () => {
  const cleanups: (() => unknown)[] = [];
  before(async () => {
    desk = await openDesk({ after: (cleanup) => cleanups.push(cleanup) }, ["a", "b", "c", "d"]);
  });
  after(async () => {
    for (const cleanup of cleanups.toReversed()) await cleanup();
  });

  defineRollouts();
  defineStatus();
  defineOneHost();
});
