// The faults, busy periods and planned changes. Each one heals by itself before it resolves.

import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "../../../runtime/sim/random.ts";
import type { Host } from "./host.ts";
import type { Rig } from "./rig.ts";

export interface Strike {
  readonly rig: Rig;
  readonly machine: Host;
  readonly random: Random;
  /** The scripts of a busy period, by name. */
  readonly loads: Readonly<Record<string, string>>;
}

const seconds = (random: Random, low: number, high: number): number => 1_000 * random.between(low, high);

/** The nodes' own addresses on the service network. Clients and the cluster's links are not affected. */
const CUT = `nft 'add table ip cut
add chain ip cut in { type filter hook input priority 0; }; add rule ip cut in iifname eth0 ip saddr 192.0.2.1-192.0.2.3 drop
add chain ip cut out { type filter hook postrouting priority 0; }; add rule ip cut out oifname eth0 ip daddr 192.0.2.1-192.0.2.3 drop'`;

async function cut({ rig, machine, random }: Strike): Promise<void> {
  await rig.cluster.sh(machine.node, CUT);
  rig.cut.add(machine);
  await sleep(seconds(random, 10, 55));
  rig.cut.delete(machine);
  await rig.cluster.sh(machine.node, "nft add table ip cut; nft delete table ip cut");
  rig.journal.note(`${machine.node.name} is connected again`);
}

async function absence({ rig, machine, random }: Strike): Promise<void> {
  await machine.whileOff(async () => {
    await sleep(seconds(random, 25, 35));
    await rig.request(rig.database.requests.churn);
    await sleep(seconds(random, 20, 35));
  });
}

async function fullDisk({ rig, machine, random }: Strike): Promise<void> {
  await machine.fillDisk();
  // This can crash the server at any time.
  const timer = setInterval(() => rig.onCrash(machine), 500);
  await sleep(seconds(random, 15, 40));
  await machine.freeDisk().finally(() => clearInterval(timer));
  rig.journal.note(`${machine.node.name} has room again`);
}

async function allOff({ rig, random }: Strike): Promise<void> {
  const pausesMs = rig.machines.map(() => seconds(random, 3, 20));
  await Promise.all(rig.machines.map((machine, index) => machine.whileOff(() => sleep(pausesMs[index]))));
}

async function recreate({ rig, machine, random }: Strike): Promise<void> {
  const [name, script] = random.pick(Object.entries(rig.database.recreate));
  await machine.whileOff(async () => {
    const { code } = await rig.cluster.attempt(machine.node, script);
    rig.journal.note(`the data of ${machine.node.name} is ${name} now (exit ${code})`);
    await sleep(seconds(random, 1, 10));
  });
}

async function busy({ rig, machine, random, loads }: Strike): Promise<void> {
  const [name, script] = random.pick(Object.entries(loads));
  const { code, out } = await rig.cluster.attempt(machine.node, script);
  rig.journal.note(`${machine.node.name} was busy: ${name} (exit ${code}) ${out}`);
}

/** The cluster may refuse a planned change. */
async function request(rig: Rig, command: string, timeoutS = 60): Promise<boolean> {
  const { code, out, err } = await rig.operate(`timeout ${timeoutS} ${command}`);
  rig.journal.note(`${command}: exit ${code} ${code === 0 ? "" : out + err}`);
  return code === 0;
}

async function restart({ rig }: Strike, options: string): Promise<void> {
  await request(rig, `systole resource restart ${rig.database.resource}-clone ${options}`, 170);
}

async function planned({ rig, random }: Strike, command: string, undo: string): Promise<void> {
  await request(rig, command);
  await sleep(seconds(random, 2, 8));
  // It fails while there is no quorum.
  for (let attempt = 0; attempt < 30 && !(await request(rig, undo)); attempt += 1) await sleep(5_000);
}

export const FAULTS = {
  power: ({ machine, random }) => machine.whileOff(() => sleep(seconds(random, 1, 20))),
  freeze: ({ machine, random }) => machine.freeze(random.chance(0.3) ? seconds(random, 0.2, 1) : 8_000),
  cut,
  absence,
  "full-disk": fullDisk,
  "all-off": allOff,
  recreate,
  busy,
  restart: (strike) => restart(strike, "--yes"),
  "rolling-restart": (strike) => restart(strike, "--rolling --yes"),
  upgrade: ({ machine, random }) => machine.restartNode("systole stop --keep-services", seconds(random, 1, 4)),
  stop: ({ machine, random }) => machine.restartNode("systole stop", seconds(random, 2, 10)),
  move(strike) {
    const clone = `${strike.rig.database.resource}-clone`;
    const command = `systole resource move ${clone} ${strike.machine.node.name} --promoted --yes`;
    return planned(strike, command, `systole resource clear ${clone} --yes`);
  },
  standby(strike) {
    const { name } = strike.machine.node;
    return planned(strike, `systole standby ${name} --wait --yes`, `systole online ${name}`);
  },
} satisfies Record<string, (strike: Strike) => Promise<void>>;

export type FaultKind = keyof typeof FAULTS;

export function isFaultKind(name: string): name is FaultKind {
  return Object.hasOwn(FAULTS, name);
}
