// The devices on the switch of the takeover benchmark: a client, and a BMC for the machine that loses its power.

import { type ChildProcessByStdio, spawn } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { setScheduling } from "../../runtime/os/native.ts";
import { eventually } from "../eventually.ts";
import { CLIENT_ADDRESS, type Testbed } from "../lab/testbed.ts";
import type { Scope } from "../scope.ts";

export const VICTIM = "n3";
export const VIRTUAL_IP = "10.77.0.100";
export const PORT = 8080;
/** The client's address on the switch. The BMC listens there too. */
export const BMC = { address: CLIENT_ADDRESS, username: "admin", password: "secret" } as const;
/** The time between the client's requests, and so the resolution of a gap. */
export const REQUEST_INTERVAL_MS = 5;

/** Above that of Systole's nodes: a real client and a real BMC have processors of their own. */
const PRIORITY = 11;

/** `ipmi_sim` calls it with `get power` or `set power 0|1`. The last line of the file beside it is the power state. */
const CHASSIS_SCRIPT = `#!/bin/sh
case "$1 $2" in
  "set power") echo "$3" >>"$0.power" ;;
  "get power") while read -r line; do state=$line; done <"$0.power"; echo "power:$state" ;;
esac
`;

/** A response that the client received, and the node that sent it. */
export interface Answer {
  readonly epochMs: number;
  readonly node: string;
}

function spawnOnSwitch(
  scope: Scope,
  lab: Testbed,
  ...command: string[]
): ChildProcessByStdio<Writable, Readable, null> {
  const [program = "", ...words] = [...lab.login("client"), ...command];
  const child = spawn(program, words, { stdio: ["pipe", "pipe", "inherit"] });
  scope.after(() => child.kill("SIGKILL"));
  if (child.pid !== undefined) setScheduling(child.pid, { policy: "real-time", priority: PRIORITY, inherited: true });
  return child;
}

/** Sends requests until it is stopped. The list of answers grows. */
export function startClient(
  scope: Scope,
  lab: Testbed,
  address = VIRTUAL_IP,
): { readonly answers: readonly Answer[]; stop(): void } {
  const program = [process.execPath, "--import", "tsx", join(import.meta.dirname, "takeover-client.ts")];
  const child = spawnOnSwitch(scope, lab, ...program, address, `${PORT}`, `${REQUEST_INTERVAL_MS}`);
  const answers: Answer[] = [];
  createInterface(child.stdout).on("line", (line) => {
    const [epochMs, node = ""] = line.split(" ");
    answers.push({ epochMs: Number(epochMs), node });
  });
  return { answers, stop: () => child.kill("SIGKILL") };
}

/** The victim's BMC. It reads "on" until it is told otherwise, so that every fence takes all of its steps. */
export interface Bmc {
  /** Waits until the power was switched off and on again since the last call. */
  rebooted(): Promise<void>;
}

/**
 * Starts OpenIPMI's simulator on the switch. The lab's `bmc-sim` listens only on loopback, which the machines cannot
 * reach.
 */
export async function startBmc(scope: Scope, lab: Testbed): Promise<Bmc> {
  const directory = join(lab.directory, "bmc");
  const [chassis, lan, commands] = [join(directory, "chassis"), join(directory, "lan"), join(directory, "commands")];
  const reset = () => writeFileSync(`${chassis}.power`, "1\n");
  mkdirSync(directory);
  reset();
  writeFileSync(chassis, CHASSIS_SCRIPT, { mode: 0o755 });
  writeFileSync(commands, "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n");
  writeFileSync(
    lan,
    `name "${VICTIM}"
set_working_mc 0x20
startlan 1
  addr ${BMC.address} 623
  priv_limit admin
  allowed_auths_operator md5
  allowed_auths_admin md5
  guid a123456789abcdefa123456789abcdef
endlan
chassis_control "${chassis}"
user 2 true "${BMC.username}" "${BMC.password}" admin 10 md5
`,
  );
  spawnOnSwitch(scope, lab, "ipmi_sim", "-n", "-c", lan, "-f", commands, "-s", directory).stdout.resume();
  await eventually(() => lab.sh("client", "ss -Hlun | grep :623"), "the BMC listens");
  return {
    async rebooted() {
      await eventually(() => readFileSync(`${chassis}.power`, "utf8").endsWith("0\n1\n"), `a reboot of ${VICTIM}`);
      reset();
    },
  };
}
