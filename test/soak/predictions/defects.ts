// Defects that leave a service running, and may break its failover. Whether one does is observed, never assumed.

import type { Layout } from "./layout.ts";
import { CONFIGURATION, PROGRAM_PATH, type Site } from "./site.ts";

interface Defect {
  fits(layout: Layout): boolean;
  inject(site: Site): Promise<unknown>;
}

const always = (): boolean => true;

function onStandbys(script: string): Defect["inject"] {
  return ({ cluster, standbys }) => Promise.all(standbys.map((node) => cluster.sh(node, script)));
}

export const DEFECTS = {
  "missing program": { fits: always, inject: onStandbys(`rm ${PROGRAM_PATH}`) },
  "program without permission": { fits: always, inject: onStandbys(`chmod -x ${PROGRAM_PATH}`) },
  "invalid configuration": {
    fits: ({ agent }) => agent === "nginx",
    inject: onStandbys(`echo 'oops;' >>${CONFIGURATION}`),
  },
  "renamed interface": {
    fits: always,
    inject: onStandbys("ip link set eth0 down; ip link set eth0 name ens19 up"),
  },
  "one unprepared standby": {
    fits: ({ quorum }) => quorum === "majority" || quorum === "tie-breaker",
    inject: ({ cluster, witness }) => cluster.sh(witness, `rm ${PROGRAM_PATH}`),
  },
  "lost standby": {
    fits: ({ quorum }) => quorum === "majority" || quorum === "tie-breaker",
    inject: (site) => site.loseStandby(),
  },
  "dead arbiter": { fits: ({ quorum }) => quorum === "arbiter", inject: (site) => site.killArbiter() },
  "failing power switch": {
    fits: ({ fencing }) => fencing === "power" || fencing === "levels",
    inject: ({ cluster, witness }) =>
      cluster.sh(witness, "systole fence-device update power --param bootId=another-machine --yes"),
  },
  "no capacity": {
    fits: always,
    async inject({ cluster, witness, standbys }) {
      for (const { name } of standbys)
        await cluster.sh(witness, `systole attribute set ${name} memory 1 --utilization`);
    },
  },
} as const satisfies Record<string, Defect>;

export type DefectName = keyof typeof DEFECTS;
