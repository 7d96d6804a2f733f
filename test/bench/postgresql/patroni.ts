// Debian's Patroni with etcd on the same kind of machines, with synchronous replication and the shortest timeouts that
// its manual allows.

import assert from "node:assert/strict";
import { eventually } from "../../eventually.ts";
import type { Cluster, ClusterNode } from "../../lab/cluster.ts";
import { PID_NAMESPACE } from "../../lab/command.ts";
import { recipeMachines } from "../../lab/recipes.ts";
import type { Scope } from "../../scope.ts";
import { PASSWORD, POSTGRESQL, POSTGRESQL_BIN, requestScript } from "../../soak/databases/database.ts";
import type { Contender } from "./contender.ts";

/** In seconds: the minimum of each, by "Dynamic Configuration Settings". */
export const PATRONI_TIMES = { ttl: 20, loop_wait: 1, retry_timeout: 3 };
const CONFIGURATION = "/etc/patroni-bench.yml";

const addressOf = ({ id }: ClusterNode): string => `192.0.2.${id}`;

function configuration(node: ClusterNode): unknown {
  const address = addressOf(node);
  const superuser = { username: "postgres", password: PASSWORD };
  return {
    scope: "bench",
    name: node.name,
    restapi: { listen: `${address}:8008`, connect_address: `${address}:8008` },
    // Version 2 of the API: with version 3, a new leader of etcd renews the lease of the dead primary.
    etcd: { host: `${address}:2379` },
    watchdog: { mode: "off" },
    bootstrap: {
      dcs: {
        ...PATRONI_TIMES,
        synchronous_mode: true,
        synchronous_mode_strict: true,
        postgresql: { use_pg_rewind: true, parameters: { wal_log_hints: "on" } },
      },
      pg_hba: ["local all all peer", "host all,replication all all scram-sha-256"],
    },
    postgresql: {
      listen: "0.0.0.0:5432",
      connect_address: `${address}:5432`,
      data_dir: "/var/lib/postgresql/patroni",
      bin_dir: POSTGRESQL_BIN,
      pgpass: "/var/lib/postgresql/patroni.pgpass",
      basebackup: { checkpoint: "fast" },
      authentication: { superuser, replication: { username: "replicator", password: PASSWORD } },
    },
  };
}

function boot(cluster: Cluster, node: ClusterNode): void {
  const [clients, peers] = [2379, 2380].map((port) => `http://${addressOf(node)}:${port}`);
  const members = cluster.nodes.map((one) => `${one.name}=http://${addressOf(one)}:2380`);
  const script = `exec >>/var/log/patroni-bench.log 2>&1
    mount -t tmpfs shm /dev/shm; mount -t tmpfs run /run; install -d -o postgres /run/postgresql
    rm -f /var/lib/postgresql/patroni/postmaster.pid
    etcd --name ${node.name} --data-dir /var/lib/etcd-bench --enable-v2 --initial-cluster ${members} \\
      --listen-client-urls ${clients} --advertise-client-urls ${clients} --listen-peer-urls ${peers} --initial-advertise-peer-urls ${peers} &
    runuser -u postgres -- patroni ${CONFIGURATION} &
    wait`;
  cluster.machine(node).start([...PID_NAMESPACE, "--ipc", "bash", "-c", script]);
}

export async function startPatroni(scope: Scope): Promise<Contender> {
  const cluster = await recipeMachines(scope);
  // Only the machines are needed.
  cluster.watch.close();
  for (const node of cluster.nodes) {
    await cluster.sh(node, `echo '${JSON.stringify(configuration(node))}' > ${CONFIGURATION}`);
    boot(cluster, node);
  }
  const api = (node: ClusterNode, path: string) => `curl -fsS -m 60 http://${addressOf(node)}:8008/${path}`;
  const having = async (role: "primary" | "synchronous" | "asynchronous"): Promise<ClusterNode | undefined> => {
    for (const node of cluster.nodes) if ((await cluster.attempt("client", api(node, role))).code === 0) return node;
    return undefined;
  };
  const primaryIfWhole = async () =>
    (await having("synchronous")) && (await having("asynchronous")) && having("primary");
  const first = await eventually(primaryIfWhole, "Patroni's first primary", {
    state: () => cluster.sh(cluster.node("n1"), "tail -40 /var/log/patroni-bench.log"),
  });
  await cluster.sh("client", requestScript(POSTGRESQL, addressOf(first), POSTGRESQL.requests.prepare));
  return {
    cluster,
    // Patroni has no virtual IP. A client that tries all servers at once is faster than any proxy.
    addresses: cluster.nodes.map(addressOf),
    primaryIfWhole,
    async whileOff(node, meanwhile) {
      await cluster.powerOff(node);
      await meanwhile();
      boot(cluster, node);
    },
    async switchOver(from) {
      const to = await having("synchronous");
      assert.ok(to, "Patroni has a synchronous standby");
      const request = JSON.stringify({ leader: from.name, candidate: to.name });
      await cluster.sh("client", `${api(from, "switchover")} -d '${request}'`);
    },
  };
}
