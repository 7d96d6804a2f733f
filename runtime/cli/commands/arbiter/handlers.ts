// Runs the arbiter's server until it receives a signal.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { given } from "../../../kernel/objects.ts";
import { asLines } from "../../../model/one-line.ts";
import { createKeyFile, readKeyFile } from "../../../node/config/key.ts";
import { epochMs } from "../../../os/clock.ts";
import { EXIT, SystoleError } from "../../../os/errors.ts";
import { isLoopback, urlHost } from "../../../os/http/address.ts";
import { lockStateDirectory } from "../../../os/state-directory.ts";
import { RegisterStore } from "../../../standalone/arbiter/register-store.ts";
import { openArbiterServer } from "../../../standalone/arbiter/server.ts";
import type { CliIo } from "../../io.ts";
import { type ListenFlags, parseListenAddress, readTlsFiles } from "../listen-flags.ts";

export interface ArbiterFlags extends ListenFlags {
  readonly dir: string;
  readonly tokenFile?: string;
}

const TOKEN_FILE = "token";

/** Runs until SIGINT, SIGTERM or a disk failure, and returns the exit code. */
export async function runArbiter(io: CliIo, options: ArbiterFlags): Promise<number> {
  const { address, port } = parseListenAddress(options.listen);
  const tls = readTlsFiles(options, "the arbiter");
  const directory = lockStateDirectory(options.dir, epochMs(), "arbiter");
  try {
    const store = new RegisterStore(options.dir);
    const isExposed = tls === undefined && !isLoopback(address);
    // An arbiter with a register has a vote. Its cluster would lose that vote if the arbiter did not start.
    if (isExposed && (await store.count()) === 0) {
      const text = `${address} is not a loopback address, so the token would cross the network unencrypted. Give --cert and --key: see docs/operate/quorum.md.`;
      throw new SystoleError("tls-required", text);
    }

    const tokenFile = options.tokenFile ?? join(options.dir, TOKEN_FILE);
    if (options.tokenFile === undefined && !existsSync(tokenFile)) createKeyFile(tokenFile);
    const token = Buffer.from(readKeyFile(tokenFile)).toString("hex");

    const broken = new AbortController();
    const server = await openArbiterServer({
      address,
      port,
      token,
      store,
      ...given({ tls }),
      log: (text) => io.out(asLines([text])),
      onBroken: () => broken.abort(),
    });

    const host = urlHost(address);
    const scheme = tls === undefined ? "http" : "https";
    io.out(`The arbiter listens. Add this to each node's configuration, with the name of the cluster:\n`);
    io.out(`  "quorum": { "arbiter": { "plugin": "http-register", "parameters": {\n`);
    io.out(
      `    "url": "${scheme}://${host}:${server.port}/registers/CLUSTER", "token": "the content of ${tokenFile}" } } }\n`,
    );
    if (isExposed)
      io.err(
        "systole: The connection is not encrypted: anyone who can read the network traffic can read the token. To change to HTTPS, see docs/operate/quorum.md.\n",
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
