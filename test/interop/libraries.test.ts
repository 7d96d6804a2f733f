// Tests popular npm libraries over several calls, and some in a running cluster, with the default memory limit. Runs
// in an isolated network namespace, because one of them is a cloud SDK.
//
// Each library has an agent that turns a switch on and off in a service, such as a row in a database. `isOn` reads that
// switch without the library. Some libraries have no service.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster } from "../lab/cluster.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";
import { listen, sandboxed, scratchDirectory, selfSigned } from "../process/standard/sandboxed.ts";
import { CLIENT_AGENTS, INSTALLED } from "./libraries/agents.ts";
import { mockServices, type Service } from "./libraries/servers.ts";
import {
  agentName,
  copyPackage,
  LIBRARY_AGENTS,
  type LibraryAgent,
  ROOT,
  writeLibraryAgent,
} from "./library-agents.ts";

const POSTGRESQL = "/usr/lib/postgresql";
const skip = requires({
  [POSTGRESQL]: "postgresql",
  "redis-server": "redis-server",
  mariadbd: "mariadb-server",
  memcached: "memcached",
  openssl: "openssl",
  setpriv: "util-linux",
});

const run = (program: string, ...args: string[]): string =>
  execFileSync(program, args, { encoding: "utf8", cwd: "/", stdio: ["ignore", "pipe", "pipe"] }).trim();

function serve(t: TestContext, signal: NodeJS.Signals, program: string, ...args: string[]): void {
  const child = spawn(program, args, { stdio: "ignore", cwd: "/" });
  t.after(() => child.kill(signal));
}

/** With TLS and SCRAM. */
async function postgresql(t: TestContext, directory: string): Promise<Service> {
  const bin = join(POSTGRESQL, `${readdirSync(POSTGRESQL).sort().at(-1)}`, "bin");
  const asOwner = ["--reuid=postgres", "--regid=postgres", "--clear-groups"];
  const data = join(directory, "data");
  const { cert } = selfSigned(directory, "server");
  writeFileSync(join(directory, "password"), "secret");
  run("chown", "-R", "postgres", directory);
  const authentication = ["--auth-host=scram-sha-256", "--auth-local=trust", `--pwfile=${directory}/password`];
  run("setpriv", ...asOwner, `${bin}/initdb`, "--no-sync", "-D", data, ...authentication);
  const tls = ["--ssl=on", `--ssl_cert_file=${directory}/server.crt`, `--ssl_key_file=${directory}/server.key`];
  serve(t, "SIGQUIT", "setpriv", ...asOwner, `${bin}/postgres`, "-D", data, "-k", directory, "-F", ...tls);
  const sql = (command: string) => run(`${bin}/psql`, "-h", directory, "-U", "postgres", "-Atc", command);
  const pidFile = join(data, "postmaster.pid");
  await eventually(() => existsSync(pidFile) && readFileSync(pidFile, "utf8").includes("ready"), "PostgreSQL is ready");
  sql("CREATE TABLE switch AS SELECT false AS is_on");
  return { parameters: ["target=5432", `ca=${cert}`], isOn: () => sql("SELECT is_on FROM switch") === "t" };
}

async function redis(t: TestContext, directory: string): Promise<Service> {
  const socket = join(directory, "redis.sock");
  serve(t, "SIGKILL", "redis-server", "--port", "0", "--unixsocket", socket, "--save", "", "--dir", directory);
  await eventually(() => existsSync(socket), "Redis is ready");
  return { parameters: [`target=${socket}`], isOn: () => run("redis-cli", "-s", socket, "GET", "on") === "true" };
}

/** With TLS. */
async function mariadb(t: TestContext, directory: string): Promise<Service> {
  const { cert } = selfSigned(directory, "server");
  const [socket, setup] = [join(directory, "socket"), join(directory, "setup.sql")];
  const statements = [
    "CREATE DATABASE lab",
    "CREATE TABLE lab.switch AS SELECT false AS is_on",
    "CREATE USER agent@'127.0.0.1' IDENTIFIED BY 'secret' REQUIRE SSL",
    "GRANT ALL ON lab.* TO agent@'127.0.0.1'",
  ];
  writeFileSync(setup, `${statements.join(";\n")};\n`);
  const common = ["--no-defaults", `--datadir=${directory}/data`, "--user=root", "--innodb-log-file-size=4M"];
  run("mariadb-install-db", ...common, "--skip-test-db");
  const tls = [`--ssl-cert=${directory}/server.crt`, `--ssl-key=${directory}/server.key`];
  const listening = [`--socket=${socket}`, "--bind-address=127.0.0.1", "--port=3306", "--skip-name-resolve"];
  serve(t, "SIGKILL", "mariadbd", ...common, ...listening, ...tls, `--init-file=${setup}`);
  await eventually(() => existsSync(socket), "MariaDB is ready");
  const sql = (command: string) => run("mariadb", "--no-defaults", "-S", socket, "-Ne", command);
  return { parameters: ["target=3306", `ca=${cert}`], isOn: () => sql("SELECT is_on FROM lab.switch") === "1" };
}

async function memcached(t: TestContext): Promise<Service> {
  serve(t, "SIGKILL", "memcached", "--user=nobody", "--listen=127.0.0.1", "--port=11211");
  const ask = "exec 3<>/dev/tcp/127.0.0.1/11211 && printf 'get on\\r\\nquit\\r\\n' >&3 && cat <&3 || true";
  await eventually(() => run("bash", "-c", ask) === "END", "memcached is ready");
  return { parameters: ["target=11211"], isOn: () => run("bash", "-c", ask).includes("true") };
}

async function httpSwitch(): Promise<Service> {
  let on = false;
  const server = createServer(async (request, response) => {
    if (request.method === "PUT") on = (await text(request)) === "true";
    response.end(JSON.stringify({ on }));
  });
  return { parameters: [`target=${await listen(server)}`], isOn: () => on };
}

/** Three actions of EC2's query API. */
async function ec2(): Promise<Service> {
  let on = false;
  const server = createServer(async (request, response) => {
    const action = new URLSearchParams(await text(request)).get("Action");
    if (!request.headers.authorization?.startsWith("AWS4-HMAC-SHA256")) return void response.writeHead(401).end();
    if (action !== "DescribeInstances") on = action === "StartInstances";
    const instance = `<instancesSet><item><instanceState><name>${on ? "running" : "stopped"}</name></instanceState></item></instancesSet>`;
    response.end(`<${action}Response><reservationSet><item>${instance}</item></reservationSet></${action}Response>`);
  });
  return { parameters: [`target=${await listen(server)}`], isOn: () => on };
}

async function services(t: TestContext): Promise<Readonly<Record<string, Service | undefined>>> {
  const directory = scratchDirectory();
  chmodSync(directory, 0o755);
  const made = (name: string): string => mkdirSync(join(directory, name), { recursive: true }) ?? assert.fail(name);
  const [markers, settings, marker] = [made("a b;c"), join(directory, "settings.yaml"), join(directory, "on")];
  writeFileSync(settings, "service: { enabled: false }");
  return {
    zx: { parameters: [`target=${markers}`], isOn: () => existsSync(join(markers, "on")) },
    undici: await httpSwitch(),
    pg: await postgresql(t, made("postgresql")),
    ioredis: await redis(t, directory),
    execa: { parameters: [`target=${marker}`], isOn: () => existsSync(marker) },
    mariadb: await mariadb(t, made("mariadb")),
    memjs: await memcached(t),
    yaml: { parameters: [`target=${settings}`], isOn: () => readFileSync(settings, "utf8").includes("true") },
    "@aws-sdk/client-ec2": await ec2(),
  };
}

type Services = Awaited<ReturnType<typeof services>>;

async function runInCluster(t: TestContext, all: Services): Promise<void> {
  const cluster = await Cluster.create(t, {
    nodes: 2,
    config: { mainSilenceMs: 60_000, sandbox: { requireSandbox: true } },
  });
  const [first, second] = [cluster.node("n1"), cluster.node("n2")];
  const systole = async (...args: string[]) => {
    const { code, out, err } = await cluster.systole(first, ...args);
    assert.equal(code, 0, `${args.slice(0, 3).join(" ")}: ${out}${err}\n${cluster.log(first, 5)}`);
  };
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  await systole("property", "set", "stonith-enabled", "false", "--yes");
  for (const [library, agent] of Object.entries(LIBRARY_AGENTS)) {
    await t.test(library, async () => {
      const [name, service] = [agentName(library), all[library]];
      await systole("plugin", "add", writeLibraryAgent(library, agent, cluster.directory), "--yes");
      const parameters = (service?.parameters ?? ["target=none"]).flatMap((pair) => ["--param", pair]);
      await systole("resource", "create", name, name, "--on", second.name, ...parameters);
      await cluster.runs(first, name, (on) => on === second.name);
      assert.notEqual(service?.isOn(), false);

      await systole("resource", "stop", name, "--yes", "--wait");
      assert.notEqual(service?.isOn(), true);
    });
  }
  const troubles = cluster.watch.events.filter(
    ({ severity, code }) => severity === "error" || code === "permission-denied",
  );
  assert.deepEqual(troubles, []);
}

/** All calls share one process, and so the library's caches, pools and timers. Each is for another resource. */
async function runCalls(
  library: string,
  { permissions, source }: LibraryAgent,
  root: string,
  service?: Service,
): Promise<void> {
  const files = scratchDirectory();
  if (library !== "zx") copyPackage(library, root, files);
  const step = `let calls = 0;
const steps = { async set(ctx) { await write(ctx, ctx.params.key === "true"); return [calls++, await read(ctx)]; } };`;
  const agent = sandboxed(permissions, `${source}\n${step}`, { files });
  const parameters = Object.fromEntries(service?.parameters.map((pair) => pair.split(/=(.*)/s)) ?? []);

  for (const [index, isOn] of [true, false, true, false].entries()) {
    assert.deepEqual(await agent.result("set", { ...parameters, key: `${isOn}` }), [index, isOn]);
    assert.notEqual(service?.isOn(), !isOn);
  }
  assert.deepEqual(
    agent.log.filter((line) => /permission-denied|uncaught/i.test(line)),
    [],
  );
}

inNamespaces("npm libraries", { skip, hosts: {} }, () => {
  test("each agent switches its service", async (t) => {
    const all = await services(t);
    for (const [library, agent] of Object.entries(LIBRARY_AGENTS))
      await t.test(`${library} over several calls`, () => runCalls(library, agent, ROOT, all[library]));

    const missing = !existsSync(INSTALLED) && "missing: the packages that test/interop/libraries/install installs";
    const servers: Services = missing ? {} : { ...all, ...(await mockServices()) };
    for (const [library, agent] of Object.entries(CLIENT_AGENTS))
      await t.test(`${library} over several calls`, { skip: missing }, () =>
        runCalls(library, agent, INSTALLED, servers[agent.service] ?? assert.fail(agent.service)),
      );

    await t.test("in a cluster, on another node than the one that added it", (inner) => runInCluster(inner, all));
  });
});
