// The settings and loads of real Redis and Valkey installations.

import { dirname } from "node:path";
import { readPage } from "../../docs/pages.ts";
import { openingScript } from "../../lab/mounts.ts";
import { adminCommand, PASSWORD, REDIS } from "./database.ts";
import type { Setting, Topic } from "./settings.ts";

const CLI = adminCommand(REDIS, "127.0.0.1");
const CLIENT_LIMITS = [40, 500];

export const REDIS_TOPICS: Readonly<Record<string, Topic>> = {
  application: [
    {
      name: "application-user",
      configuration: [`user application on >${PASSWORD} ~* &* +@all`],
      clients: ["redis-pool", "redis-subscriber", "redis-blocked-reader"],
    },
  ],
  persistence: [
    undefined,
    { name: "appendfsync-always", configuration: ["appendfsync always"] },
    { name: "plain-append-only-file", configuration: ["aof-use-rdb-preamble no", 'save ""'] },
    { name: "snapshots-only", configuration: ["appendonly no", "save 30 100"], isVolatile: true },
  ],
  login: [
    undefined,
    {
      name: "acl-users",
      // With no more rights than the manual gives them.
      configuration: readPage(REDIS.page).text.match(/(?<=^ +)user \w+ (on|off).*/gm) ?? [],
      parameters: {
        aclUser: "agent",
        password: "agent-password",
        replicationUser: "replica",
        replicationPassword: "replica-password",
      },
    },
  ],
  clients: CLIENT_LIMITS.map((limit) => ({ name: `maxclients-${limit}`, configuration: [`maxclients ${limit}`] })),
  copy: [
    undefined,
    { name: "copy-by-disk", configuration: ["repl-diskless-sync no"] },
    { name: "diskless-load", configuration: ["repl-diskless-load swapdb", "repl-diskless-sync-delay 0"] },
  ],
  writes: [undefined, { name: "min-replicas", configuration: ["min-replicas-to-write 1"] }],
  memory: [undefined, { name: "maxmemory", configuration: ["maxmemory 256mb", "maxmemory-policy volatile-lru"] }],
};

export const REDIS_LOADS = {
  // The later connections take the places that become free.
  "all connections in use": `hold() { exec {fd}<>/dev/tcp/127.0.0.1/6379; }
for _ in $(seq ${Math.max(...CLIENT_LIMITS)}); do hold; done
for _ in $(seq 100); do hold; sleep 0.25; done
${CLI} PING 2>&1 || true`,

  "a script that does not end": `${CLI} EVAL 'while true do end' 0 & script=$!
sleep 16
while kill -0 $script; do timeout 5 ${CLI} SCRIPT KILL || true; sleep 0.5; done`,
};

export function redisBuild(server: string): Setting {
  return { name: "other-build", script: openingScript(dirname(server)), parameters: { program: server } };
}
