// Agents that use popular npm libraries as their own manuals show, each with the narrowest permissions that work.

import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Permissions } from "../../sdk/mod.ts";

export const ROOT = join(import.meta.dirname, "../..");

export interface LibraryAgent {
  readonly permissions: Permissions;
  /** Defines `read(ctx)`, which resolves to whether the service is on, and `write(ctx, on)`. */
  readonly source: string;
}

export const LIBRARY_AGENTS: Readonly<Record<string, LibraryAgent>> = {
  zx: {
    permissions: { run: ["ls {target}", "grep -c ^on", "touch {target}/on", "rm -f {target}/on"] },
    source: `import { $, retry } from "zx";
const read = async ({ params }) => (await $\`ls \${params.target}\`.pipe($\`grep -c ^on\`).nothrow()).lines()[0] === "1";
const write = ({ params }, on) => retry(2, () => (on ? $\`touch \${params.target}/on\` : $\`rm -f \${params.target}/on\`));`,
  },
  undici: {
    permissions: { net: ["127.0.0.1:{target}/tcp"] },
    source: `import { fetch, request } from "undici";
const read = async ({ params }) => (await (await request("http://127.0.0.1:" + params.target + "/switch")).body.json()).on;
const write = async ({ params }, on) =>
  (await fetch("http://127.0.0.1:" + params.target + "/switch", { method: "PUT", body: String(on) })).text();`,
  },
  pg: {
    permissions: { net: ["127.0.0.1:{target}/tcp"] },
    source: `import pg from "npm:pg@8";
async function query({ params }, text, values) {
  const client = new pg.Client({ host: "127.0.0.1", port: Number(params.target), user: "postgres", password: "secret",
    ssl: { ca: params.ca }, enableChannelBinding: true });
  await client.connect();
  try { return (await client.query(text, values)).rows; } finally { await client.end(); }
}
const read = async (ctx) => (await query(ctx, "SELECT is_on FROM switch"))[0].is_on;
const write = (ctx, on) => query(ctx, "UPDATE switch SET is_on = $1", [on]);`,
  },
  ioredis: {
    permissions: { unix: ["{target}"] },
    source: `import Redis from "ioredis";
const read = async ({ params }) => (await new Redis(params.target).get("on")) === "true";
async function write({ params }, on) {
  const redis = new Redis(params.target);
  await redis.multi().set("on", String(on)).incr("changes").exec();
  await redis.quit();
}`,
  },
  execa: {
    permissions: { run: ["test -e {target}", "tee {target}", "rm -f {target}", "sleep 60", "no-such-program", "cat"] },
    source: `import assert from "node:assert/strict";
import { execa } from "execa";
const read = async ({ params }) => (await execa({ reject: false })\`test -e \${params.target}\`).exitCode === 0;
async function write({ params }, on) {
  if (!on) return await execa("rm", ["-f", params.target]);
  await assert.rejects(execa("sleep", ["60"], { timeout: 20 }), { timedOut: true, signal: "SIGTERM" });
  await assert.rejects(execa("sleep", ["60"], { cancelSignal: AbortSignal.timeout(20) }), { isCanceled: true });
  await assert.rejects(execa("no-such-program"), { code: "ENOENT" });
  const { stdout } = await execa({ input: "a\\nb\\n", env: { A: "1" } })\`cat\`.pipe({ lines: true })\`tee \${params.target}\`;
  assert.deepEqual(stdout, ["a", "b"]);
}`,
  },
  mariadb: {
    permissions: { net: ["127.0.0.1:{target}/tcp"] },
    source: `import mariadb from "mariadb";
const settings = ({ params }) =>
  ({ host: "127.0.0.1", port: Number(params.target), user: "agent", password: "secret", database: "lab", ssl: { ca: params.ca } });
async function read(ctx) {
  const connection = await mariadb.createConnection(settings(ctx));
  try { return (await connection.query("SELECT is_on FROM switch"))[0].is_on === 1; } finally { await connection.end(); }
}
async function write(ctx, on) {
  const pool = mariadb.createPool({ ...settings(ctx), connectionLimit: 1 });
  try { await pool.execute("UPDATE switch SET is_on = ?", [on]); } finally { await pool.end(); }
}`,
  },
  memjs: {
    permissions: { net: ["127.0.0.1:{target}/tcp"] },
    source: `import memjs from "memjs";
async function withClient({ params }, use) {
  const client = memjs.Client.create("127.0.0.1:" + params.target, { timeout: 60, conntimeout: 60 });
  try { return await use(client); } finally { client.close(); }
}
const read = (ctx) => withClient(ctx, async (client) => String((await client.get("on")).value) === "true");
const write = (ctx, on) => withClient(ctx, (client) => client.set("on", String(on), {}));`,
  },
  zod: {
    permissions: {},
    source: `import { z } from "zod";
const State = z.object({ on: z.boolean() });
const read = async ({ state }) => State.parse(JSON.parse((await state.get("s")) ?? '{"on":false}')).on;
const write = ({ state }, on) => state.set("s", JSON.stringify({ on }));`,
  },
  yaml: {
    permissions: { read: ["{target}"], write: ["{target}"] },
    source: `import { readFile, writeFile } from "node:fs/promises";
import { parse, stringify } from "yaml";
const read = async ({ params }) => parse(await readFile(params.target, "utf8")).service.enabled;
const write = ({ params }, on) => writeFile(params.target, stringify({ service: { enabled: on } }));`,
  },
  "@aws-sdk/client-ec2": {
    permissions: { net: ["http://127.0.0.1:{target}/"] },
    source: `import { DescribeInstancesCommand, EC2Client, StartInstancesCommand, StopInstancesCommand } from "@aws-sdk/client-ec2";
const send = ({ params }, Command) =>
  new EC2Client({ region: "test-1", endpoint: "http://127.0.0.1:" + params.target, credentials: { accessKeyId: "made", secretAccessKey: "up" } })
    .send(new Command({ InstanceIds: ["i-1"] }));
const read = async (ctx) => (await send(ctx, DescribeInstancesCommand)).Reservations[0].Instances[0].State.Name === "running";
const write = (ctx, on) => send(ctx, on ? StartInstancesCommand : StopInstancesCommand);`,
  },
};

export function agentName(library: string): string {
  return `uses-${library.split("/").at(-1)}`;
}

/** Copies an installed package and what it depends on. `from`: the directory of the package that needs it. */
export function copyPackage(name: string, from: string, to: string, root = from): void {
  let base = from;
  while (base !== root && !existsSync(join(base, "node_modules", name))) base = dirname(base);
  const source = join(base, "node_modules", name);
  const target = join(to, source.slice(root.length));
  if (base === root && existsSync(target)) return;
  // Types and maps are most of the AWS SDK, and no part of a bundle.
  cpSync(source, target, { recursive: true, filter: (path) => !/(\.d\.ts|\.map|\/dist-types)$/.test(path) });
  const { dependencies = {} } = JSON.parse(readFileSync(join(source, "package.json"), "utf8"));
  for (const dependency of Object.keys(dependencies)) copyPackage(dependency, source, to, root);
}

/** Creates the agent's directory below `directory`, and returns its file. */
export function writeLibraryAgent(library: string, { permissions, source }: LibraryAgent, directory: string): string {
  const name = agentName(library);
  const file = join(directory, name, `${name}.ts`);
  mkdirSync(dirname(file));
  if (library !== "zx") copyPackage(library, ROOT, dirname(file));
  writeFileSync(
    file,
    `import { defineResourceAgent, Type } from "systole/sdk";
${source}
export default defineResourceAgent({ name: "${name}", summary: "A switch", permissions: ${JSON.stringify(permissions)},
  parameters: Type.Object({ target: Type.String(), ca: Type.Optional(Type.String()) }),
  async monitor(ctx) { return (await read(ctx)) ? "running" : "stopped"; },
  async start(ctx) { await write(ctx, true); },
  async stop(ctx) { await write(ctx, false); } });`,
  );
  return file;
}
