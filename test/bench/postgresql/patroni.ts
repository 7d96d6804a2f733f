// Debian's Patroni with etcd on the same kind of machines, with synchronous replication and the shortest timeouts that its manual allows.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { eventually } from "../../eventually.ts";
import { type RecipeCluster, recipeCluster } from "../../interop/recipe.ts";
import type { ClusterNode } from "../../lab/cluster.ts";
import type { Scope } from "../../scope.ts";
import { PASSWORD, POSTGRESQL, POSTGRESQL_BIN, requestScript } from "../../soak/databases/kinds.ts";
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

/** Killing the returned process kills all processes of the machine. */
function boot(cluster: RecipeCluster, node: ClusterNode): ChildProcess {
  const [clients, peers] = [2379, 2380].map((port) => `http://${addressOf(node)}:${port}`);
  const members = cluster.field.nodes.map((one) => `${one.name}=http://${addressOf(one)}:2380`);
  const script = `exec >>/var/log/patroni-bench.log 2>&1
    mount -t tmpfs shm /dev/shm; mount -t tmpfs run /run; install -d -o postgres /run/postgresql
    rm -f /var/lib/postgresql/patroni/postmaster.pid
    etcd --name ${node.name} --data-dir /var/lib/etcd-bench --enable-v2 --initial-cluster ${members} \\
      --listen-client-urls ${clients} --advertise-client-urls ${clients} --listen-peer-urls ${peers} --initial-advertise-peer-urls ${peers} &
    runuser -u postgres -- patroni ${CONFIGURATION} &
    wait`;
  const [program = "", ...enter] = cluster.enter(node);
  const machine = ["unshare", "--pid", "--ipc", "--fork", "--kill-child=SIGKILL", "--mount-proc"];
  return spawn(program, [...enter, ...machine, "bash", "-c", script], {
    stdio: "ignore",
    env: { PATH: process.env["PATH"] },
  });
}

export async function startPatroni(scope: Scope): Promise<Contender> {
  const cluster = await recipeCluster(scope);
  const { field } = cluster;
  // Only the machines are needed.
  field.watch.close();
  await Promise.all(field.nodes.map((node) => field.powerOff(node)));
  const running = new Map<ClusterNode, ChildProcess>();
  for (const node of field.nodes) {
    await cluster.sh(node, `echo '${JSON.stringify(configuration(node))}' > ${CONFIGURATION}`);
    running.set(node, boot(cluster, node));
    scope.after(() => running.get(node)?.kill("SIGKILL"));
  }
  const api = (node: ClusterNode, path: string) => `curl -fsS -m 60 http://${addressOf(node)}:8008/${path}`;
  const having = async (role: "primary" | "synchronous" | "asynchronous"): Promise<ClusterNode | undefined> => {
    for (const node of field.nodes) if ((await cluster.attempt("client", api(node, role))).code === 0) return node;
    return undefined;
  };
  const primaryIfWhole = async () =>
    (await having("synchronous")) && (await having("asynchronous")) && having("primary");
  const first = await eventually(primaryIfWhole, "Patroni's first primary", {
    state: () => cluster.sh(field.node("n1"), "tail -40 /var/log/patroni-bench.log"),
  });
  await cluster.sh("client", requestScript(POSTGRESQL, addressOf(first), POSTGRESQL.requests.prepare));
  return {
    cluster,
    // Patroni has no virtual IP. A client that tries all servers at once is faster than any proxy.
    addresses: field.nodes.map(addressOf),
    primaryIfWhole,
    async whileOff(node, meanwhile) {
      await cluster.powerOff(node);
      running.get(node)?.kill("SIGKILL");
      await meanwhile();
      await cluster.sh("client", `ip link set lan${node.id} up`);
      running.set(node, boot(cluster, node));
    },
    async switchOver(from) {
      const to = await having("synchronous");
      assert.ok(to, "Patroni has a synchronous standby");
      const request = JSON.stringify({ leader: from.name, candidate: to.name });
      await cluster.sh("client", `${api(from, "switchover")} -d '${request}'`);
    },
  };
}
