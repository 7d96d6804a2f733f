// Tests the real nginx and HAProxy under their agents: reload without dropping a request, rejection of an invalid
// configuration, and graceful stop. Also tests http-check and ping against the same servers.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { eventually } from "../eventually.ts";
import { freePort } from "../free-port.ts";
import { requires } from "../lab/requires.ts";
import { AgentHarness } from "./agent-harness.ts";

/** Sends one request over a new connection. */
async function fetchPage(port: number): Promise<string> {
  const pending = request({ host: "127.0.0.1", port, agent: false }).end();
  const [response] = await once(pending, "response");
  let text = "";
  for await (const bytes of response) text += String(bytes);
  return `${response.statusCode} ${text}`;
}

type Configure = (port: number, answer: string, directory: string) => string;

const SERVERS: Readonly<Record<string, Configure>> = {
  nginx: (port, answer, directory) => `pid ${directory}/nginx.pid; error_log ${directory}/error.log; events {}
http { access_log off; server { listen 127.0.0.1:${port}; location / { return 200 "${answer}"; } } }`,
  haproxy: (port, answer) => `global
  daemon
defaults
  mode http
  timeout connect 5s
  timeout client 5s
  timeout server 5s
frontend all
  bind 127.0.0.1:${port}
  http-request return status 200 content-type text/plain string "${answer}"
`,
};

const skip = requires({ nginx: "nginx-light", haproxy: "haproxy" });

describe("web servers under their agents", { skip }, () => {
  let directory = "";
  let agents: AgentHarness;
  before(() => {
    directory = mkdtempSync(join(tmpdir(), "systole-web-"));
    agents = new AgentHarness();
  });
  after(async () => {
    await agents?.close();
    rmSync(directory, { recursive: true, force: true });
  });

  // This test must come first. Once an agent has launched a daemon, all children of this process inherit the mark by
  // which a node recognises its processes.
  test("an HAProxy with further files is replaced only by a resource that has them too", async (t) => {
    const [port, sitePort] = [await freePort(), await freePort()];
    const [configuration, fragments] = [join(directory, "main.cfg"), join(directory, "conf.d")];
    mkdirSync(fragments);
    writeFileSync(configuration, SERVERS["haproxy"]?.(port, "main", directory) ?? "");
    writeFileSync(
      join(fragments, "site.cfg"),
      `frontend site\n bind 127.0.0.1:${sitePort}\n http-request return status 200 content-type text/plain string site\n`,
    );
    const byHand = spawn("haproxy", ["-db", "-f", configuration, "-f", fragments], { stdio: "ignore" });
    t.after(() => byHand.kill("SIGKILL"));
    await eventually(async () => (await fetchPage(sitePort).catch(String)) === "200 site", "it serves");

    const parameters = { configuration, url: `http://127.0.0.1:${port}/` };
    const partial = agents.resource("haproxy", parameters, "fragments");
    assert.equal(await partial.state(), "stopped");
    assert.match((await partial.call("start")).reason ?? "", new RegExp(`pid ${byHand.pid}.*further configuration`));
    await partial.does("stop");
    assert.deepEqual([await partial.state({ intervalMs: 0 }), await fetchPage(sitePort)], ["stopped", "200 site"]);

    const complete = agents.resource("haproxy", { ...parameters, extraConfiguration: fragments }, "fragments");
    await complete.does("stop");
    await assert.rejects(fetchPage(sitePort), { code: "ECONNREFUSED" });
    await complete.does("start");
    assert.equal(await fetchPage(sitePort), "200 site");

    await partial.does("reload");
    await assert.rejects(fetchPage(sitePort), { code: "ECONNREFUSED" });
    await partial.does("stop");
  });

  test("the workers of a killed nginx master get no time to drain", { timeout: 120_000 }, async (t) => {
    const port = await freePort();
    const [configuration, pidFile] = [join(directory, "orphans.conf"), join(directory, "orphans.pid")];
    writeFileSync(
      configuration,
      `pid ${pidFile}; error_log ${directory}/error.log; events {}
http { access_log off; client_header_timeout 1h; server { listen 127.0.0.1:${port}; return 200; } }`,
    );
    const parameters = { configuration, url: `http://127.0.0.1:${port}/`, finishWithin: "1h" };
    const resource = agents.resource("nginx", parameters, "orphans");
    await resource.does("start");
    const client = connect(port, "127.0.0.1").on("error", () => {});
    t.after(() => client.destroy());
    // The response to the first request shows that a worker has the second, which never ends.
    client.write("GET / HTTP/1.1\r\nHost: x\r\n\r\nGET / HTTP/1.1\r\n");
    await once(client, "data");
    process.kill(Number(readFileSync(pidFile, "utf8")), "SIGKILL");
    await eventually(async () => (await resource.state()) !== "running", "the monitor fails");
    // The grace period ends before the stop's timeout, so both must be longer than the test's.
    await resource.does("stop", { timeoutMs: 3_600_000 });
    await assert.rejects(fetchPage(port), { code: "ECONNREFUSED" });
  });

  for (const [name, configure] of Object.entries(SERVERS)) {
    test(`${name} takes a new configuration without losing a request`, async () => {
      const port = await freePort();
      const configuration = join(directory, `${name}.conf`);
      const url = `http://127.0.0.1:${port}/`;
      const resource = agents.resource(name, { configuration, url });
      const check = agents.resource("http-check", { url, text: "two" }, `check-${name}`);
      writeFileSync(configuration, configure(port, "one", directory));
      assert.equal(await resource.state(), "stopped");
      await resource.does("start");
      await resource.does("start");
      assert.equal(await resource.state(), "running");
      assert.equal(await fetchPage(port), "200 one");
      // On a busy machine, the deadline can pass before the agent has a response to report.
      const namesIt = async () => {
        const { reason = "" } = await check.call("start", { timeoutMs: 4_000 });
        return /did not respond as expected in time\. Last problem: .* does not contain "two": "one"/.test(reason);
      };
      await eventually(namesIt, "a start names the wrong response", { timeoutMs: 120_000 });

      writeFileSync(configuration, configure(port, "two", directory));
      const reloaded = resource.does("reload");
      // Every one of these is answered, by the old workers or by the new ones.
      const answers: string[] = [];
      while (answers.filter((answer) => answer === "200 two").length < 20) answers.push(await fetchPage(port));
      await reloaded;
      for (let more = 0; more < 20; more += 1)
        assert.equal(await fetchPage(port), "200 two", "no old worker answers any more");
      assert.deepEqual(new Set(answers.filter((answer) => answer !== "200 one")), new Set(["200 two"]));
      await check.does("start");
      assert.equal(await check.state(), "running");

      const other = join(directory, `${name}-other.conf`);
      writeFileSync(other, configure(port, "three", directory));
      const moved = agents.resource(name, { configuration: other, url });
      await moved.does("reload");
      assert.equal(await fetchPage(port), "200 three", "another file is taken by a restart");
      await resource.does("reload");

      writeFileSync(configuration, "no configuration");
      const refused = await resource.call("reload");
      assert.equal(refused.outcome, "error");
      assert.match(
        refused.reason ?? "",
        /rejects its configuration on this node.*no configuration|unknown keyword|unexpected/,
      );
      assert.equal(await fetchPage(port), "200 two");
      assert.equal(await resource.state(), "running");
      await resource.does("stop");
      assert.equal(await resource.state(), "stopped");
      assert.match(await check.state(), /^state: .*cannot be reached|ECONNREFUSED/);
      await check.does("stop");
      assert.match((await resource.call("start")).reason ?? "", /rejects its configuration/);
    });

    test(`${name} says that its port is taken`, async () => {
      const taken = createServer().listen(0, "127.0.0.1");
      await once(taken, "listening");
      const address = taken.address();
      assert.ok(typeof address === "object" && address !== null);
      const configuration = join(directory, `${name}-taken.conf`);
      writeFileSync(configuration, configure(address.port, "one", directory));
      const url = `http://127.0.0.1:${address.port}/`;
      const resource = agents.resource(name, { configuration, url }, `${name}-taken`);
      taken.on("connection", (socket) => socket.destroy());
      const { outcome, reason } = await resource.call("start");
      taken.close();
      assert.equal(outcome, "error");
      assert.match(reason ?? "", /ended with exit code 1; its last output: .*(in use|cannot bind)/i);
      await resource.does("stop");
    });
  }

  test("ping counts the hosts that answer", async () => {
    const resource = agents.resource("ping", { hosts: "127.0.0.1 ::1 127.0.0.2", multiplier: "10" });
    await resource.does("start");
    assert.equal(agents.attributes.get("pingd"), "30");
    // Exceeds the rate limit for attribute changes, which does not count unchanged values.
    for (let poll = 0; poll < 25; poll += 1) assert.equal(await resource.state(), "running");
    await resource.does("stop");
    assert.equal(agents.attributes.has("pingd"), false);
  });

  test("systemd-unit reports a missing systemd", {
    skip: existsSync("/run/systemd/system") ? "not on this kernel: systemd runs here" : false,
  }, async () => {
    const { reason } = await agents.resource("systemd-unit", { unit: "postfix.service" }).call("start");
    assert.equal(
      reason,
      "This machine does not run systemd. Use the agent ocf:systole:process to run the program itself.",
    );
  });
});
