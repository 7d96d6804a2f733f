// What the tests of fence devices against simulated devices share: the simulator, and a plugin host whose calls are those of a node.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { createPluginHost } from "../../runtime/plugin-host/host.ts";
import type { DeviceCall, DeviceOutcome } from "../../runtime/services/calls.ts";

export const LAB = fileURLToPath(new URL("../../../shared/lab/", import.meta.url));
export const ADDRESS = "127.0.0.1";

/** What is missing to run a simulator that needs these programs (each with its Debian package); false when nothing is. */
export function missing(programs: Readonly<Record<string, string>>): string | false {
  if (!existsSync(LAB)) return "missing: the simulators, ../shared/lab beside this checkout";
  for (const [program, debianPackage] of Object.entries(programs)) {
    if (spawnSync(program, ["--version"]).error !== undefined)
      return `missing: the program ${program} (Debian: ${debianPackage})`;
  }
  return false;
}

export async function freePort(protocol: "udp" | "tcp"): Promise<number> {
  if (protocol === "udp") {
    const socket = createSocket("udp4");
    await new Promise<void>((done) => socket.bind(0, ADDRESS, done));
    const { port } = socket.address();
    await new Promise<void>((done) => socket.close(done));
    return port;
  }
  const server = createServer();
  await new Promise<void>((done) => server.listen(0, ADDRESS, done));
  const address = server.address();
  await new Promise((done) => server.close(done));
  return typeof address === "object" && address !== null ? address.port : 0;
}

/** One simulator, and one node that uses it. */
export class FenceBench {
  readonly folder = mkdtempSync(join(tmpdir(), "systole-fence-"));
  readonly #simulator: string;
  readonly #host = createPluginHost({
    nodeName: "n1",
    stateDirectory: join(this.folder, "state"),
    plugins: [],
    pluginsBase: this.folder,
    childEnvironment: {},
    sandbox: { requireSandbox: true },
    fenceFolders: ["/usr/sbin"],
    version: "0.1.0",
    log: () => undefined,
    onEvent: () => undefined,
    onAttribute: () => undefined,
  });
  #calls = 0;

  constructor(simulator: "bmc-sim" | "pdu-sim" | "redfish-sim") {
    this.#simulator = join(LAB, simulator);
  }

  /** A command of the simulator; what it says. */
  device(command: string, ...words: readonly string[]): string {
    const env = { ...process.env, LAB_DIR: this.folder };
    const { status, stdout, stderr } = spawnSync(this.#simulator, [command, ...words], { encoding: "utf8", env });
    assert.equal(status, 0, `${command} ${words.join(" ")}: ${stderr}`);
    return stdout.trim();
  }

  /** In PEM, of a BMC that speaks Redfish. */
  certificate(): string {
    return readFileSync(join(this.folder, "redfish", "rf1", "cert.pem"), "utf8");
  }

  async call(
    wanted: "power" | "check" | "off" | "on",
    type: string,
    parameters: DeviceCall["device"]["parameters"],
    target = ADDRESS,
  ): Promise<DeviceOutcome> {
    this.#calls += 1;
    const about = { id: this.#calls, device: { id: "power", type, parameters }, target, timeoutMs: 60_000 };
    return wanted === "power" || wanted === "check"
      ? await this.#host.call("fence-device", { ...about, verb: wanted })
      : await this.#host.call("fence-device", { ...about, verb: "setPower", want: wanted });
  }

  async close(): Promise<void> {
    await this.#host.close({ stopDaemons: true });
    this.device("stop");
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Why a call failed, or how it ended otherwise. */
export function reasonOf(outcome: DeviceOutcome): string {
  return outcome.outcome === "error" ? outcome.reason : outcome.outcome;
}
