// The services of the campaign, each behind a virtual IP: a web server on one node, or Redis with a replica on every
// other.

import { promotable, promotedOn } from "../../interop/replicated.ts";
import { type Cluster, type ClusterNode, pairs } from "../../lab/cluster.ts";
import type { Agent } from "./layout.ts";

export const ADDRESS = "192.0.2.10";
export const PORT = 8080;
export const PROGRAM_PATH = "/srv/server";
export const CONFIGURATION = "/srv/server.conf";
export const PID_FILE = "/srv/data/pid";
export const MAX_LAG_MS = 3_000;

const MONITOR_INTERVAL_MS = 5_000;

export interface Service {
  readonly protocol: "http" | "redis";
  readonly monitorIntervalMs: number;
  /** A shell script for each node. */
  readonly installation: string;
  resources(cluster: Cluster): string;
  constraints(home: ClusterNode): string;
  /** Resolves with the node that serves, once the cluster has settled with so many nodes. */
  locate(cluster: Cluster, witness: ClusterNode, nodes: number): Promise<ClusterNode>;
  /** The command that moves it, if it has started elsewhere. */
  move(home: ClusterNode): string;
}

function primitive(id: string, type: string, parameters: Readonly<Record<string, string>>, more = ""): string {
  const monitor = `<op id="${id}-monitor" name="monitor" interval="${MONITOR_INTERVAL_MS}ms" timeout="20s"/>`;
  const attributes = `<instance_attributes id="${id}-i">${pairs(id, parameters)}</instance_attributes>`;
  return `<primitive id="${id}" class="ocf" provider="systole" type="${type}">${attributes}${more}<operations>${monitor}</operations></primitive>`;
}

function installation(program: string, user: string, configuration: string): string {
  return `cp "$(command -v ${program})" ${PROGRAM_PATH}; install -d -o ${user} /srv/data; echo '${configuration}' >${CONFIGURATION}`;
}

const demand = (id: string): string => `<utilization id="${id}-u">${pairs(`${id}-u`, { memory: "2" })}</utilization>`;

const address = (more = ""): string =>
  primitive("address", "ip-address", { address: `${ADDRESS}/24`, device: "eth0" }, more);

function webServer(agent: Agent, parameters: Readonly<Record<string, string>>): Service {
  const server = primitive("web", agent, { program: PROGRAM_PATH, ...parameters }, demand("web"));
  const configuration = `daemon off; pid ${PID_FILE}; error_log stderr; events {} http { server { listen ${PORT}; access_log off; return 200 ok; } }`;
  return {
    protocol: "http",
    monitorIntervalMs: MONITOR_INTERVAL_MS,
    // The machines share one process table, so a standby's preflight sees another nginx, and may not set up the
    // temporary directories itself.
    installation: `${installation("nginx", "root", configuration)}; ${PROGRAM_PATH} -t -q -c ${CONFIGURATION}`,
    resources: () => `<group id="site">${address()}${server}</group>`,
    constraints: ({ name }) => `<rsc_location id="at-home" rsc="site" node="${name}" score="100"/>`,
    locate: async (cluster, witness) => cluster.node(await cluster.runs(witness, "web")),
    move: ({ name }) => `systole resource move site ${name} --yes --wait; systole resource clear site --yes`,
  };
}

const REDIS_CONFIGURATION = `bind *
protected-mode no
dir /srv/data
pidfile ${PID_FILE}
appendonly yes
repl-diskless-sync-delay 0`;

const redis: Service = {
  protocol: "redis",
  // That of `promotable`.
  monitorIntervalMs: 500,
  installation: installation("redis-server", "redis", REDIS_CONFIGURATION),
  resources({ nodes }) {
    const addresses = nodes.map(({ id, name }) => `${name}=192.0.2.${id}`).join(" ");
    const files = { program: PROGRAM_PATH, configuration: CONFIGURATION };
    const database = promotable("redis", { ...files, port: `${PORT}`, addresses, maxLag: `${MAX_LAG_MS}ms` });
    return `${database}${address(demand("address"))}`;
  },
  constraints: () =>
    `<rsc_colocation id="with-primary" rsc="address" with-rsc="db-everywhere" with-rsc-role="Promoted" score="INFINITY"/>
<rsc_order id="after-primary" first="db-everywhere" first-action="promote" then="address" then-action="start"/>`,
  async locate(cluster, witness, nodes) {
    const primary = await promotedOn(cluster, witness, nodes);
    await cluster.runs(witness, "address", (on) => on === primary.name);
    return primary;
  },
  move: ({ name }) =>
    `systole resource move db-everywhere ${name} --promoted --yes --wait; systole resource clear db-everywhere --yes`,
};

export const SERVICES: Readonly<Record<Agent, Service>> = {
  nginx: webServer("nginx", { configuration: CONFIGURATION }),
  process: webServer("process", { arguments: `-c ${CONFIGURATION}` }),
  redis,
};
