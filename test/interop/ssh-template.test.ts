// Runs the template for PDUs over SSH in the sandbox, with the real ssh and sshd. The shell behind sshd is the
// template's mock.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { procText } from "../../runtime/os/processes/proc.ts";
import { createMock, GREETING } from "../../templates/fence-device-ssh/example-pdu.mock.ts";
import { checkAgent } from "../devices/fence-agent.ts";
import { ROOT } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { runSync } from "../lab/command.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";
import { ADDRESS, DeviceHost, reasonOf } from "./fence-harness.ts";

const PASSWORD = "a secret $1 'of' the PDU";
const SHELL_PORT = 2323;

/** The user exists only in this mount namespace. */
function addUser(directory: string): void {
  const hash = runSync(["openssl", "passwd", "-6", "-stdin"], { input: PASSWORD }).trim();
  const files = {
    passwd: `${readFileSync("/etc/passwd", "utf8")}fencing:x:64001:65534::/:/bin/bash\n`,
    shadow: `fencing:${hash}:19000::::::\n`,
  };
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(directory, name), text);
    runSync(["mount", "--bind", join(directory, name), `/etc/${name}`]);
  }
}

/** Returns a line of known_hosts for a new key. */
function createKey(file: string): string {
  runSync(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", file]);
  return `${ADDRESS} ${readFileSync(`${file}.pub`, "utf8")}`;
}

/** An sshd whose sessions are connected to SHELL_PORT. `log` returns what it has printed. */
async function startSshd(directory: string, hostKey: string) {
  const relay = `stty raw -echo; exec 3<>/dev/tcp/${ADDRESS}/${SHELL_PORT} 4<&0; cat <&4 >&3 & cat <&3; kill $!`;
  const settings = [`ListenAddress ${ADDRESS}`, `HostKey ${hostKey}`, "PidFile none", `ForceCommand ${relay}`];
  writeFileSync(join(directory, "sshd_config"), settings.join("\n"));
  runSync(["sh", "-ec", "mount -t tmpfs run /run; mount -t tmpfs log /var/log; mkdir /run/sshd"]);

  const sshd = spawn("/usr/sbin/sshd", ["-D", "-e", "-f", join(directory, "sshd_config")]);
  let log = "";
  sshd.stderr.on("data", (text) => {
    log += text;
  });
  await eventually(() => log.includes("listening"), "sshd listens", { state: () => log });
  return { log: () => log, stop: () => sshd.kill() };
}

function serveShell(socket: Socket, answer: (line: string) => string | undefined): void {
  let pending = "";
  socket.on("error", () => socket.destroy()).write(GREETING);
  socket.on("data", (bytes) => {
    const lines = `${pending}${bytes}`.replaceAll("\n", "").split("\r");
    pending = lines.pop() ?? "";
    for (const line of lines) {
      const output = answer(line);
      if (output === undefined) socket.end();
      else socket.write(line + output);
    }
  });
}

const skip = requires({
  "/usr/sbin/sshd": "openssh-server",
  "/usr/sbin/fence_apc": "fence-agents",
  ssh: "openssh-client",
  sshpass: "sshpass",
  openssl: "openssl",
});

inNamespaces("the template for PDUs over SSH", { skip }, () => {
  const directory = mkdtempSync(join(tmpdir(), "systole-ssh-"));
  const [knownHosts, otherHosts] = [join(directory, "known"), join(directory, "other")];
  const host = new DeviceHost(directory, [join(ROOT, "templates/fence-device-ssh/example-pdu.ts")]);
  const { outlets, answer } = createMock();
  let sshd: Awaited<ReturnType<typeof startSshd>>;

  /** The command lines of all processes, taken while a session is open. */
  const commandLines: string[] = [];
  const shell = createServer((socket) => {
    for (const pid of readdirSync("/proc")) commandLines.push((/^\d/.test(pid) && procText(`${pid}/cmdline`)) || "");
    serveShell(socket, answer);
  });

  const call = (wanted: Parameters<DeviceHost["call"]>[0], changes = {}) => {
    const parameters = { address: ADDRESS, username: "fencing", password: PASSWORD, knownHosts, ...changes };
    return host.call(wanted, "systole:example-pdu", parameters, "2,12");
  };

  before(async () => {
    addUser(directory);
    writeFileSync(knownHosts, createKey(join(directory, "key")));
    writeFileSync(otherHosts, createKey(join(directory, "other-key")));
    await once(shell.listen(SHELL_PORT, ADDRESS), "listening");
    sshd = await startSshd(directory, join(directory, "key"));
  });
  after(async () => {
    await host.close();
    sshd.stop();
    shell.close();
    rmSync(directory, { recursive: true, force: true });
  });

  test("it switches and reads outlets, with no password in any arguments", async () => {
    assert.deepEqual(await call("off"), { outcome: "done" });
    assert.deepEqual([...outlets.values()], ["On", "Off", "On", "Off"]);
    assert.equal(Reflect.get(await call("power"), "power"), "off");
    assert.deepEqual(await call("on"), { outcome: "done" });
    assert.deepEqual(await call("power"), { outcome: "power", power: "on" });

    assert.ok(commandLines.some((line) => line.startsWith("sshpass")));
    assert.ok(!commandLines.some((line) => line.includes(PASSWORD)));
  });

  test("a server with another key, or an unknown one, gets no password", async () => {
    const from = sshd.log().length;
    for (const file of [otherHosts, join(directory, "missing")])
      assert.match(reasonOf(await call("off", { knownHosts: file })), /Host key verification failed/);
    assert.doesNotMatch(sshd.log().slice(from), /password/);
    assert.match(reasonOf(await call("off", { password: "wrong" })), /Permission denied/);
    assert.equal(outlets.get("2"), "On");
  });

  test("fence_apc works against the same mock", async () => {
    const login = ["--ssh", `--ip=${ADDRESS}`, "--username=fencing", `--password=${PASSWORD}`];
    const trust = `--ssh-options=-F /dev/null -o UserKnownHostsFile=${knownHosts}`;
    await checkAgent(["fence_apc", ...login, trust, "--plug=3"], () => outlets.get("3")?.toLowerCase());
  });
});
