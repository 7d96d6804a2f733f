// Runs pieces of an agent in the real sandbox, behind the real host.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import { createPluginHost } from "../../../runtime/plugin-host/host.ts";
import type { Permissions } from "../../../sdk/mod.ts";

/** A directory that is removed after the tests of the file. */
export function scratchDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "systole-standard-"));
  after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

export interface Sandboxed {
  /** What the step returned. Fails the test if the call failed. */
  result(step: string, parameters?: Readonly<Record<string, string | number>>, timeoutMs?: number): Promise<unknown>;
  /** Why the call failed. Fails the test if it did not. */
  failure(step: string, parameters?: Readonly<Record<string, string | number>>, timeoutMs?: number): Promise<string>;
  readonly log: readonly string[];
}

interface AgentOptions {
  /** The `systole` of an earlier release, whose bundle the host runs instead of the source. */
  readonly bundledBy?: string;
  /** The definition's member of that name. */
  readonly strict?: boolean;
  /** A directory with files that the source imports. */
  readonly files?: string;
}

const RESULT = "result: ";
const PARAMETERS = ["url", "port", "path", "ca", "cert", "key", "target"];

/** Has `program` bundle the directory's steps.ts, and returns the path of a package with only that bundle. */
function packed(program: string, directory: string): string {
  const target = join(directory, "package");
  mkdirSync(join(target, "packed"), { recursive: true });
  writeFileSync(join(target, "package.json"), JSON.stringify({ name: "steps", version: "1.0.0" }));
  const files = [join(directory, "steps.ts"), join(target, "packed/plugin.mjs")];
  execFileSync(process.execPath, [program, "plugin", "bundle", ...files]);
  return target;
}

/** `source` defines `steps`, an object of functions of `ctx`. The parameters are those of PARAMETERS. */
export function sandboxed(permissions: Permissions, source: string, options: AgentOptions = {}): Sandboxed {
  const directory = mkdtempSync(join(tmpdir(), "systole-standard-"));
  if (options.files !== undefined) cpSync(options.files, directory, { recursive: true });
  const parameters = PARAMETERS.map((name) => `${name}: Type.Optional(Type.String())`);
  writeFileSync(
    join(directory, "steps.ts"),
    `import { defineResourceAgent, Type } from "systole/sdk";
${source}
export default defineResourceAgent({ name: "steps", summary: "Runs one step", permissions: ${JSON.stringify(permissions)},
  strict: ${options.strict}, parameters: Type.Object({ step: Type.String(), ${parameters} }), async start() {}, async stop() {},
  async monitor(ctx) { return { failed: "${RESULT}" + JSON.stringify((await steps[ctx.params.step](ctx)) ?? null) }; } });`,
  );
  const log: string[] = [];
  const host = createPluginHost({
    nodeName: "n1",
    stateDirectory: join(directory, "state"),
    plugins: [options.bundledBy === undefined ? "./steps.ts" : packed(options.bundledBy, directory)],
    pluginsBase: directory,
    childEnvironment: {},
    sandbox: { requireSandbox: true },
    onAttribute: () => undefined,
    log: ({ text }) => void log.push(text),
    onEvent: ({ code }) => void log.push(code),
  });
  after(async () => {
    await host.close();
    rmSync(directory, { recursive: true, force: true });
  });
  let lastId = 0;
  const call = async (step: string, given = {}, timeoutMs = 120_000): Promise<string> => {
    lastId += 1;
    const outcome = await host.call("resource-agent", {
      id: lastId,
      verb: "monitor",
      meta: {},
      timeoutMs,
      intervalMs: 0,
      resource: { id: `r${lastId}`, class: "ocf", provider: "systole", type: "steps" },
      parameters: { step, ...Object.fromEntries(Object.entries(given).map(([name, value]) => [name, `${value}`])) },
    });
    return "reason" in outcome ? `${outcome.reason}` : outcome.outcome;
  };
  return {
    log,
    async result(step, given, timeoutMs) {
      const reason = await call(step, given, timeoutMs);
      assert.ok(reason.startsWith(RESULT), `${step}: ${reason}\n${log.slice(-8).join("\n")}`);
      return JSON.parse(reason.slice(RESULT.length));
    },
    async failure(step, given, timeoutMs) {
      const reason = await call(step, given, timeoutMs);
      assert.ok(!reason.startsWith(RESULT), `${step} did not fail: ${reason}`);
      return reason;
    },
  };
}

/** Listens on loopback until the end of the file's tests, and returns the port. */
export async function listen(server: Server): Promise<number> {
  server.on("connection", (socket) => socket.on("error", () => undefined).unref());
  server.listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  const address = server.address();
  assert.ok(typeof address === "object" && address !== null);
  return address.port;
}

/** A self-signed certificate for `localhost` and 127.0.0.1. */
export function selfSigned(directory: string, name: string): { readonly cert: string; readonly key: string } {
  const [key, cert] = [join(directory, `${name}.key`), join(directory, `${name}.crt`)];
  execFileSync(
    "openssl",
    [
      ...["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2"],
      ...["-subj", `/CN=${name}`, "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1", "-keyout", key, "-out", cert],
    ],
    { stdio: "ignore" },
  );
  return { cert: readFileSync(cert, "utf8"), key: readFileSync(key, "utf8") };
}
