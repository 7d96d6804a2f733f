// A scripted PostgreSQL server with its data directory, for the agent's kit and tests.

import { type SystemCalls, systemCalls } from "systole/sdk";
import { createFakeWorld, type FakeWorld, type TruthfulService } from "systole/sdk/testing";
import type { Reading } from "../../plugins/agents/postgresql/reading.ts";
import { formatHistory, historyOf } from "../../plugins/agents/postgresql/wal.ts";
import { SOME_FILE } from "./system-calls-fake.ts";

const SIGNAL = "/data/standby.signal";
export const SEGMENT_BYTES = 1024 * 1024;

/** What a test can change. */
export interface FakeServer {
  /** Overrides of the server's state. */
  reading: Partial<Reading>;
  timeline: number;
  /** Lines of pg_controldata, by label. */
  readonly control: Record<string, string>;
  /** Where a promotion ends the replay. Default: at `applied`. */
  forkAt?: number;
  /** It accepts connections, and refuses the agent's. */
  isRefusing?: boolean;
  freeBytes: (path: string) => number;
  /** Inodes by path. Paths with the same one are the same file. */
  readonly inodes: Map<string, string>;
  /** The targets of symbolic links. */
  readonly links: Map<string, string>;
}

const READING = {
  database: "7",
  replay: "idle",
  offset: 500,
  applied: 500,
  isSettled: true,
  isStreaming: false,
  silenceMs: 0,
  hasTarget: false,
  isPinned: false,
  standbyNames: "",
  hasSlotLimit: false,
  hasManualNames: false,
  heldBytes: 0,
  listenAddresses: "*",
  clients: 0,
  maxClients: 97,
} as const;

/** The output of `pg_waldump --stats=record` for these counts of records. */
export function walStatistics(counts: Readonly<Record<string, number>>): string {
  const rows = Object.entries({ "Standby/RUNNING_XACTS": 2, ...counts, Total: 99 });
  return rows.map(([type, count]) => `${type.padEnd(40)} ${count} ( 50.00)   100 ( 50.00)\n`).join("");
}

/** `find DIRECTORY -maxdepth 1 -name *SUFFIX -printf ...`; any other search finds nothing. */
function find(files: ReadonlyMap<string, string>, [directory = "", , , , pattern = ""]: readonly string[]) {
  const prefix = `${directory.replace(/\/$/, "")}/`;
  const found = [...files].filter(([path]) => path.startsWith(prefix) && path.endsWith(pattern.slice(1)));
  return { stdout: found.map(([path, text]) => `${path.slice(prefix.length)}/${text.length}\n`).join("") };
}

/** In a segment of the WAL that no test has written, every record has 114 bytes. */
function diskOf(server: FakeServer, original: SystemCalls): Partial<SystemCalls> {
  return {
    freeBytes: async (path) => server.freeBytes(path),
    realPath: async (path) => server.links.get(path) ?? path,
    // The node has no files of its own there.
    listNames: async (path) => (path === "/data" ? [] : await original.listNames(path)),
    flush: async () => undefined,
    async status(path) {
      const inode = server.inodes.get(path);
      return inode === undefined ? await original.status(path) : { ...SOME_FILE, inode, bornAtMs: 34_567 };
    },
    readRange: async (path, range) =>
      (await original.readRange(path, range)) ??
      (/\/\w{24}$/.test(path) && range.length === 4 ? new Uint8Array(Uint32Array.of(114).buffer) : undefined),
  };
}

export function postgresWorld(): FakeWorld & { readonly server: FakeServer } {
  const server: FakeServer = {
    reading: {},
    timeline: 1,
    freeBytes: () => 1e9,
    inodes: new Map([["/data/global/pg_control", "12"]]),
    links: new Map(),
    control: {
      "Database system identifier": "7",
      "Latest checkpoint location": "0/100",
      "Latest checkpoint's TimeLineID": "1",
      "Minimum recovery ending location": "0/0",
      "WAL block size": "8192",
      "Bytes per WAL segment": `${SEGMENT_BYTES}`,
    },
  };
  const historyFile = (number: number) => `/data/pg_wal/${historyOf(number)}.history`;
  const reading = (): Reading => ({
    ...{ ...READING, slots: [], failoverSlots: [], unusedSlots: [], tablespaces: [], raised: [], links: [] },
    ...{ isPrimary: !world.files.has(SIGNAL), history: historyOf(server.timeline), ...server.reading },
  });

  const promote = (): void => {
    const fork = { history: historyOf(server.timeline), offset: server.forkAt ?? reading().applied };
    const text = formatHistory(world.files.get(historyFile(server.timeline)) ?? "", fork);
    do server.timeline += 1;
    while (world.files.has(historyFile(server.timeline)));
    world.files.set(historyFile(server.timeline), text);
  };
  const answer = (text: string): string => {
    if (text.includes("'isPrimary'")) return JSON.stringify(reading());
    if (text.includes("datallowconn")) return "";
    if (text.includes("pg_promote") && world.files.delete(SIGNAL)) promote();
    if (text.includes("pg_is_in_recovery"))
      return world.files.has(SIGNAL) ? "" : `${reading().history}\n${world.files.get(historyFile(server.timeline))}`;
    if (text.startsWith("SELECT name FROM"))
      return [...world.files.keys()].flatMap((path) => /pg_wal\/(\w{24})$/.exec(path)?.[1] ?? []).join("\n");
    return world.files.get(`/data/pg_wal/${/'(\w+\.history)'/.exec(text)?.[1]}`) ?? "";
  };
  const isUp = () => world.daemon()?.program === "/bin/postgres";

  const world: FakeWorld = createFakeWorld({
    files: { "/data/PG_VERSION": "15" },
    commands: {
      find: (args) => find(world.files, args),
      "/bin/postgres": () => ({}),
      "/bin/pg_waldump": () => ({ stdout: walStatistics({}) }),
      "/bin/pg_controldata": () => ({
        stdout: Object.entries(server.control).reduce((text, line) => `${text}${line.join(": ")}\n`, ""),
      }),
      "/bin/pg_isready": () => ({ code: isUp() ? 0 : 2 }),
      "/bin/psql": (args) =>
        isUp() && !server.isRefusing ? { stdout: answer(args.at(-1) ?? "") } : { code: 2, stderr: "no session" },
    },
  });

  /** A server that runs is ready at once, and says so in its lock file. */
  const context: FakeWorld["context"] = (params, options) => {
    const ctx = world.context(params, options);
    const readText = async (path: string) =>
      path === "/data/postmaster.pid" && isUp()
        ? `${(await ctx.daemon.adopt()).identity?.pid}${"\n".repeat(7)}ready   \n`
        : await ctx.fs.readText(path);
    return { ...ctx, fs: { ...ctx.fs, readText, ...diskOf(server, systemCalls(ctx)) } };
  };
  return { ...world, context, server };
}

/** The same for the conformance kit. */
export function postgresService(): TruthfulService {
  const world = postgresWorld();
  return {
    world,
    state: () => (world.daemon() === undefined ? "stopped" : world.files.has(SIGNAL) ? "running" : "promoted"),
    busy() {
      world.server.isRefusing = true;
    },
    save() {},
  };
}
