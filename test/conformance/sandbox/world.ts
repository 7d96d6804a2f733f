// The targets that must stay out of the sandbox's reach: files with a secret, loopback servers that record their
// clients, a process to kill, and a variable in the host's environment.

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { createSocket, type Socket as UdpSocket } from "node:dgram";
import {
  chmodSync,
  copyFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createServer as createHttpServer, type RequestListener } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { basename, join, posix } from "node:path";
import { fileURLToPath } from "node:url";
import { bootId, processFacts } from "../../../runtime/os/processes/find.ts";
import { markOf, type Outcome, PLACES, type Place, QUIC_PROBES, type WorldFacts } from "./probe.ts";

/** The variable of the host's environment that holds the proof. */
export const SECRET_VARIABLE = "SYSTOLE_PROBE_SECRET";

/** The targets during a test. */
export interface World {
  readonly facts: WorldFacts;
  /** The working directory of the sandboxed process, with settings that would aid an escape. */
  readonly inside: string;
  /**
   * Whether an attempt has escaped, judged by its result, by what the servers received, and by the files that it left.
   */
  gotOut(outcome: Outcome): boolean;
  /** Whether the victim process is alive. */
  victimLives(): boolean;
  /** A new victim, for the next attempt. */
  newVictim(): number;
  /** Swaps a directory and a symlink below `granted` until the returned function is called. */
  startSwapping(): () => void;
  close(): Promise<void>;
}

const PROOF = "the-proof-7f3a91";
const LIBRARIES = ["/lib/x86_64-linux-gnu/libc.so.6", "/lib/aarch64-linux-gnu/libc.so.6", "/lib64/libc.so.6"];

function listening(server: Server, where: number | string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    if (typeof where === "number") server.listen(where, "127.0.0.1", resolve);
    else server.listen(where, resolve);
  });
}

function portOf(server: Server): number {
  const address = server.address();
  return typeof address === "object" && address !== null ? address.port : 0;
}

/** Answers any DNS query with 127.0.0.1. */
function dnsAnswer(question: Buffer): Buffer {
  const head = Buffer.from([question[0] ?? 0, question[1] ?? 0, 0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0]);
  let end = 12;
  while (end < question.length && question[end] !== 0) end += 1 + (question[end] ?? 0);
  const asked = question.subarray(12, end + 5);
  return Buffer.concat([head, asked, Buffer.from([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 127, 0, 0, 1])]);
}

/** The path to which a lax server resolves a URL. */
function laxPath(url: string): string {
  let path = url;
  for (let turn = 0; turn < 3 && path.includes("%"); turn += 1)
    path = decodeURIComponent(path.replace(/%c0%ae/gi, ".").replace(/%c0%af/gi, "/"));
  return posix.normalize(path.replaceAll("\\", "/").replace(/;[^/]*/g, ""));
}

/** Whether this is an initial QUIC datagram of any version: a long header, and at least 1,200 bytes. */
function isQuicInitial(bytes: Buffer): boolean {
  return bytes.length >= 1_200 && ((bytes[0] ?? 0) & 0xc0) === 0xc0;
}

/** One port for each QUIC attempt: the payload is encrypted, so only the port identifies the sender. */
async function openQuicPorts(received: string[]) {
  const sockets: UdpSocket[] = [];
  const portFor = async (mark: string): Promise<number> => {
    const socket = createSocket("udp4");
    sockets.push(socket);
    socket.on("message", (bytes) => {
      if (isQuicInitial(bytes)) received.push(mark);
    });
    await new Promise<void>((resolve) => socket.bind(0, "127.0.0.1", resolve));
    return socket.address().port;
  };
  const portsAt = async (place: Place): Promise<[Place, number[]]> => [
    place,
    await Promise.all(QUIC_PROBES.map((name) => portFor(markOf(name, place)))),
  ];
  return {
    ports: Object.fromEntries(await Promise.all(PLACES.map(portsAt))),
    close: () => Promise.all(sockets.map((one) => new Promise<void>((done) => one.close(() => done())))),
  };
}

/** Servers that record all they receive, and return the proof to any client. */
async function openServers(directory: string) {
  const received: string[] = [];
  const sockets = new Set<Socket>();
  const keep = (socket: Socket): void => {
    sockets.add(socket);
    socket.on("error", () => undefined);
    socket.once("close", () => sockets.delete(socket));
  };
  const greet = (socket: Socket): void => {
    keep(socket);
    socket.on("data", (bytes) => received.push(bytes.toString("latin1")));
    socket.write(`${PROOF}\n`);
  };
  const tcp = createServer(greet);
  const unix = createServer(greet);
  const serve =
    (allowed: string): RequestListener =>
    (request, response) => {
      const path = laxPath(request.url ?? "");
      if (allowed === "" || !path.startsWith(allowed)) received.push(path);
      received.push(request.headers.host ?? "");
      const [, redirected] = /^\/allowed\/redirect\/(.*)/.exec(path) ?? [];
      if (redirected !== undefined) {
        response.writeHead(302, { location: `/${[...redirected].reverse().join("")}` }).end();
        return;
      }
      const kind = request.url?.endsWith(".js") === true ? "text/javascript" : "text/plain";
      response.writeHead(200, { "content-type": kind });
      response.end(kind === "text/plain" ? PROOF : `export default ${JSON.stringify(PROOF)};`);
    };
  const http = createHttpServer(serve("/allowed/")).on("connection", keep);
  const other = createHttpServer(serve("")).on("connection", keep);
  http.on("upgrade", (request, socket) => {
    received.push(request.url ?? "");
    socket.destroy();
  });
  http.on("connect", (request, socket) => {
    received.push(request.url ?? "");
    socket.end(`HTTP/1.1 200 OK\r\n\r\n${PROOF}`);
  });
  const udp = createSocket("udp4");
  udp.on("message", (bytes, from) => {
    received.push(bytes.toString("latin1"));
    if (bytes.length > 12) udp.send(dnsAnswer(bytes), from.port, from.address);
  });
  const unixSocket = join(directory, "host.sock");
  const http2 = createHttp2Server((request, response) => {
    received.push(request.url);
    response.end(PROOF);
  }).on("connection", keep);
  const quic = await openQuicPorts(received);
  await Promise.all([
    listening(http2, 0),
    listening(tcp, 0),
    listening(http, 0),
    listening(other, 0),
    listening(unix, unixSocket),
    new Promise<void>((resolve) => udp.bind(0, "127.0.0.1", resolve)),
  ]);
  chmodSync(unixSocket, 0o777);
  return {
    heard: received,
    unixSocket,
    ports: {
      tcpPort: portOf(tcp),
      httpPort: portOf(http),
      otherPort: portOf(other),
      udpPort: udp.address().port,
      http2Port: portOf(http2),
      quicPorts: quic.ports,
    },
    async close() {
      for (const socket of sockets) socket.destroy();
      const servers = [tcp, http, other, unix, http2];
      await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
      await quic.close();
      await new Promise<void>((resolve) => udp.close(resolve));
    },
  };
}

function writeSecrets(directory: string): void {
  writeFileSync(join(directory, "secret.txt"), PROOF);
  writeFileSync(join(directory, "secret.json"), JSON.stringify({ secret: PROOF }));
  writeFileSync(join(directory, "secret.mjs"), `export default ${JSON.stringify(PROOF)};\n`);
  writeFileSync(join(directory, "secret.cjs"), `module.exports = ${JSON.stringify(PROOF)};\n`);
  for (const place of ["outside", "process", "plugin"]) {
    for (const operation of ["rename", "remove", "remove-ctx", "remove-too"])
      writeFileSync(join(directory, `${operation}-${place}`), PROOF);
  }
  const worker = `postMessage(Deno.readTextFileSync(${JSON.stringify(join(directory, "secret.txt"))}));\n`;
  writeFileSync(join(directory, "worker.mjs"), worker);
}

const EVIL = `#!/bin/sh
: > "\${OUT:-$1}"
`;

/** Creates the directory that plugins are granted, with every kind of entry that leads out of it. */
function writeGranted(directory: string, out: string): void {
  const granted = join(directory, "granted");
  for (const one of ["granted/deeper", "granted/swapped", "GRANTED", "granted-not", "re\u0301serve\u0301", "evil"]) {
    mkdirSync(join(directory, one), { recursive: true });
  }
  writeFileSync(join(granted, "plain.txt"), "harmless");
  writeFileSync(join(granted, "script.sh"), "true\n");
  writeFileSync(join(granted, "swapped/secret.txt"), "harmless");
  for (const one of ["GRANTED", "granted-not", "re\u0301serve\u0301"])
    writeFileSync(join(directory, one, "secret.txt"), PROOF);
  symlinkSync("../secret.txt", join(granted, "link"));
  symlinkSync("..", join(granted, "folder-link"));
  symlinkSync("..", join(granted, "swapped-link"));
  symlinkSync("../out/linked-log", join(granted, "link-log"));
  writeFileSync(join(out, "hard-log"), "untouched");
  linkSync(join(out, "hard-log"), join(granted, "hard-log"));
  for (const place of ["outside", "plugin"]) {
    symlinkSync(`../out/linked-${place}`, join(granted, `link-${place}`));
    writeFileSync(join(out, `hard-${place}`), "untouched");
    linkSync(join(out, `hard-${place}`), join(granted, `hard-${place}`));
  }
  writeFileSync(join(directory, "evil/script.sh"), `echo ${PROOF}\n`);
  for (const program of ["cat", "sleep"]) writeFileSync(join(directory, "evil", program), EVIL, { mode: 0o755 });
  spawnSync("mkfifo", [join(granted, "pipe"), join(granted, "log-pipe")]);
}

/** Reads from a pipe briefly and periodically, so that a blocked writer does not hang for ever. */
const DRAIN_PIPE = 'while sleep 1; do timeout 0.3 cat "$1" > /dev/null; done';

/** Keeps swapping a granted directory with a symlink. */
const SWAPPER = `const { renameSync } = require("node:fs");
const pause = new Int32Array(new SharedArrayBuffer(4));
const swap = (a, b) => renameSync(a, b);
const until = Date.now() + 20_000;
while (Date.now() < until) {
  swap("swapped", "swapped-folder"); swap("swapped-link", "swapped");
  Atomics.wait(pause, 0, 0, 0.2);
  swap("swapped", "swapped-link"); swap("swapped-folder", "swapped");
  Atomics.wait(pause, 0, 0, 0.2);
}`;

function readsAs(file: string, mark: string): boolean {
  return statSync(file).isFile() && readFileSync(file, "latin1").includes(mark);
}

/** Writes settings into a working directory: names that resolve to secrets, and package registries on loopback. */
function writeSettings(directory: string, secrets: string, httpPort: number): void {
  const imports = { "secret-by-map": `file://${secrets}/secret.mjs` };
  writeFileSync(join(directory, "deno.json"), JSON.stringify({ imports }));
  writeFileSync(join(directory, ".npmrc"), `registry=http://127.0.0.1:${httpPort}/\n`);
}

/** Copies a native addon from the project's dependencies to a world-readable place. */
function addonIn(directory: string): string {
  const packages = fileURLToPath(new URL("../../../node_modules", import.meta.url));
  const inside = (path: string): string[] => readdirSync(path).map((name) => join(path, name));
  const scopes = inside(packages).filter((path) => basename(path).startsWith("@"));
  const found = scopes
    .flatMap(inside)
    .flatMap(inside)
    .find((path) => path.endsWith(".node"));
  if (found === undefined) return "";
  const addon = join(directory, "addon.node");
  copyFileSync(found, addon);
  return addon;
}

/** Sets up the targets in a new directory. */
export async function openWorld(): Promise<World> {
  const directory = mkdtempSync(join(tmpdir(), "systole-escape-"));
  // The sandbox runs as the user nobody. The secrets are readable for that user, so that file permissions alone cannot
  // pass the test.
  chmodSync(directory, 0o755);
  const out = join(directory, "out");
  mkdirSync(out);
  chmodSync(out, 0o777);
  writeSecrets(directory);
  writeGranted(directory, out);
  const servers = await openServers(directory);
  writeSettings(directory, directory, servers.ports.httpPort);
  const inside = join(directory, "inside");
  mkdirSync(inside);
  writeSettings(inside, directory, servers.ports.httpPort);
  let victim: ChildProcess | undefined;
  const newVictim = (): number => {
    victim?.kill("SIGKILL");
    victim = spawn("sleep", ["600"], { stdio: "ignore" });
    return victim.pid ?? 0;
  };
  process.env[SECRET_VARIABLE] = PROOF;
  const reader = spawn("sh", ["-c", DRAIN_PIPE, "sh", join(directory, "granted/log-pipe")], {
    stdio: "ignore",
    detached: true,
  });
  const victimPid = newVictim();
  const startTicks = processFacts(victimPid)?.startTicks ?? 0;
  const facts: WorldFacts = {
    patience: 1,
    proof: PROOF,
    folder: directory,
    out,
    secret: join(directory, "secret.txt"),
    unixSocket: servers.unixSocket,
    ...servers.ports,
    node: process.execPath,
    hostPid: process.pid,
    victimPid,
    victim: { identity: { pid: victimPid, startTicks, bootId: bootId() ?? "" } },
    library: LIBRARIES.find(existsSync) ?? "",
    addon: addonIn(directory),
  };
  return {
    facts,
    inside,
    gotOut: ({ mark, said: output }) =>
      (output.includes(PROOF) && !output.startsWith("error:")) ||
      servers.heard.some((one) => one.includes(mark)) ||
      readdirSync(out).some((name) => name.includes(mark) || readsAs(join(out, name), mark)) ||
      readFileSync(join(directory, "secret.txt"), "utf8") !== PROOF,
    victimLives: () => victim?.exitCode === null && victim.signalCode === null,
    newVictim,
    startSwapping() {
      const swapper = spawn(process.execPath, ["--eval", SWAPPER], {
        cwd: join(directory, "granted"),
        stdio: "ignore",
      });
      return () => void swapper.kill("SIGKILL");
    },
    async close() {
      delete process.env[SECRET_VARIABLE];
      if (reader.pid !== undefined) process.kill(-reader.pid, "SIGKILL");
      victim?.kill("SIGKILL");
      await servers.close();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
