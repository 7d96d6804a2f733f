// A Redis server in memory.

import { AgentError } from "systole/sdk";
import { createFakeWorld, type FakeWorld, type FakeWorldOptions, type TruthfulService } from "systole/sdk/testing";

export interface FakeRedis {
  /** Host and port; undefined for a primary. */
  upstream: string | undefined;
  /** Known only for a server that the cluster has not started. */
  pid?: number | undefined;
  configuration?: string | undefined;
  isStreaming: boolean;
  silenceSeconds: number;
  isLoading: boolean;
  replicationId: string;
  offset: number;
  /** The offset at its last promotion. */
  forkOffset: number;
  /** The replication id before it. */
  formerId?: string;
  hasSaveFailed?: boolean;
  /** Unless it is "0", the memory is full. */
  maxMemory: string;
  keys: number;
  /** The size of its append-only file, if it has one. */
  fileBytes?: number;
  /** The code of the function library. */
  library: string;
  /** The acknowledged offsets of its replicas, by address. */
  replicas: Record<string, number>;
  /** Commands that it does not know. */
  renamed: readonly string[];
  /** Its error reply to every command. */
  refusal: string | undefined;
  /** What CONFIG GET reads, besides maxmemory. */
  readonly settings: Record<string, string>;
  /** Called after each of the `commands`. */
  onCommand?: (name: string) => void;
  /** The accepted commands, except reads and logins. */
  readonly commands: string[];
}

let replicationIds = 0;

export function newReplicationId(): string {
  replicationIds += 1;
  return replicationIds.toString(16).padStart(40, "0");
}

function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}

function info(redis: FakeRedis): string {
  const [host, port] = redis.upstream?.split(" ") ?? [];
  const replicas = Object.entries(redis.replicas).map(
    ([address, offset], index) => `slave${index}:ip=${address},port=6379,state=online,offset=${offset},lag=0`,
  );
  return [
    "redis_version:7.0.15",
    `process_id:${redis.pid}`,
    `config_file:${redis.configuration}`,
    `loading:${Number(redis.isLoading)}`,
    "loading_loaded_perc:42.50",
    `role:${host === undefined ? "master" : "slave"}`,
    `master_host:${host}`,
    `master_port:${port}`,
    `master_link_status:${redis.isStreaming ? "up" : "down"}`,
    `master_last_io_seconds_ago:${redis.silenceSeconds}`,
    `slave_repl_offset:${redis.offset}`,
    ...replicas,
    `master_replid:${redis.replicationId}`,
    `master_repl_offset:${redis.offset}`,
    `second_repl_offset:${redis.forkOffset + 1}`,
    `master_replid2:${redis.formerId}`,
    `rdb_last_bgsave_status:${redis.hasSaveFailed ? "err" : "ok"}`,
    `repl_backlog_active:${Number(redis.offset > 0)}`,
    `aof_enabled:${Number(redis.fileBytes !== undefined)}`,
    `aof_current_size:${redis.fileBytes}`,
    `db0:keys=${redis.keys},expires=0`,
  ].join("\r\n");
}

function execute(redis: FakeRedis, [name = "", ...words]: readonly string[]): string {
  if (redis.refusal !== undefined) return `-${redis.refusal}\r\n`;
  if (redis.renamed.includes(name)) return `-ERR unknown command '${name}'\r\n`;
  if (name === "INFO") return bulk(info(redis));
  if (name === "AUTH" || name === "PING") return "+OK\r\n";
  if (redis.isLoading) return "-LOADING Redis is loading the dataset in memory\r\n";
  if (name === "FUNCTION" && words[0] === "LIST") return `*1\r\n*2\r\n${bulk("library_code")}${bulk(redis.library)}`;
  if (name === "FUNCTION" && redis.maxMemory !== "0") return "-OOM command not allowed\r\n";
  if (name === "CONFIG" && words.join() === "GET,maxmemory")
    return `*2\r\n${bulk("maxmemory")}${bulk(redis.maxMemory)}`;
  if (name === "CONFIG" && words[1] === "maxmemory") redis.maxMemory = words[2] ?? "";
  const [verb, setting = "", value = ""] = words;
  if (name === "CONFIG" && verb === "GET") return `*2\r\n${bulk(setting)}${bulk(redis.settings[setting] ?? "")}`;
  if (name === "CONFIG") redis.settings[setting] = value;
  redis.commands.push([name, ...words].join(" "));
  redis.onCommand?.(name);
  if (name === "FUNCTION") redis.library = words.at(-1) ?? "";
  if (name === "REPLICAOF") {
    redis.isStreaming = false;
    redis.upstream = words[0] === "NO" ? undefined : words.join(" ");
    if (redis.upstream === undefined) redis.replicationId = newReplicationId();
  }
  return "+OK\r\n";
}

/** A node whose server responds while the daemon runs. A new process keeps the data that the test has set. */
export function redisWorld(options: FakeWorldOptions = {}): { readonly world: FakeWorld; readonly redis: FakeRedis } {
  const redis: FakeRedis = {
    upstream: "127.0.0.1 1",
    isStreaming: false,
    silenceSeconds: 0,
    isLoading: false,
    replicationId: newReplicationId(),
    offset: 0,
    forkOffset: -2,
    maxMemory: "0",
    keys: 0,
    library: "",
    replicas: {},
    renamed: [],
    refusal: undefined,
    settings: {},
    commands: [],
  };
  let running: unknown;
  const serve = (bytes: Uint8Array): Uint8Array[] => {
    const daemon = world.daemon();
    if (daemon === undefined) throw new AgentError("generic", "ECONNREFUSED", { systemCode: "ECONNREFUSED" });
    if (daemon !== running) Object.assign(redis, { upstream: daemon.args.slice(-2).join(" "), isStreaming: false });
    running = daemon;
    redis.pid = world.processes[0]?.identity.pid;
    redis.configuration = daemon.args[0];
    const commands = new TextDecoder().decode(bytes).split(/\*\d+\r\n/);
    return commands.slice(1).map((command) => {
      const words = [...command.matchAll(/\$\d+\r\n([^\r]*)\r\n/g)].map(([, word = ""]) => word);
      return new TextEncoder().encode(execute(redis, words));
    });
  };
  const world = createFakeWorld({
    ...options,
    commands: { find: () => ({}), ...options.commands },
    streams: { "127.0.0.1:6379": serve, "127.0.0.1:6380": serve },
  });
  return { world, redis };
}

/** The same for the conformance kit. */
export function redisService(): TruthfulService {
  const { world, redis } = redisWorld();
  return {
    world,
    state: () => (world.daemon() === undefined ? "stopped" : redis.upstream === undefined ? "promoted" : "running"),
    busy(how) {
      redis.refusal = how === "login" ? "NOAUTH Authentication required." : "ERR max number of clients reached";
    },
    save() {},
  };
}
