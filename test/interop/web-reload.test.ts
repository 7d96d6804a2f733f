// Tests nginx and HAProxy reloads that pass the configuration check but cannot work. The result must say which
// configuration is active.

import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";
import { AgentHarness } from "./agent-harness.ts";

/**
 * Port 8081, in a form that HAProxy expands and the agent does not. A conflict on it shows only after the reload
 * signal.
 */
const HIDDEN_PORT = '"$OTHER_PORT"';

const CONFIGURATIONS = {
  nginx: (text: string, ports: readonly string[]) =>
    `pid /run/nginx.pid; error_log /run/error.log; events {}
http { access_log off; server { ${ports.map((port) => `listen 127.0.0.1:${port};`).join(" ")} return 200 ${text}; } }`,
  haproxy: (text: string, ports: readonly string[]) => `global
  setenv OTHER_PORT 8081
frontend all
  mode http
  timeout client 5s
${ports.map((port) => `  bind 127.0.0.1:${port}`).join("\n")}
  http-request return status 200 content-type text/plain string ${text}
`,
};

function answer(port = 8080): string {
  const args = ["-s", "--noproxy", "*", "--max-time", "20", `http://127.0.0.1:${port}/`];
  return spawnSync("curl", args, { encoding: "utf8" }).stdout;
}

/** Starts another server on port 8081. It runs until the test ends or the returned function is called. */
async function holder(t: TestContext, kind: "node" | "haproxy"): Promise<() => Promise<void>> {
  writeFileSync("/run/other.cfg", CONFIGURATIONS.haproxy("other", ["8081"]));
  const script = 'http.createServer((_, out) => out.end("other")).listen(8081)';
  const child =
    kind === "node"
      ? spawn(process.execPath, ["-e", script], { stdio: "ignore" })
      : spawn("haproxy", ["-db", "-f", "/run/other.cfg"], { stdio: "ignore" });
  const ended = once(child, "exit");
  const end = async (): Promise<void> => {
    child.kill("SIGTERM");
    await ended;
  };
  t.after(end);
  await eventually(() => answer(8081) === "other", `${kind} answers`);
  return end;
}

/** A server that answers "one" at port 8080. */
async function running(t: TestContext, name: keyof typeof CONFIGURATIONS) {
  const agents = new AgentHarness();
  t.after(() => agents.close());
  const configuration = `/run/${name}.conf`;
  const server = agents.resource(name, { configuration, url: "http://127.0.0.1:8080/" });
  writeFileSync(configuration, CONFIGURATIONS[name]("one", ["8080"]));
  await server.does("start");
  return {
    state: server.state,
    report: () => agents.attributes.get(`systole-report-${name}`) ?? "",
    /** Reloads to a configuration that responds "two". Resolves with the error, or "done". */
    async reload(...ports: readonly string[]): Promise<string> {
      writeFileSync(configuration, CONFIGURATIONS[name]("two", ports));
      const { outcome, reason } = await server.call("reload");
      return reason ?? outcome;
    },
  };
}

const skip = requires({ nginx: "nginx-light", haproxy: "haproxy", curl: "curl", ss: "iproute2" });

inNamespaces("reloads that cannot work", { skip }, () => {
  execFileSync("sh", ["-ec", "mount -t tmpfs run /run; mount -t tmpfs log /var/log/nginx"]);

  for (const [name, other] of [
    ["nginx", "node"],
    ["haproxy", "node"],
    ["haproxy", "haproxy"],
  ] as const) {
    test(`${name} is not reloaded onto a port of another ${other}`, async (t) => {
      const release = await holder(t, other);
      const server = await running(t, name);
      assert.match(await server.reload("8080", "8081"), /:8081 is already in use by \S+ \(pid \d+\)/);
      assert.deepEqual([answer(), await server.state()], ["one", "running"]);
      await release();
      assert.deepEqual([await server.reload("8080", "8081"), answer(), answer(8081)], ["done", "two", "two"]);
    });
  }

  for (const name of ["nginx", "haproxy"] as const) {
    test(`${name} is not reloaded without the listener of its url`, async (t) => {
      const server = await running(t, name);
      assert.match(await server.reload("8082"), /no listener for http:\/\/127\.0\.0\.1:8080\//);
      assert.deepEqual([answer(), await server.state()], ["one", "running"]);
    });

    test(`${name} says after a wrong reload that a restart would fail`, async (t) => {
      assert.match(await (await running(t, name)).reload("oops"), /restart would fail too/);
    });
  }

  test("haproxy that cannot bind after the signal has not reloaded", async (t) => {
    await holder(t, "node");
    const server = await running(t, "haproxy");
    assert.notEqual(await server.reload("8080", HIDDEN_PORT), "done");
    assert.deepEqual([answer(), await server.state()], ["one", "running"]);
  });

  test("haproxy that shares a port after the signal has reloaded, and warns while that lasts", async (t) => {
    const release = await holder(t, "haproxy");
    const server = await running(t, "haproxy");
    assert.deepEqual([await server.reload("8080", HIDDEN_PORT), answer()], ["done", "two"]);
    assert.equal(await server.state(), "running");
    assert.match(server.report(), /degraded.*:8081 is already in use by haproxy/);
    await release();
    assert.deepEqual([await server.state(), server.report()], ["running", ""]);
  });
});
