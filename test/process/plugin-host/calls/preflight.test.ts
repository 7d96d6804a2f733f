// Preflight checks by the real plugin host: those without agent code, plugins in the sandbox, bundled agents with their
// programs, and installed agents.
//
// A preflight check says whether a resource could start on this node. The agent "told" does what its parameter `does`
// says, and "silent" has no check.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { systemServices } from "../../../../runtime/plugin-host/classes/system-services.ts";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import { eventually } from "../../../eventually.ts";
import { requires } from "../../../lab/requires.ts";
import { systole } from "../../../unit/cli/fake-node.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-preflight-"));
const attributes: string[] = [];

function write(name: string, text: string, mode = 0o644): string {
  const path = join(directory, name);
  mkdirSync(join(path, ".."), { recursive: true });
  writeFileSync(path, text, { mode });
  return path;
}

const plugin = (
  name: string,
  preflight: string,
) => `import { AgentError, defineResourceAgent, Secret, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "${name}", summary: "Does as it is told",
  parameters: Type.Object({ does: Type.String(), word: Secret("A secret", { default: "hush-hush" }) }),
  permissions: { write: ["${directory}/made"], daemon: ["sleep 1"], run: ["true"], promotionScore: true },
  async monitor() { return "stopped"; }, async start() {}, async stop() {}, ${preflight}
});`;

write("silent.ts", plugin("silent", ""));
write(
  "told.ts",
  plugin(
    "told",
    `async preflight({ daemon, fs, params: { does, word }, promotionScore, run, state }) {
      if (does === "write") await fs.writeText("${directory}/made", "");
      if (does === "store") await state.set("key", "value");
      if (does === "start") await daemon.start("sleep", ["1"]);
      if (does === "score") await promotionScore(1);
      if (does === "deny") await run("false");
      if (does === "reword") await run("false").catch(() => { throw new AgentError("not-installed", "no false"); });
      if (does === "resemble") throw new AgentError("privileges", "it may not log in: check its permissions");
      if (does === "throw") throw new Error("oops");
      if (does === "refuse") throw new AgentError("not-installed", "no login with " + word);
      if (does === "hang") await new Promise(() => {});
      return does === "babble" ? true : "ready";
    }`,
  ),
);

write(
  "asking.ts",
  `import { Resolver } from "node:dns/promises";
import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "asking", summary: "Asks a name server", parameters: Type.Object({ port: Type.Integer() }),
  permissions: { net: ["127.0.0.1:{port}/udp", "127.0.0.1:{port}/tcp", "shop.example:80/tcp"] },
  async monitor() { return "stopped"; }, async start() {}, async stop() {},
  async preflight({ params }) {
    const resolver = new Resolver({ timeout: 60_000 });
    resolver.setServers(["127.0.0.1:" + params.port]);
    await resolver.resolve4("shop.example");
    return "ready";
  },
});`,
);

const host = createPluginHost({
  nodeName: "n1",
  stateDirectory: join(directory, "state"),
  plugins: ["./told.ts", "./silent.ts", "./asking.ts"],
  pluginsBase: directory,
  agentFolders: [join(directory, "resource.d")],
  childEnvironment: {},
  sandbox: { requireSandbox: true },
  cluster: { nodes: () => [], instances: () => [], attribute: () => undefined },
  log: () => undefined,
  onEvent: () => undefined,
  onAttribute: (name) => attributes.push(name),
});

after(async () => {
  await host.close({ stopDaemons: true });
  rmSync(directory, { recursive: true, force: true });
});

/** Runs the preflight check of a plugin, or of the OCF script "PROVIDER:TYPE". */
function find(agent: string, parameters: Record<string, string> = {}, more = {}) {
  const [type = "", provider = "systole"] = agent.split(":").reverse();
  return host.preflight({ resource: { id: "r", class: "ocf", provider, type }, parameters, meta: {}, ...more });
}

/**
 * "ready", "needs start" or "unknown". For a node that is not ready: the kind of thing that it lacks, and the path.
 * "local" is something that no resource could supply, and "any" means that no kind is given.
 */
function summary(result): string {
  if (result === "ready") return result;
  if (result.needsStart) return "needs start";
  return "unknown" in result ? "unknown" : [result.cause ?? "any", result.path].join(" ").trim();
}

const check = async (...args: Parameters<typeof find>) => summary((await find(...args)).result);

test("the agent, the parameters and the secrets are checked without the agent's help", async () => {
  assert.equal(await check("absent"), "local");
  assert.equal(await check("vendor:Absent"), "local");
  assert.equal(await check("silent", {}), "local");
  assert.equal(await check("silent", { does: "", word: `secret:file:${directory}/key` }), `file ${directory}/key`);
  assert.equal(await check("silent", { does: "" }), "needs start");
});

test("a preflight can change nothing", async () => {
  assert.equal(await check("told", { does: "nothing" }), "ready");
  for (const does of ["write", "store", "start", "score"]) assert.equal(await check("told", { does }), "unknown", does);

  const states = join(directory, "state/plugins/state");
  assert.deepEqual(
    [existsSync(join(directory, "made")), existsSync(states) ? readdirSync(states) : [], attributes],
    [false, [], []],
  );
});

test("a refusal is not ready and keeps secrets, and a fault of the check is unknown", async () => {
  const { result } = await find("told", { does: "refuse" });
  assert.deepEqual(result, { notReady: "no login with ******", cause: "file" });
  for (const does of ["throw", "deny", "babble"]) assert.equal(await check("told", { does }), "unknown", does);
});

test("a denial counts by what has happened, whatever the agent's message says", async () => {
  assert.equal(await check("told", { does: "reword" }), "unknown");
  assert.equal(await check("told", { does: "resemble" }), "file");
});

test("agent run preflight exits by the result", async () => {
  const run = async (does: string) =>
    (
      await systole([
        "agent",
        "run",
        "preflight",
        `${directory}/told.ts`,
        "--state",
        `${directory}/run`,
        "--params",
        `does=${does}`,
      ])
    ).code;
  assert.deepEqual([await run("nothing"), await run("refuse"), await run("throw")], [0, 1, 3]);
});

test("an agent with a hung check gets no other", async () => {
  assert.equal(await check("told", { does: "hang" }, { timeoutMs: 2_000 }), "unknown");
  assert.equal(await check("told", { does: "nothing" }), "unknown");
});

test("process: program, interpreter, user and directories", async () => {
  const absent = join(directory, "absent");
  assert.equal(await check("process", { program: "sleep" }), "ready");
  assert.equal(await check("process", { program: "no-such-program" }), "local");
  assert.equal(await check("process", { program: absent }), `file ${absent}`);
  assert.equal(await check("process", { program: write("plain", "") }), `file ${directory}/plain`);
  assert.equal(await check("process", { program: write("script", `#!${absent}\n`, 0o755) }), "file");
  assert.equal(await check("process", { program: "sleep", user: "no-such-user" }), "local");
  assert.equal(await check("process", { program: "sleep", directory: absent }), `file ${absent}`);
  assert.equal(await check("process", { program: "sleep", logFile: `${absent}/log` }), `file ${absent}`);
});

test("process: a script that its user cannot read", { skip: requires("root") }, async () => {
  const program = write("private/script", "#!/bin/sh\n", 0o755);
  chmodSync(directory, 0o755);
  assert.equal(await check("process", { program, user: "nobody" }), "ready");

  chmodSync(join(directory, "private"), 0o700);
  assert.equal(await check("process", { program, user: "nobody" }), `file ${program}`);
  assert.equal(await check("process", { program }), "ready");
});

test("a missing file is followed through a dangling link", async () => {
  symlinkSync("mount/bin", join(directory, "link"));
  const { paths } = await find("process", { program: `${directory}/link/server` });
  assert.deepEqual(paths, [`${directory}/link/server`, `${directory}/mount/bin/server`]);
});

test("ip-address and filesystem: interface and device", { skip: requires({ ip: "iproute2" }) }, async () => {
  assert.equal(await check("ip-address", { address: "192.0.2.10", device: "absent0" }), "interface");

  const mount = (device: string, more = {}) => check("filesystem", { device, directory: `${directory}/mnt`, ...more });
  assert.equal(await mount(`${directory}/disk`), `file ${directory}/disk`);
  assert.equal(await mount(write("disk", ""), { options: "loop" }), "ready");
  assert.equal(await mount("//server/share", { type: "cifs" }), "needs start");
  assert.equal(await mount("tmpfs", { type: "tmpfs", directory: "/proc" }), "file /proc");
});

/** These checks hang, and end at this timeout. It leaves time for their programs to start. */
const HANGING = { timeoutMs: 8_000 };

test("a check is not ready if its program hangs at a name server, and unknown if it hangs elsewhere", async () => {
  const metadata =
    '<resource-agent name="Asking"><actions><action name="validate-all" timeout="9s"/></actions></resource-agent>';
  const script = `#!/bin/bash
[ "$1" != meta-data ] || exec echo '${metadata}'
cat </dev/udp/127.0.0.1/$OCF_RESKEY_port; :`;
  write("resource.d/vendor/Asking", script, 0o755);

  const { result } = await find("vendor:Asking", { port: "53" }, HANGING);
  assert.equal(summary(result), "name", result.unknown);
  assert.match(result.notReady, /\bcat\b.*127\.0\.0\.1/);
  assert.equal(await check("vendor:Asking", { port: "54" }, { timeoutMs: 2_000 }), "unknown");
});

test("a check is not ready if it hangs in a lookup of the plugin", async (t) => {
  const server = createSocket("udp4").bind(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");

  // Invalid parameters end this first check, which starts the plugin.
  await check("asking");
  const { result } = await find("asking", { port: `${server.address().port}` }, HANGING);
  assert.equal(summary(result), "name", result.unknown);
  assert.match(result.notReady, /lookup.*shop\.example/);
});

/** Runs `perform` while a port is in use. Returns that port, which is free by then. */
async function withTakenPort(perform: (port: number) => Promise<void>): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await perform(port).finally(() => server.close());
  return port;
}

function nginxConfiguration(name: string, server: string, main = ""): string {
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (kind) => `${kind}_temp_path ${directory}/${kind};`,
  );
  const http = `http { access_log off; ${temporary.join(" ")} server { ${server} } }`;
  return write(`${name}.conf`, `${main} pid ${directory}/${name}.pid; error_log stderr; events {} ${http}`);
}

test("nginx: configuration, included file, address and port", {
  skip: requires({ nginx: "nginx", ss: "iproute2" }),
}, async () => {
  const site = (text: string) => check("nginx", { configuration: nginxConfiguration("site", text) });
  assert.equal(await check("nginx", { configuration: `${directory}/none` }), `file ${directory}/none`);
  assert.equal(await site("nonsense;"), "local");
  assert.equal(await site(`include ${directory}/part;`), `file ${directory}/part`);
  assert.equal(await site("listen 192.0.2.10:8080;"), "address");

  const port = await withTakenPort(async (taken) => assert.equal(await site(`listen 127.0.0.1:${taken};`), "local"));
  assert.equal(await site(`listen 127.0.0.1:${port};`), "ready");
});

test("nginx: the temporary directories of a running server keep their owner", {
  skip: requires("root", { nginx: "nginx", ss: "iproute2" }),
}, async (t) => {
  const site = (name: string, user: string) =>
    nginxConfiguration(name, `listen unix:${directory}/${name}.sock;`, `user ${user};`);
  const server = spawn("nginx", ["-c", site("running", "www-data"), "-g", "daemon off;"], { stdio: "ignore" });
  t.after(() => server.kill("SIGTERM"));
  await eventually(() => readFileSync(`/proc/${server.pid}/cmdline`, "utf8").startsWith("nginx: master"), "nginx runs");
  const owner = statSync(`${directory}/proxy`).uid;

  assert.equal(await check("nginx", { configuration: site("same", "www-data") }), "ready");
  assert.equal(await check("nginx", { configuration: site("other", "daemon") }), "unknown");
  assert.equal(statSync(`${directory}/proxy`).uid, owner);
});

test("haproxy: configuration, certificate, address and port", {
  skip: requires({ haproxy: "haproxy", ss: "iproute2" }),
}, async () => {
  const front = (text: string) => check("haproxy", { configuration: write("haproxy.cfg", `frontend a\n  ${text}\n`) });
  assert.equal(await front("nonsense"), "local");
  assert.equal(await front(`bind 127.0.0.1:8080 ssl crt ${directory}/site.pem`), `file ${directory}/site.pem`);
  assert.equal(await front("bind 192.0.2.10:8080"), "unknown");

  const port = await withTakenPort(async (taken) => assert.equal(await front(`bind 127.0.0.1:${taken}`), "local"));
  assert.equal(await front(`bind 127.0.0.1:${port}`), "ready");
});

test("redis: configuration and data directory", {
  skip: requires("root", { "redis-server": "redis-server" }),
}, async () => {
  const port = `${await withTakenPort(async () => undefined)}`;
  const redis = (configuration: string) => check("redis", { configuration, port, user: "root" });
  assert.equal(await redis(`${directory}/none`), `file ${directory}/none`);
  assert.equal(await redis(write("redis.conf", `dir ${directory}/data\n`)), `file ${directory}/data`);
  assert.equal(await redis(write("redis.conf", `dir ${directory}\n`)), "ready");
});

test("postgresql: programs, directories and configuration", {
  skip: requires("root", { "/usr/lib/postgresql/15/bin/postgres": "postgresql" }),
}, async () => {
  const postgresql = (more = {}) =>
    check("postgresql", { dataDirectory: `${directory}/db`, socket: directory, user: "root", ...more });
  assert.equal(await postgresql(), "ready");
  assert.equal(await postgresql({ binaries: `${directory}/bin` }), `file ${directory}/bin/postgres`);
  assert.equal(await postgresql({ dataDirectory: `${directory}/none/db` }), `file ${directory}/none`);

  write("db/PG_VERSION", "15\n");
  write("db/postgresql.conf", "nonsense = 1\n");
  assert.equal(await postgresql(), "file");
  write("db/postgresql.conf", "");
  assert.equal(await postgresql(), "ready");
});

test("an OCF agent is asked with validate-all for this host, if it has that action", async () => {
  const script = (action: string) => `#!/bin/sh
[ "$1" = meta-data ] && exec echo '<resource-agent name="A"><parameters/><actions><action name="${action}"/></actions></resource-agent>'
[ "$1 $OCF_CHECK_LEVEL" = "validate-all 10" ] || exit 99
echo "ocf-exit-reason:not with $OCF_RESKEY_password" >&2
exit $OCF_RESKEY_code
`;
  write("resource.d/vendor/Checks", script("validate-all"), 0o755);
  write("resource.d/vendor/Plain", script("monitor"), 0o755);

  const results = [];
  for (const code of ["0", "1", "3", "5", "6"]) results.push(await check("vendor:Checks", { code }));
  assert.deepEqual(results, ["ready", "any", "needs start", "file", "any"]);
  assert.equal(await check("vendor:Plain", { code: "0" }), "needs start");
  assert.match(JSON.stringify(await find("vendor:Checks", { code: "1", password: "hush-hush" })), /not with \*{6}/);
});

test("a unit must be loaded, and an init script executable", async () => {
  write("init.d/present", "", 0o755);
  const { lsb, systemd } = systemServices({
    initScripts: `${directory}/init.d`,
    systemctl: "systemctl",
    runtimeDirectory: directory,
  });
  const ask = async (kind: typeof lsb, type: string) => {
    const run = async () => ({ code: 0, stdout: `LoadState=${type}\n`, stderr: "" });
    const call = { resource: { id: "r", class: "service", type }, parameters: {}, meta: {}, timeoutMs: 1_000 };
    return summary(await kind.preflight(call, { run, redact: (text) => text }));
  };
  assert.deepEqual([await ask(lsb, "present"), await ask(lsb, "absent")], ["ready", "local"]);
  assert.deepEqual(
    [await ask(systemd, "loaded"), await ask(systemd, "not-found"), await ask(systemd, "masked")],
    ["ready", "local", "local"],
  );
});
