// What all contenders of the takeover benchmark get: three machines with nginx on one switch, a client, and a BMC for the machine that loses its power.

import { type ChildProcessByStdio, spawn } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { setScheduling } from "../../runtime/os/native.ts";
import { eventually } from "../eventually.ts";
import { Lab, type Manager, NODES } from "../interop/lab/lab.ts";
import type { Scope } from "../scope.ts";

export const VICTIM = "n3";
export const VIRTUAL_IP = "10.77.0.100";
export const PORT = 8080;
/** The client's address on the switch. The BMC listens there too. */
export const BMC = { address: "10.77.0.254", username: "admin", password: "secret" } as const;
/** The time between the client's requests, and so the resolution of a gap. */
export const REQUEST_INTERVAL_MS = 5;

/** Above that of Systole's nodes: a real client and a real BMC have processors of their own. */
const PRIORITY = 11;

const NGINX_SITE = `server { listen ${PORT}; access_log off; return 200 $hostname; }`;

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

/** Powers on the machines, with these options of the lab's script. They are removed when the scope ends. */
export async function startMachines(scope: Scope, manager: Manager, options: readonly string[]): Promise<Lab> {
  const parent = mkdtempSync("/tmp/systole-takeover-");
  const lab = new Lab(manager, join(parent, "lab"));
  scope.after(async () => {
    await lab.control("down");
    rmSync(parent, { recursive: true, force: true });
  });
  chmodSync(parent, 0o755);
  await lab.control("up", `${NODES.length}`, ...options);
  // Without a MAC address of its own, a bridge changes it when a machine is plugged in.
  await lab.sh("client", `ip link set br0 address 02:00:00:00:00:fe; ip address add ${BMC.address}/24 dev br0`);
  for (const node of NODES)
    await lab.sh(node, `mkdir -p /var/log/nginx; echo '${NGINX_SITE}' >/etc/nginx/conf.d/takeover.conf`);
  return lab;
}

/** The link goes first, so that the dying processes cannot send a FIN, an RST or a last VRRP advertisement. */
export async function cutPower(lab: Lab): Promise<void> {
  await lab.control("cut", VICTIM);
  await lab.control("kill", VICTIM);
}

function spawnOnSwitch(scope: Scope, lab: Lab, ...command: string[]): ChildProcessByStdio<Writable, Readable, null> {
  const pid = readFileSync(join(lab.directory, "hub", "pid"), "utf8").trim();
  const child = spawn("nsenter", ["--target", pid, "--net", "--", ...command], { stdio: ["pipe", "pipe", "inherit"] });
  scope.after(() => child.kill("SIGKILL"));
  if (child.pid !== undefined) setScheduling(child.pid, { policy: "real-time", priority: PRIORITY, inherited: true });
  return child;
}

/** Sends requests until it is stopped. The list of answers grows. */
export function startClient(scope: Scope, lab: Lab): { readonly answers: readonly Answer[]; stop(): void } {
  const program = [process.execPath, "--import", "tsx", join(import.meta.dirname, "takeover-client.ts")];
  const child = spawnOnSwitch(scope, lab, ...program, VIRTUAL_IP, `${PORT}`, `${REQUEST_INTERVAL_MS}`);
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

/** Starts OpenIPMI's simulator on the switch. The lab's `bmc-sim` listens only on loopback, which the machines cannot reach. */
export async function startBmc(scope: Scope, lab: Lab): Promise<Bmc> {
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
