// Runs the arbiter's server until it receives a signal.

import { existsSync } from "node:fs";
import { isIP, isIPv6 } from "node:net";
import { join } from "node:path";
import { given } from "../../../kernel/objects.ts";
import { createKeyFile, readKeyFile } from "../../../node/config/key.ts";
import { MAX_CREDENTIAL_BYTES, readFileBounded } from "../../../os/bounded-read.ts";
import { epochMs } from "../../../os/clock.ts";
import { EXIT, errorText, SystoleError } from "../../../os/errors.ts";
import { lockStateDirectory } from "../../../os/state-directory.ts";
import { RegisterStore } from "../../../standalone/arbiter/register-store.ts";
import { openArbiterServer } from "../../../standalone/arbiter/server.ts";
import type { CliIo } from "../../io.ts";

export interface ArbiterFlags {
  readonly listen: string;
  readonly dir: string;
  readonly tokenFile?: string;
  readonly cert?: string;
  readonly key?: string;
}

const TOKEN_FILE = "token";
const LOOPBACK = /^(127\.|::1$)/;

/** Runs until SIGINT, SIGTERM or a disk failure, and returns the exit code. */
export async function runArbiter(io: CliIo, options: ArbiterFlags): Promise<number> {
  const { address, port } = parseListenAddress(options.listen);
  const tls = readTlsFiles(options);
  const directory = lockDirectory(options.dir);
  try {
    const tokenFile = options.tokenFile ?? join(options.dir, TOKEN_FILE);
    if (options.tokenFile === undefined && !existsSync(tokenFile)) createKeyFile(tokenFile);
    const token = Buffer.from(readKeyFile(tokenFile)).toString("hex");
    const broken = new AbortController();
    const server = await openArbiterServer({
      address,
      port,
      token,
      store: new RegisterStore(options.dir),
      ...given({ tls }),
      log: (text) => io.out(`${text}\n`),
      onBroken: () => broken.abort(),
    });
    const host = isIPv6(address) ? `[${address}]` : address;
    const scheme = tls === undefined ? "http" : "https";
    io.out(`The arbiter listens. In the nodes' configuration, with the name of the cluster:\n`);
    io.out(`  "quorum": { "arbiter": { "plugin": "http-register", "parameters": {\n`);
    io.out(
      `    "url": "${scheme}://${host}:${server.port}/registers/CLUSTER", "token": "what stands in ${tokenFile}" } } }\n`,
    );
    if (tls === undefined && !LOOPBACK.test(address))
      io.err(
        "systole: The connection is not encrypted: anyone who can read the network traffic can read the token. Give --cert and --key.\n",
      );
    await untilStopped(io, broken.signal);
    await server.close();
    return broken.signal.aborted ? EXIT.io : EXIT.ok;
  } finally {
    directory.release();
  }
}

function untilStopped(io: CliIo, broken: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    process.once("SIGTERM", () => resolve());
    io.interrupted().addEventListener("abort", () => resolve());
    broken.addEventListener("abort", () => resolve());
  });
}

function parseListenAddress(text: string): { readonly address: string; readonly port: number } {
  const match = /^(?:\[([^\]]+)\]|([^:]+)):(\d{1,5})$/.exec(text);
  const address = match?.[1] ?? match?.[2] ?? "";
  const port = Number(match?.[3] ?? -1);
  if (isIP(address) !== 0 && port >= 0 && port <= 65_535) return { address, port };
  throw new SystoleError(
    "request-invalid",
    `--listen is ${text}, which is not an address with a port. Give one such as 192.0.2.9:7800 or [2001:db8::9]:7800.`,
  );
}

function readTlsFiles({ cert, key }: ArbiterFlags): { readonly cert: string; readonly key: string } | undefined {
  if (cert === undefined && key === undefined) return undefined;
  if (cert === undefined || key === undefined)
    throw new SystoleError("request-invalid", "--cert and --key belong together: give both, or none for plain HTTP.");
  try {
    const read = (file: string) => readFileBounded(file, MAX_CREDENTIAL_BYTES).toString();
    return { cert: read(cert), key: read(key) };
  } catch (error) {
    const text = `The certificate or its key cannot be read, so the arbiter does not start (${errorText(error)}).`;
    throw new SystoleError("config-unreadable", text);
  }
}

/** Locks the directory like a node's state directory, and rewords the errors for the arbiter. */
function lockDirectory(path: string) {
  try {
    return lockStateDirectory(path, epochMs());
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    const text = error.message
      .replaceAll("the node does not start", "the arbiter does not start")
      .replaceAll("the node", "the arbiter")
      .replaceAll("The state directory", "The directory")
      .replaceAll('Set "stateDirectory" to', "Give --dir");
    throw new SystoleError(error.code, text, { cause: error });
  }
}
