// A program for the client's machine: `application.ts CLIENT...`. It keeps connections to the virtual IP, with the
// default settings of their libraries, and prints the name of a client whenever that has done some work.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { Client, Pool } from "pg";
import { CONSUMER_SLOT, PASSWORD, POSTGRESQL_BIN, VIRTUAL_IP } from "./database.ts";

const WORK_PAUSE_MS = 25;
/** That of a systemd unit with `Restart=always`. */
const RESTART_MS = 100;
const POOL_SIZE = 3;
const LOGIN = { host: VIRTUAL_IP, user: "application", password: PASSWORD, database: "postgres" };

const ignore = (): void => {};

async function repeat(pauseMs: number, work: () => Promise<unknown>): Promise<void> {
  for (; ; await sleep(pauseMs)) await work().catch(ignore);
}

/** A pool works only if all its connections do. */
async function useAll(requests: readonly Promise<unknown>[], report: () => void): Promise<void> {
  if ((await Promise.allSettled(requests)).every(({ status }) => status === "fulfilled")) report();
}

function connectRedis(): Redis {
  return new Redis({ host: VIRTUAL_IP, username: LOGIN.user, password: PASSWORD }).on("error", ignore);
}

/** The pool writes what the other clients wait for. */
const CLIENTS = {
  async "pg-pool"(report) {
    const pool = new Pool(LOGIN).on("error", ignore);
    const write = () => pool.query("SELECT pg_logical_emit_message(true, 'news', ''), pg_notify('news', '')");
    await repeat(WORK_PAUSE_MS, () => useAll(Array.from({ length: POOL_SIZE }, write), report));
  },

  "pg-subscriber": (report) =>
    repeat(RESTART_MS, async () => {
      const client = new Client(LOGIN).on("error", ignore).on("notification", report);
      await client.connect();
      await Promise.all([client.query("LISTEN news"), once(client, "end")]);
    }),

  // Its own loop waits 5 s, and does not create the slot that a new primary lacks.
  "logical-consumer": (report) =>
    repeat(RESTART_MS, async () => {
      const server = ["-h", VIRTUAL_IP, "-U", "postgres", "-d", "postgres"];
      const stream = ["--slot", CONSUMER_SLOT, "--create-slot", "--if-not-exists", "--start", "--no-loop", "-f", "-"];
      const command = ["--pdeathsig", "KILL", `${POSTGRESQL_BIN}/pg_recvlogical`, ...server, ...stream];
      const env = { ...process.env, PGPASSWORD: PASSWORD };
      const consumer = spawn("setpriv", command, { env, stdio: ["ignore", "pipe", "ignore"] });
      consumer.stdout.on("data", report);
      await once(consumer, "close");
    }),

  async "redis-pool"(report) {
    const pool = Array.from({ length: POOL_SIZE }, connectRedis);
    const write = (redis: Redis) => Promise.all([redis.rpush("jobs", "job"), redis.publish("news", "item")]);
    await repeat(WORK_PAUSE_MS, () => useAll(pool.map(write), report));
  },

  async "redis-subscriber"(report) {
    await connectRedis().on("message", report).subscribe("news");
  },

  async "redis-blocked-reader"(report) {
    const redis = connectRedis();
    await repeat(0, () => redis.blpop("jobs", 0).then(report));
  },
} satisfies Record<string, (report: () => void) => Promise<void>>;

export type ClientName = keyof typeof CLIENTS;

process.stdin.on("end", () => process.exit()).resume();
for (const [name, run] of Object.entries(CLIENTS))
  if (process.argv.includes(name)) void run(() => process.stdout.write(`${name}\n`));
