// Harness for fence device tests: a device simulator, and a plugin host that calls the device as a node does.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createPluginHost } from "../../runtime/plugin-host/host.ts";
import type { DeviceCall, DeviceOutcome } from "../../runtime/services/calls.ts";
import { sharedPath } from "../lab/requires.ts";

export const LAB = sharedPath("../shared/lab/");
export const ADDRESS = "127.0.0.1";

/** The plugin host of one node. */
export class DeviceHost {
  readonly folder: string;
  readonly #host: ReturnType<typeof createPluginHost>;
  #calls = 0;

  /** `plugins`: files besides the bundled ones. */
  constructor(folder: string, plugins: readonly string[] = []) {
    this.folder = folder;
    this.#host = createPluginHost({
      nodeName: "n1",
      stateDirectory: join(folder, "state"),
      plugins,
      pluginsBase: folder,
      childEnvironment: {},
      sandbox: { requireSandbox: true },
      fenceFolders: ["/usr/sbin"],
      version: "0.1.0",
      log: () => undefined,
      onEvent: () => undefined,
      onAttribute: () => undefined,
    });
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
  }
}

/** One simulator, and one node that uses it. */
export class FenceHarness extends DeviceHost {
  readonly #simulator: string;

  constructor(simulator: "bmc-sim" | "pdu-sim" | "redfish-sim") {
    super(mkdtempSync(join(tmpdir(), "systole-fence-")));
    this.#simulator = join(LAB, simulator);
  }

  /** Runs a simulator command and returns its output. */
  device(command: string, ...args: readonly string[]): string {
    const env = { ...process.env, LAB_DIR: this.folder };
    const { status, stdout, stderr } = spawnSync(this.#simulator, [command, ...args], { encoding: "utf8", env });
    assert.equal(status, 0, `${command} ${args.join(" ")}: ${stderr}`);
    return stdout.trim();
  }

  /** The PEM certificate of a Redfish BMC. */
  certificate(): string {
    return readFileSync(join(this.folder, "redfish", "rf1", "cert.pem"), "utf8");
  }

  override async close(): Promise<void> {
    await super.close();
    this.device("stop");
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** The failure reason of a call, or else its outcome. */
export function reasonOf(outcome: DeviceOutcome): string {
  return outcome.outcome === "error" ? outcome.reason : outcome.outcome;
}
