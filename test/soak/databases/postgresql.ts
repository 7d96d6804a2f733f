// The settings and loads of real PostgreSQL installations.

import { dirname } from "node:path";
import { eventually } from "../../eventually.ts";
import { openingScript, overlayScript, shareDirectory } from "../../lab/mounts.ts";
import { ARCHIVING } from "./archive.ts";
import {
  adminCommand,
  CONSUMER_SLOT,
  PASSWORD,
  PGDATA,
  POSTGRESQL,
  POSTGRESQL_BIN,
  requestScript,
} from "./database.ts";
import type { Rig } from "./rig.ts";
import type { Asset, Setting, Topic } from "./settings.ts";

const HBA = "/etc/postgresql/15/main/pg_hba.conf";
const CERTIFICATES = "/srv/certificates";
/** The first release that synchronizes logical slots to its standbys. */
const SLOT_FAILOVER_VERSION = 17;

const GERMAN: Setting = {
  name: "german-messages",
  programs: { "/usr/share/i18n/locales/de_DE": "locales" },
  configuration: ["lc_messages = 'de_DE.UTF-8'"],
  script: `${overlayScript("/usr/lib/locale")}\nlocaledef -i de_DE -f UTF-8 de_DE.UTF-8`,
};

/** The agent's default, in place of the recipe's replication role. */
const SUPERUSER: Setting = {
  name: "superuser-replication",
  script: `echo '*:*:*:postgres:${PASSWORD}' >> ~postgres/.pgpass`,
  parameters: { replicationUser: "postgres" },
};

/** The servers refuse each other without TLS. They share one self-signed certificate. */
const TLS: Setting = {
  name: "tls",
  programs: { openssl: "openssl" },
  beforeRecipe: (cluster) => shareDirectory(cluster, CERTIFICATES, "postgres"),
  configuration: ["ssl = on", `ssl_cert_file = '${CERTIFICATES}/crt'`, `ssl_key_file = '${CERTIFICATES}/key'`],
  script: `test -e ${CERTIFICATES}/crt || runuser -u postgres -- openssl req -x509 -noenc -newkey rsa:2048 -subj /CN=db \\
  -addext subjectAltName=IP:192.0.2.1,IP:192.0.2.2,IP:192.0.2.3 -keyout ${CERTIFICATES}/key -out ${CERTIFICATES}/crt
install -D ${CERTIFICATES}/crt ~postgres/.postgresql/root.crt
sed -i '1i hostnossl all,replication all 192.0.2.0/30 reject' ${HBA}`,
  parameters: { sslmode: "verify-full" },
};

/** PostgreSQL empties it after a crash, and a standby never has its rows. */
const UNLOGGED_ROW: Asset = {
  name: "the row of an unlogged table",
  async create(rig) {
    const requests = "CREATE UNLOGGED TABLE IF NOT EXISTS sessions (n int); INSERT INTO sessions VALUES (1);";
    return (await rig.request(requests)).code === 0;
  },
  query: "SELECT count(*) > 0 FROM sessions;",
  survives: (event, crashes) => crashes === 0 && ["busy", "restart", "upgrade"].includes(event),
};

/** Creates the slot if it is missing, and consumes its changes. Resolves with whether the standbys have it too. */
async function createSlot(rig: Rig): Promise<boolean> {
  const version = Number.parseInt((await rig.request(POSTGRESQL.requests.version)).out, 10);
  const canFailOver = version >= SLOT_FAILOVER_VERSION;
  const consume = `SELECT pg_create_logical_replication_slot('changes', 'pgoutput'${canFailOver ? ", failover => true" : ""})
  WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = 'changes');
${canFailOver ? "SELECT pg_log_standby_snapshot();" : ""}
SELECT pg_replication_slot_advance('changes', pg_current_wal_lsn());`;
  if (!canFailOver) return rig.request(consume).then(() => false);

  const isEverywhere = async () => {
    await rig.request(consume);
    const script = requestScript(POSTGRESQL, "127.0.0.1", LOGICAL_SLOT.query);
    const answers = await Promise.all(rig.machines.map(({ node }) => rig.cluster.attempt(node, script)));
    return answers.every(({ out }) => out.trim() === "t");
  };
  return await eventually(isEverywhere, "the logical slot is on all servers", { timeoutMs: 90_000 }).catch((error) => {
    rig.journal.finding(`${error}`);
    return false;
  });
}

const LOGICAL_SLOT: Asset = {
  name: "the logical slot",
  create: createSlot,
  // A standby that was the primary may still have a slot of that name, which nothing advances.
  query: `SELECT count(*) = 1 FROM pg_replication_slots WHERE slot_name = 'changes'
  AND NOT temporary AND invalidation_reason IS NULL AND (synced OR NOT pg_is_in_recovery());`,
  survives: (_event, crashes) => crashes <= 1,
};

const LOGICAL_CONSUMER: Setting = {
  name: "logical-consumer",
  configuration: ["wal_level = logical"],
  clients: ["logical-consumer"],
  afterClients: `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '${CONSUMER_SLOT}';`,
};

export const POSTGRESQL_TOPICS: Readonly<Record<string, Topic>> = {
  application: [{ name: "application", clients: ["pg-pool", "pg-subscriber"] }],
  consumer: [LOGICAL_CONSUMER, undefined],
  archiving: ARCHIVING,
  messages: [undefined, GERMAN],
  log: [undefined, { name: "logging-collector", configuration: ["logging_collector = on"] }],
  isolation: [undefined, { name: "serializable", configuration: ["default_transaction_isolation = 'serializable'"] }],
  superuser: [
    undefined,
    { name: "superuser-commits-locally", requests: "ALTER ROLE postgres SET synchronous_commit = local;" },
    {
      name: "superuser-timeout",
      requests: "ALTER ROLE postgres SET statement_timeout = '1s'; ALTER ROLE postgres SET search_path = '';",
    },
  ],
  // What an earlier point-in-time restore leaves behind. A primary ignores it.
  target: [
    undefined,
    { name: "recovery-target-name", configuration: ["recovery_target_name = 'churn'"] },
    {
      name: "recovery-target-time",
      configuration: ["recovery_target_time = '2020-01-01 00:00+00'", "recovery_target_action = promote"],
    },
  ],
  connections: [undefined, { name: "fewer-connections", configuration: ["max_connections = 40"] }],
  replication: [undefined, SUPERUSER],
  encryption: [undefined, TLS],
  slots: [
    undefined,
    {
      name: "logical-slot",
      configuration: ["wal_level = logical", "hot_standby_feedback = on"],
      script: `test "$(cat ${PGDATA}/PG_VERSION)" -lt ${SLOT_FAILOVER_VERSION} ||
  echo 'sync_replication_slots = on' >> ${POSTGRESQL.configuration}`,
      asset: LOGICAL_SLOT,
    },
  ],
  tables: [undefined, { name: "unlogged-table", asset: UNLOGGED_ROW }],
};

const RELOAD = `kill -HUP "$(head -1 ${POSTGRESQL.pidFile})"`;

export const POSTGRESQL_LOADS = {
  // A superuser also takes the reserved ones. The later connections take the places that become free.
  "all connections in use": `end=$((SECONDS + 30))
hold() { sleep $((end - SECONDS)) | timeout 40 ${adminCommand(POSTGRESQL, "127.0.0.1")} || echo refused; }
{ for _ in $(seq 100); do hold & done; while ((SECONDS < end)); do hold & sleep 1; done; wait; } | uniq -c`,

  "no local login": `sed -i 's/^local/#busy &/' ${HBA}; ${RELOAD} || true
sleep 25
sed -i 's/^#busy //' ${HBA}; ${RELOAD}`,
};

/** The build takes the place of Debian's on the machines, so that the recipe runs unchanged. */
export function postgresqlBuild(server: string): Setting {
  const prefix = dirname(dirname(server));
  const script = `${openingScript(prefix)}
pg_dropcluster 15 main
mount --bind ${prefix} ${dirname(POSTGRESQL_BIN)}
pg_createcluster 15 main -o ssl=off -- --no-sync`;
  return {
    name: "other-build",
    async beforeRecipe(cluster) {
      for (const node of cluster.nodes) await cluster.sh(node, script);
    },
  };
}
