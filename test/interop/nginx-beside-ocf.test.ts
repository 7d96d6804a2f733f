// Compares the bundled nginx agent with Debian's OCF agent in the same scenarios, and tests both web servers when
// another server holds their port.
//
// A scenario returns its observations: "ok", "stopped" or "error" for each call of the agent, and other values. `ours`
// lists those expected of the bundled agent, and `theirs` those of the OCF agent if they differ.

import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";
import { AgentHarness } from "./agent-harness.ts";
import { type Harness, ocfAgentMissing, type Scenario, sideBySide } from "./side-by-side.ts";

const URL = "http://127.0.0.1:8080/";

function answer(): string {
  return spawnSync("curl", ["-s", "--noproxy", "*", "--max-time", "60", URL], { encoding: "utf8" }).stdout;
}

/** Writes nginx.conf. The OCF agent finds the pid file only in a line of its own. */
function configure(directory: string, server: string): string {
  const path = join(directory, "nginx.conf");
  const lines = [
    `pid ${directory}/nginx.pid;`,
    `error_log ${directory}/error.log;`,
    "events {}",
    "http {",
    "access_log off;",
    "server {",
    "listen 127.0.0.1:8080;",
    server,
    "}",
    "}",
  ];
  writeFileSync(path, `${lines.join("\n")}\n`);
  return path;
}

/** Starts a server outside the cluster's control. It is terminated when the test ends. */
async function foreignServer(t: TestContext, program: string, ...args: readonly string[]): Promise<void> {
  const child = spawn(program, args, { stdio: "ignore" });
  const ended = once(child, "exit");
  t.after(async () => {
    child.kill("SIGTERM");
    await ended;
  });
  await eventually(() => answer() !== "", `${program} answers`);
}

function web({ resource, directory }: Harness, server = "return 200 one;") {
  return resource({ configuration: configure(directory, server) });
}

const SITUATIONS: Readonly<Record<string, Scenario>> = {
  "It starts, reloads and stops": {
    async play(stage) {
      const nginx = web(stage);
      const started = [
        await nginx("monitor"),
        await nginx("start"),
        await nginx("start"),
        await nginx("monitor"),
        answer(),
      ];
      configure(stage.directory, "return 200 two;");
      const reloaded = await nginx("reload");
      await eventually(() => answer() === "two", "the new configuration");
      return [...started, reloaded, await nginx("stop"), await nginx("stop"), await nginx("monitor"), answer()];
    },
    ours: ["stopped", "ok", "ok", "ok", "one", "ok", "ok", "ok", "stopped", ""],
  },
  "The configuration is wrong at the start": {
    async play(stage) {
      const nginx = web(stage, "oops;");
      return [await nginx("start"), await nginx("stop")];
    },
    ours: ["error", "ok"],
  },
  "Another program has the port": {
    async play(stage) {
      await foreignServer(
        stage.t,
        process.execPath,
        "-e",
        'http.createServer((_, out) => out.end("other")).listen(8080)',
      );
      const nginx = web(stage);
      return [await nginx("start"), await nginx("stop"), answer()];
    },
    ours: ["error", "ok", "other"],
  },
  "The configuration is wrong at a reload": {
    async play(stage) {
      const nginx = web(stage);
      await nginx("start");
      configure(stage.directory, "oops;");
      return [await nginx("reload"), answer(), await nginx("stop"), answer()];
    },
    ours: ["error", "one", "ok", ""],
    theirs: ["ok", "one", "ok", ""],
  },
  "The master process is killed": {
    async play(stage) {
      const nginx = web(stage);
      await nginx("start");
      const master = Number(readFileSync(join(stage.directory, "nginx.pid"), "utf8"));
      await eventually(() => answer() === "one", "the worker answers");
      const worker = Number(readFileSync(`/proc/${master}/task/${master}/children`, "utf8"));
      assert.ok(master > 1 && worker > 1);
      process.kill(master, "SIGKILL");
      const seen = await eventually(
        async () => (await nginx("monitor")) !== "ok" && (await nginx("monitor")),
        "its end",
      );
      const observed = [seen, await nginx("stop"), answer()];
      if (answer() !== "") process.kill(worker, "SIGKILL");
      await eventually(() => answer() === "", "the port is free");
      return observed;
    },
    ours: ["error", "ok", ""],
    theirs: ["stopped", "ok", "one"],
  },
  "nginx was started outside the cluster": {
    async play(stage) {
      const configuration = configure(stage.directory, "return 200 one;");
      // The plugin host marks its processes by their limit on file locks. Set another limit, so that this server does
      // not inherit the mark.
      await foreignServer(stage.t, "prlimit", "--locks=1024", "nginx", "-c", configuration, "-g", "daemon off;");
      const nginx = stage.resource({ configuration, url: URL });
      return [await nginx("monitor"), await nginx("start"), answer()];
    },
    ours: ["error", "error", "one"],
    theirs: ["ok", "ok", "one"],
  },
};

const skip = ocfAgentMissing("nginx") || requires({ nginx: "nginx-light", haproxy: "haproxy", curl: "curl" });

inNamespaces("nginx beside its OCF agent", { skip }, () => {
  execFileSync("sh", ["-ec", "mount -t tmpfs run /run; mount -t tmpfs log /var/log/nginx"]);
  sideBySide(
    { ours: "nginx", theirs: "nginx", translate: ({ configuration = "" }) => ({ configfile: configuration }) },
    SITUATIONS,
  );

  const bundled = (t: TestContext): AgentHarness => {
    const agents = new AgentHarness();
    t.after(() => agents.close());
    return agents;
  };

  for (const address of ["127.0.0.1", "0.0.0.0"]) {
    test(`haproxy does not share its port with an HAProxy at ${address}`, async (t) => {
      const write = (name: string, host: string): string => {
        writeFileSync(
          `/run/${name}.cfg`,
          `frontend all\n mode http\n timeout client 5s\n bind ${host}:8080\n http-request return status 200 content-type text/plain string ${name}\n`,
        );
        return `/run/${name}.cfg`;
      };
      await foreignServer(t, "haproxy", "-db", "-f", write("foreign", address));
      const haproxy = bundled(t).resource("haproxy", { configuration: write("own", "127.0.0.1"), url: URL });
      assert.match((await haproxy.call("start")).reason ?? "", /:8080 is already in use by haproxy \(pid \d+\)/);
      await haproxy.does("stop");
      assert.equal(answer(), "foreign");
    });
  }

  test("a start that never gets a good response reports the last one", async (t) => {
    const nginx = bundled(t).resource("nginx", { configuration: configure("/run", "return 503;"), url: URL });
    await nginx.state();
    // On a busy machine, the deadline can pass before the agent reports.
    const namesIt = async () => /status 503/.test((await nginx.call("start", { timeoutMs: 5_000 })).reason ?? "");
    await eventually(namesIt, "a start names the status 503", { timeoutMs: 120_000 });
  });
});
