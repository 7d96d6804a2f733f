// Defects that leave a service running, and may break its failover. Whether one does is observed, never assumed.

import { setTimeout as sleep } from "node:timers/promises";
import { DISK_PATH } from "./fencing.ts";
import { type Agent, type Modes, nodeCount } from "./layout.ts";
import { CONFIGURATION, MAX_LAG_MS, PID_FILE, PROGRAM_PATH } from "./services.ts";
import type { Site } from "./site.ts";

export interface Defect {
  readonly name: string;
  /** Default: all modes. */
  fits?(modes: Modes): boolean;
  /** Default: all agents. */
  readonly agents?: readonly Agent[];
  inject(site: Site): Promise<unknown>;
}

/** A running replica needs its program no more. */
const WEB_AGENTS: readonly Agent[] = ["nginx", "process"];

const hasSeveralStandbys = (modes: Modes): boolean => nodeCount(modes) > 2;

function onStandbys(script: string): Defect["inject"] {
  return ({ cluster, standbys }) => Promise.all(standbys.map((node) => cluster.sh(node, script)));
}

function onWitness(script: string): Defect["inject"] {
  return ({ cluster, witness }) => cluster.sh(witness, script);
}

/** A replica is fit for promotion until it lags by `maxLag`, so that is when the defect begins. */
function replicaDefect(name: string, on: typeof onStandbys, script: (primary: number) => string): Defect {
  return {
    name,
    agents: ["redis"],
    async inject(site) {
      await on(script(site.victim.id))(site);
      await sleep(2 * MAX_LAG_MS);
    },
  };
}

const cutOff = (primary: number): string => `ip route add blackhole 192.0.2.${primary}`;

/** Each kind with its variants. */
export const DEFECTS: Readonly<Record<string, readonly Defect[]>> = {
  installation: [
    { name: "missing program", inject: onStandbys(`rm ${PROGRAM_PATH}`) },
    { name: "program without permission", agents: WEB_AGENTS, inject: onStandbys(`chmod -x ${PROGRAM_PATH}`) },
    { name: "invalid configuration", agents: ["nginx"], inject: onStandbys(`echo 'oops;' >>${CONFIGURATION}`) },
  ],
  interface: [
    { name: "renamed interface", inject: onStandbys("ip link set eth0 down; ip link set eth0 name ens19 up") },
  ],
  "one installation": [
    {
      name: "one unprepared standby",
      fits: hasSeveralStandbys,
      agents: WEB_AGENTS,
      inject: onWitness(`rm ${PROGRAM_PATH}`),
    },
  ],
  standby: [{ name: "lost standby", fits: hasSeveralStandbys, inject: (site) => site.loseStandby() }],
  capacity: [
    {
      name: "no capacity",
      async inject({ cluster, witness, standbys }) {
        for (const { name } of standbys)
          await cluster.sh(witness, `systole attribute set ${name} memory 1 --utilization`);
      },
    },
  ],
  arbiter: [{ name: "dead arbiter", fits: ({ quorum }) => quorum === "arbiter", inject: (site) => site.killVoter() }],
  "quorum device": [
    {
      name: "dead qnetd",
      fits: ({ quorum, fencing }) => quorum === "corosync-device" && fencing !== "disabled",
      inject: (site) => site.killVoter(),
    },
  ],
  "fence device": [
    {
      name: "failing power switch",
      fits: ({ fencing }) => fencing === "power",
      inject: onWitness("systole fence-device update power --param bootId=another-machine --yes"),
    },
    {
      name: "failing first level",
      fits: ({ fencing }) => fencing === "levels",
      inject: onWitness("systole fence-device update power --param bootId=another-machine --yes"),
    },
    {
      name: "lost storage keys",
      fits: ({ fencing }) => fencing === "storage",
      inject: ({ cluster, standbys }) =>
        Promise.all(standbys.map((node) => cluster.sh(node, `rm ${cluster.directory}/keys/${node.name}`))),
    },
  ],
  "shared disk": [
    { name: "missing disk", fits: ({ fencing }) => fencing === "disk", inject: onStandbys(`rm ${DISK_PATH}`) },
    {
      name: "erased disk",
      fits: ({ fencing }) => fencing === "disk",
      inject: onWitness(`dd if=/dev/zero of=${DISK_PATH} bs=64k count=1 oflag=direct conv=nocreat`),
    },
  ],
  replication: [
    replicaDefect("cut-off replicas", onStandbys, cutOff),
    replicaDefect("stalled replicas", onStandbys, () => `kill -STOP $(cat ${PID_FILE})`),
    { ...replicaDefect("one cut-off replica", onWitness, cutOff), fits: hasSeveralStandbys },
  ],
};
