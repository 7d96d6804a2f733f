// What a strict plugin in the sandbox learns about real processes, and which it may stop.
//
// A copy is a process that runs the same service as a resource. `act("find", [program, args, addresses, options])`
// returns `[pid, startedBy, match]` for each candidate, and "end" tries to stop the first. The matches "command" and
// "program" are proven copies, "possible" is unproven, and "address" only occupies an address (`DaemonCopy`).

import assert from "node:assert/strict";
import { type ChildProcess, type SpawnOptionsWithoutStdio, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { processFacts, threadsOf } from "../../../../runtime/os/processes/proc.ts";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import { eventually } from "../../../eventually.ts";
import { requires } from "../../../lab/requires.ts";

const directory = realpathSync(mkdtempSync(join(tmpdir(), "systole-processes-")));
const agentFile = join(directory, "probe.ts");
const children: ChildProcess[] = [];

writeFileSync(
  agentFile,
  `import { defineResourceAgent, findCopies, inspectProcess, stopCopy, terminateProcess, Type } from "systole/sdk";
const action = (run) => ({ summary: "Probes", run: async (ctx) => JSON.stringify((await run(ctx, ...JSON.parse(ctx.params.input))) ?? null) });
export default defineResourceAgent({
  name: "probe", summary: "Probes", strict: true,
  parameters: Type.Object({ input: Type.String() }),
  permissions: {
    daemon: ["sleep", "${process.execPath}", "${directory}/*", "${directory}/*/*"], processes: ["pid *"], user: ["daemon", "absent"], unix: ["${directory}/**"],
    net: ["127.0.0.*:*/tcp", "0.0.0.0:*/tcp", "127.0.0.1:*/udp"], read: ["${directory}/etc/*", "${directory}/var/*"],
  },
  monitor: async () => "running", async start() {}, async stop() {},
  actions: {
    find: action(async (ctx, ...search) => (await findCopies(ctx, ...search)).map((copy) => [copy.identity?.pid, copy.startedBy, copy.match])),
    end: action(async (ctx, ...search) => stopCopy(ctx, (await findCopies(ctx, ...search))[0].identity, { graceMs: 50 })),
    adopt: action(async (ctx, ...search) => ctx.daemon.adoptCopy((await findCopies(ctx, ...search))[0].identity)),
    launch: action(async (ctx, ...command) => (await ctx.daemon.start(...command)).pid),
    frozen: action(async (ctx) => (await ctx.daemon.adopt()).isFrozen),
    halt: action((ctx) => ctx.daemon.stop({ graceMs: 0 })),
    inspect: action(async (ctx, pid) => (await inspectProcess(ctx, pid))?.command?.at(-1)),
    terminate: action(async (ctx, pid) => terminateProcess(ctx, await inspectProcess(ctx, pid), 50)),
  },
});`,
);

const host = createPluginHost({
  nodeName: "n1",
  stateDirectory: join(directory, "state"),
  plugins: ["./probe.ts"],
  pluginsBase: directory,
  agentFolders: [],
  childEnvironment: {},
  sandbox: { requireSandbox: true },
  cluster: { nodes: () => [], instances: () => [], attribute: () => undefined },
  log: () => undefined,
  onEvent: () => undefined,
  onAttribute: () => undefined,
});

after(async () => {
  for (const child of children) child.kill("SIGKILL");
  await host.close({ stopDaemons: true });
  rmSync(directory, { recursive: true, force: true });
});

let calls = 0;
function callWith(input: unknown, id = "first") {
  const resource = { id, class: "ocf", provider: "systole", type: "probe" };
  return {
    id: ++calls,
    resource,
    parameters: { input: JSON.stringify(input) },
    meta: {},
    timeoutMs: 60_000,
    intervalMs: 0,
  };
}

/** Runs an action of the plugin with these arguments. Returns its result, or the code of its error. */
async function act(action: string, input: unknown[], resource?: string, meta = {}): Promise<unknown> {
  const outcome = await host.call("resource-agent", {
    ...callWith(input, resource),
    verb: "action",
    meta: { ...meta, action },
  });
  if (outcome.outcome === "done") return JSON.parse(outcome.reason ?? "");
  return outcome.outcome === "error" ? outcome.code : outcome;
}

/** Starts a process outside the cluster. Resolves with its pid, and the first number that it prints. */
async function startByHand(program: string, args: string[], options: SpawnOptionsWithoutStdio = {}) {
  const child = spawn(program, args, options);
  children.push(child);
  const [output] = await once(child.stdout, "data");
  return { pid: child.pid ?? 0, printed: Number(String(output)) };
}

const isGone = (pid: number) => processFacts(pid)?.ended !== false;
const LISTEN = `const s = require("net").createServer().listen(0, "127.0.0.1", () => console.log("" + s.address().port))`;

test("a copy is found by its command, and stopped with its descendants", async () => {
  const script = join(directory, "stubborn");
  writeFileSync(script, "#!/bin/sh\ntrap '' TERM\nsleep 300 &\necho $!\nwait\n", { mode: 0o755 });
  const { pid, printed: child } = await startByHand(script, ["a b"]);
  await eventually(async () => (await act("inspect", [child])) === "300", "the child runs");

  assert.deepEqual(await act("find", [script, ["a b"]]), [[pid, "other", "command"]]);
  assert.deepEqual(await act("find", [script, ["a", "b"]]), []);
  assert.deepEqual(await act("find", [script, ["a b"], [], { env: { SHARD: "2" } }]), []);
  for (const user of ["daemon", "absent"]) assert.deepEqual(await act("find", [script, ["a b"], [], { user }]), []);

  assert.equal(await act("end", [script, ["a b"]]), null);
  assert.deepEqual([isGone(pid), isGone(child)], [true, true]);
});

test("a listener is found by its address, and a shared interpreter is no reason to stop it", async () => {
  symlinkSync(directory, join(directory, "link"));
  const tcp = await startByHand(process.execPath, ["-e", LISTEN]);
  const both = `require("net").createServer().listen("${directory}/socket");
    const s = require("dgram").createSocket("udp4").bind(0, "127.0.0.1", () => console.log("" + s.address().port))`;
  const udp = await startByHand(process.execPath, ["-e", both]);

  for (const [address, { pid }] of [
    [{ protocol: "tcp", host: "127.0.0.1", port: tcp.printed }, tcp],
    [{ protocol: "udp", host: "127.0.0.1", port: udp.printed }, udp],
    [{ protocol: "unix", path: `${directory}/link/socket` }, udp],
  ] as const) {
    const search = [process.execPath, ["absent.js"], [address]];
    assert.deepEqual(await act("find", search), [[pid, "other", "address"]]);
    assert.deepEqual([await act("end", search), isGone(pid)], ["generic", false]);
  }
});

test("the same program with other arguments is a copy only at the exact address", async () => {
  const script = join(directory, "server.cjs");
  writeFileSync(script, `#!${process.execPath}\n${LISTEN}`, { mode: 0o755 });
  const { pid, printed: port } = await startByHand(script, ["--verbose"]);
  const at = (host: string) => act("find", [script, [], [{ protocol: "tcp", host, port }]]);

  assert.deepEqual(await at("127.0.0.1"), [[pid, "other", "program"]]);
  assert.deepEqual(await at("0.0.0.0"), [[pid, "other", "possible"]]);
  assert.deepEqual(await at("127.0.0.213"), []);
  const withPaths = [script, [], [{ protocol: "tcp", host: "127.0.0.1", port }], { paths: [`${directory}/etc/data`] }];
  assert.deepEqual(await act("find", withPaths), [[pid, "other", "possible"]]);
  const elsewhere = [script, ["--verbose"], [{ protocol: "tcp", host: "127.0.0.213", port }]];
  assert.deepEqual(await act("find", elsewhere), [[pid, "other", "possible"]]);
  assert.equal(await at("::1"), "privileges");
  assert.equal(await act("find", ["sshd", []]), "privileges");
});

test("a listener on a wildcard is a proven copy only with the declared files, or the same code if there are none", async () => {
  const script = join(directory, "wide.cjs");
  const unrelated = join(directory, "unrelated.cjs");
  const wrapper = join(directory, "wrapper");
  const [used, unused] = [`${directory}/etc/used`, `${directory}/etc/unused`];
  for (const file of [script, unrelated])
    writeFileSync(file, `#!${process.execPath}\n${LISTEN.replace("127.0.0.1", "0.0.0.0")}`, { mode: 0o755 });
  writeFileSync(wrapper, "#!/bin/sh\n", { mode: 0o755 });
  const { pid, printed: port } = await startByHand(script, ["-v", "-C", used]);

  for (const [program, args, paths, match] of [
    [script, ["-C", used], [used], "program"],
    [script, ["-C", unused], [unused], "address"],
    [script, [], [], "program"],
    [script, [], [unused], "possible"],
    [wrapper, [], [used], "possible"],
    [wrapper, ["-C", used], [used], "program"],
    [unrelated, [], [], "address"],
    [wrapper, [], [], "possible"],
    ["sleep", [], [], "address"],
    [process.execPath, [script], [], "program"],
    [process.execPath, [script, "tenant"], [], "possible"],
    [process.execPath, [unrelated], [], "address"],
  ] as const) {
    const search = [program, args, [{ protocol: "tcp", host: "127.0.0.1", port }], { paths }];
    assert.deepEqual(await act("find", search), [[pid, "other", match]], `${program} ${args}`);
    if (match !== "program") assert.deepEqual([await act("end", search), isGone(pid)], ["generic", false]);
  }
});

test("a script is the same however its path is spelled, but not in another environment", async () => {
  const script = join(directory, "worker.cjs");
  writeFileSync(script, LISTEN);
  mkdirSync(join(directory, "environment"));
  symlinkSync(process.execPath, join(directory, "environment/node"));
  await startByHand(join(directory, "environment/node"), [script]);
  const { pid } = await startByHand(process.execPath, [`${directory}/./worker.cjs`]);

  assert.deepEqual(await act("find", [process.execPath, [script]]), [[pid, "other", "command"]]);
});

function writeScript(name: string, text: string): string {
  const path = join(directory, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode: 0o755 });
  return path;
}

const IDLE = "#!/bin/sh\necho 1\nread line\n";

test("in another mount namespace or root, only the same files make a copy", {
  skip: requires("root", "namespaces"),
}, async () => {
  const script = writeScript("ours/idle", IDLE);
  const data = dirname(writeScript("var/mounted/file", ""));
  const theirs = dirname(writeScript("theirs/idle", IDLE));
  const startAfter = (mounts: string, launcher = "") =>
    startByHand("unshare", ["--mount", "sh", "-ec", `${mounts}; exec ${launcher} ${script}`]);

  await startAfter(`mount --bind ${theirs} ${dirname(script)}`);
  await startAfter(`mount --bind ${theirs} ${data}`);
  await startAfter(`mount --bind ${data} ${data}; mount -t tmpfs none ${dirname(data)}`);
  await startAfter(`mount --rbind / ${data}; mount --bind ${theirs} ${data}${dirname(script)}`, `chroot ${data}`);
  const unknown = await startAfter(`mount -t tmpfs none ${theirs}`);
  const { pid } = await startAfter(`mount --bind -o ro ${data} ${data}; mount -t tmpfs none /var/tmp`);

  const search = [script, [], [], { paths: [data] }];
  assert.deepEqual(await act("find", search), [
    [unknown.pid, "other", "possible"],
    [pid, "other", "command"],
  ]);
  assert.deepEqual([await act("end", search), isGone(unknown.pid)], ["generic", false]);
});

test("the launcher of another PID namespace is no proven copy", { skip: requires("namespaces") }, async () => {
  const script = writeScript("contained.cjs", `#!${process.execPath}\n${LISTEN}`);
  const { printed: port } = await startByHand("unshare", ["--mount", "--pid", "--kill-child", script]);

  const found = await act("find", [script, [], [{ protocol: "tcp", host: "127.0.0.1", port }]]);
  assert.ok(Array.isArray(found) && found.length > 0);
  assert.deepEqual(
    found.filter(([, , match]) => match === "command" || match === "program"),
    [],
  );
});

test("a copy is found behind a wrapper that calls exec, and behind a shim", async () => {
  const script = writeScript("wrapped", IDLE);
  const wrapperOf = (shard: number) =>
    writeScript(
      `shard-${shard}`,
      `#!/bin/sh\nset -e\ncd ${directory}\nexport SHARD=${shard}\nexec nice -n 1 ${script} "$@" 2>&1\n`,
    );
  const wrapper = wrapperOf(1);
  const { pid } = await startByHand(wrapper, ["mail"]);
  await startByHand(wrapperOf(2), ["mail"]);
  assert.deepEqual(await act("find", [wrapper, ["mail"]]), [[pid, "other", "command"]]);

  const shim = writeScript("shims/node", `#!/bin/sh\nreal=${process.execPath}\nexec "$real" "$@"\n`);
  const code = writeScript("shimmed.cjs", LISTEN);
  const shimmed = await startByHand(shim, [code]);
  await startByHand(script, [code]);
  assert.deepEqual(await act("find", [shim, [code]]), [[shimmed.pid, "other", "command"]]);
});

test("a writer of the data is proven only by its command, because it may be a backup or another instance", async () => {
  const file = writeScript("var/queue/log", "");
  const text = IDLE.replace("echo", `eval "exec $1${file}"\necho`);
  const script = writeScript("writer", text);
  const { pid } = await startByHand(script, ["3>>"], { env: { MODE: "debug" } });
  for (const redirection of ["3<", "2>>"]) await startByHand(script, [redirection]);
  await startByHand(writeScript("restore", text), ["3>>"]);

  const find = (args: string[], env: object) =>
    act("find", [script, args, [], { env, paths: [dirname(file)], data: [dirname(file)] }]);
  assert.deepEqual(await find([], {}), [[pid, "other", "possible"]]);
  assert.deepEqual(await find(["3>>"], { MODE: "live" }), [[pid, "other", "possible"]]);
  assert.deepEqual(await find(["3>>"], { SHARD: "2" }), [[pid, "other", "possible"]]);
  assert.deepEqual(await find(["3>>"], { MODE: "debug" }), [[pid, "other", "command"]]);
});

test("the same command is no proof if the process does not use the declared data", async () => {
  const script = join(directory, "indexer");
  writeFileSync(script, "#!/bin/sh\necho 1\nread line\n", { mode: 0o755 });
  const { pid } = await startByHand(script, []);
  const data = [join(directory, "var/index")];

  assert.deepEqual(await act("find", [script, []]), [[pid, "other", "command"]]);
  assert.deepEqual(await act("find", [script, [], [], { paths: data, data }]), [[pid, "other", "possible"]]);
});

test("the same command is no proof if the process has an undeclared user", { skip: requires("root") }, async () => {
  mkdirSync(join(directory, "var/shared"), { recursive: true });
  const { pid } = await startByHand("sh", ["-c", "echo 1; exec sleep 4242"], {
    uid: 1,
    cwd: join(directory, "var/shared"),
  });
  await eventually(async () => (await act("inspect", [pid])) === "4242", "it sleeps");

  assert.deepEqual(await act("find", ["sleep", ["4242"]]), [[pid, "other", "possible"]]);
  assert.deepEqual(await act("find", ["sleep", ["4242"], [], { user: "daemon" }]), [[pid, "other", "command"]]);

  const inData = { paths: [join(directory, "var/shared")], data: [join(directory, "var/shared")] };
  assert.deepEqual(await act("find", ["sleep", ["4242"], [], inData]), [[pid, "other", "possible"]]);
});

test("process is not ready beside a server that answers its URL, but beside a proxy whose backend is down", async () => {
  const results = [];
  for (const status of [200, 502]) {
    const server = `const s = require("http").createServer((_, r) => r.writeHead(${status}).end())
      .listen(0, "127.0.0.1", () => console.log("" + s.address().port))`;
    const { pid, printed: port } = await startByHand(process.execPath, ["-e", server]);
    const parameters = { program: "sleep", arguments: "4243", readyUrl: `http://127.0.0.1:${port}/` };
    const resource = { id: "app", class: "ocf", provider: "systole", type: "process" };
    const { result } = await host.preflight({ resource, parameters, meta: {}, timeoutMs: 60_000 });
    results.push(result === "ready" ? result : JSON.stringify(result).includes(`(pid ${pid}) already answers`));
  }
  assert.deepEqual(results, [true, "ready"]);
});

test("where the resource is excluded, only a process that writes its data is a copy", async () => {
  const file = writeScript("var/spool/log", "");
  const script = writeScript("stock", IDLE.replace("echo", `[ -z "$WRITE" ] || exec 3>>${file}\necho`));
  await startByHand(script, []);
  const { pid } = await startByHand(script, [], { env: { WRITE: "1" } });

  const search = [script, [], [], { paths: [dirname(file)], data: [dirname(file)] }];
  assert.deepEqual(await act("find", search, "first", { systole_placement_excluded: "true" }), [
    [pid, "other", "command"],
  ]);
});

test("a relative path counts after the daemon has left its directory", async () => {
  const script = writeScript("leaver.cjs", `#!${process.execPath}\nprocess.chdir("/");${LISTEN}`);
  const file = writeScript("var/d.conf", "");
  const { pid, printed: port } = await startByHand(script, ["-v", "-C", "d.conf"], { env: { PWD: dirname(file) } });

  const search = [script, ["-C", file], [{ protocol: "tcp", host: "127.0.0.1", port }], { paths: [file] }];
  assert.deepEqual(await act("find", search), [[pid, "other", "program"]]);
});

test("of equal commands, only the one with the required listener is a copy", async () => {
  const script = writeScript("pool.cjs", `#!${process.execPath}\n${LISTEN}`);
  await startByHand(script, []);
  const { pid, printed: port } = await startByHand(script, []);

  const listener = { protocol: "tcp", host: "127.0.0.1", port };
  assert.deepEqual(await act("find", [script, [], [], { listener }]), [[pid, "other", "command"]]);
});

test("an instance that shares the data directory is a copy only at the address", async () => {
  const data = dirname(writeScript("var/instances/file", ""));
  const code = `require("fs").openSync("dump" + process.pid, "w");${LISTEN}`;
  const script = writeScript("instance.cjs", `#!${process.execPath}\n${code}`);
  const { pid, printed: port } = await startByHand(script, [data], { cwd: data });
  const files = { paths: [data], data: [data] };
  const find = async (args: string[], host: string) => {
    const address = { protocol: "tcp", host, port };
    const found = await act("find", [script, args, [address], files]);
    assert.deepEqual(await act("find", [script, args, [], { ...files, listener: address }]), found);
    return found;
  };

  assert.deepEqual(await find([], "127.0.0.213"), []);
  assert.deepEqual(await find([data], "127.0.0.213"), [[pid, "other", "possible"]]);
  assert.deepEqual(await find([], "127.0.0.1"), [[pid, "other", "program"]]);

  // The answers of this server must not make a suspect of the instance.
  const server = await startByHand(process.execPath, ["-e", LISTEN]);
  const search = [script, [data], [{ protocol: "tcp", host: "127.0.0.1", port: server.printed }], files];
  assert.deepEqual(await act("find", search), [[server.pid, "other", "address"]]);
});

test("a configuration file is resolved as its server does", async () => {
  const file = writeScript("var/site.cfg", "");
  const home = dirname(file);
  const nginx = { option: "-c", prefixOption: "-p" };
  const haproxy = { option: "-f", directoryOption: "-C", extension: ".cfg" };

  // The server's options, its working directory, its arguments, and the expected match.
  const cases = [
    [nginx, home, "-p /srv -c site.cfg", undefined],
    [nginx, home, "-c site.cfg", undefined],
    [nginx, home, `-c ${file} -c /srv/site.cfg`, undefined],
    [nginx, home, `-c ${home}`, undefined],
    [nginx, "/", `-p ${home} -c site.cfg`, "program"],
    [nginx, directory, "-csite.cfg -pvar", "program"],
    [haproxy, "/", "-C /srv -f site.cfg", undefined],
    [haproxy, "/", "-f site.cfg", undefined],
    [haproxy, "/", `-C ${home} -f site.cfg`, "program"],
    [haproxy, home, "-C var -f site.cfg", "program"],
    [haproxy, "/", `-f ${home} -f ${dirname(writeScript("empty.d/README", ""))}`, "program"],
    [haproxy, "/", `-f ${file} -f ${dirname(writeScript("full.d/more.cfg", ""))}`, "possible"],
    [haproxy, "/", `-f ${home} -f /srv/more.cfg`, "possible"],
    [haproxy, "/", `-f ${file} -f more.cfg`, "possible"],
    [haproxy, "/", `-f ${file} -- /srv/more.cfg`, "possible"],
  ] as const;

  for (const [index, [configuredBy, cwd, args, match]] of cases.entries()) {
    const script = writeScript(`configured-${index}.cjs`, `#!${process.execPath}\n${LISTEN}`);
    const { pid } = await startByHand(script, args.split(" "), { cwd, env: { PWD: home } });
    const found = await act("find", [script, [], [], { configuredBy, paths: [file] }]);
    assert.deepEqual(found, match === undefined ? [] : [[pid, "other", match]], args);
    process.kill(pid);
  }
});

test("a server with further configuration files is only a possible copy", async () => {
  const script = writeScript("layered.cjs", `#!${process.execPath}\n${LISTEN}`);
  const file = writeScript("var/layered.conf", "");

  for (const [more, match] of [
    ["--pid-file /run/layered.pid", "program"],
    ["-C /srv/more", "possible"],
    ["--include=/etc/layered.d", "possible"],
    ["local.yaml", "possible"],
  ] as const) {
    const { pid, printed: port } = await startByHand(script, ["-C", file, ...more.split(" ")]);
    const search = [script, ["-C", file], [{ protocol: "tcp", host: "127.0.0.1", port }], { paths: [file] }];
    assert.deepEqual(await act("find", search), [[pid, "other", match]], more);
    process.kill(pid);
  }
});

test("a stop waits for the last thread of a daemon and of a copy", {
  skip: requires({ "/usr/bin/python3": "python3" }),
}, async () => {
  const script = writeScript(
    "threads",
    `#!/usr/bin/python3
import ctypes, signal, threading, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
threading.Thread(target=time.sleep, args=[300]).start()
print(1, flush=True)
ctypes.CDLL(None).pthread_exit(0)`,
  );
  // After the first launch, the children of this process carry the mark of a node.
  for (const stop of ["end", "halt"]) {
    const pid = stop === "halt" ? Number(await act("launch", [script, []])) : (await startByHand(script, [])).pid;
    await eventually(() => processFacts(pid)?.hasMemory === false, "the main thread has exited");

    assert.equal(await act(stop, [script, []]), null);
    assert.deepEqual(
      threadsOf(pid).filter((thread) => thread !== pid),
      [],
    );
  }
});

test("the daemon of a resource is not stopped as a copy", async (t) => {
  const command = ["sleep", [`300.${process.pid}`]];
  const pid = Number(await act("launch", command, "owner"));
  t.after(() => act("halt", [], "owner"));
  await eventually(async () => String(await act("find", command)) === `${pid},cluster,command`, "it runs");

  assert.deepEqual(await act("find", command, "owner"), [[pid, "instance", "command"]]);
  assert.equal(await act("end", command), "generic");

  assert.equal(await act("frozen", [], "owner"), null);
  process.kill(pid, "SIGSTOP");
  await eventually(async () => (await act("frozen", [], "owner")) === true, "it is frozen");
});

test("a process lives until its last thread has exited", { skip: requires({ python3: "python3" }) }, async () => {
  const code =
    "import ctypes, threading, time; threading.Thread(target=time.sleep, args=[300]).start(); print(1, flush=True); ctypes.CDLL(None).pthread_exit(0)";
  const { pid } = await startByHand("python3", ["-c", code, "last"]);
  await eventually(() => processFacts(pid)?.hasMemory === false, "the main thread has exited");

  assert.equal(await act("inspect", [pid]), "last");
  assert.equal(await act("inspect", [threadsOf(pid).find((thread) => thread !== pid)]), null);
  assert.deepEqual([await act("terminate", [pid]), isGone(pid)], [null, true]);
  assert.equal(await act("terminate", [process.pid]), "generic");
});

test("only a sole proven copy is adopted, and its stop ends its descendants", async () => {
  const script = join(directory, "adopted");
  writeFileSync(script, "#!/bin/sh\nsleep 300 &\necho $!\nwait\n", { mode: 0o755 });
  // Once the host has a daemon, this process has the node's mark, which its children would inherit.
  const startUnmarked = () => startByHand("prlimit", ["--locks=unlimited", script]);
  const [first, second] = [await startUnmarked(), await startUnmarked()];
  const listener = await startByHand(process.execPath, ["-e", LISTEN]);
  const address = { protocol: "tcp", host: "127.0.0.1", port: listener.printed };
  assert.equal(await act("adopt", [process.execPath, ["absent.js"], [address]], "adopter"), "generic");
  process.kill(listener.pid);
  assert.equal(await act("adopt", [script, []], "adopter"), false);

  await act("end", [script, []]);
  assert.equal(await act("adopt", [script, []], "adopter"), true);
  assert.deepEqual(await act("find", [script, []], "adopter"), [[second.pid, "instance", "command"]]);

  // Its child is found by the mark alone.
  process.kill(second.pid, "SIGKILL");
  await act("halt", [], "adopter");
  assert.deepEqual([first.pid, second.pid, second.printed].map(isGone), [true, true, true]);
});
