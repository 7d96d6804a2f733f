// The recipe of PostgreSQL admits only the nodes and one application. Tests also log in as the superuser and with roles
// of their own, so they open the server further, after the recipe has been judged.

import type { Cluster, ClusterNode } from "./cluster.ts";

/** Neither line admits the role `replicator` from a node, so replication still depends on the recipe's own lines. */
const ADMIT = `cat >> /etc/postgresql/15/main/pg_hba.conf <<'END'
host all,replication all 192.0.2.254/32 scram-sha-256
host all,replication postgres 192.0.2.0/24 scram-sha-256
END
runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_ctl reload -D /var/lib/postgresql/15/main || true`;

/** It does not wait for a replica, which may still be copying. */
const SET_PASSWORD = `runuser -u postgres -- psql -X -v ON_ERROR_STOP=1 <<'END'
SET ROLE NONE; SET synchronous_commit = local; ALTER ROLE postgres PASSWORD 'my-password';
END`;

export async function admitTestClients(cluster: Cluster, primary: ClusterNode, nodes = cluster.nodes): Promise<void> {
  await Promise.all(nodes.map((node) => cluster.sh(node, ADMIT)));
  await cluster.sh(primary, SET_PASSWORD);
}
