// Starts the node of this machine after its files were written: by systemd where it has the unit, and in the background otherwise.

import { spawn, spawnSync } from "node:child_process";
import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type ApiClient, connectApi } from "../../../client/connection.ts";
import type { NodeConfig } from "../../../node/config/config.ts";
import { EXIT } from "../../../os/errors.ts";
import { DEFAULT_FOLDER } from "../../../os/paths.ts";
import { CliFailure } from "../../failure.ts";

/** A node starts within seconds. Only the command gives up: the node is left running. */
const START_TIMEOUT_MS = 60_000;
const LOOK_EVERY_MS = 100;
const LOG_LINES = 5;

/** A node that answers. */
export interface StartedNode {
  readonly client: ApiClient;
  /** How it was started, in words. */
  readonly how: string;
}

/**
 * Starts it, and waits until it answers.
 * @throws CliFailure with its last words when it does not.
 */
export async function startThisNode(config: NodeConfig): Promise<StartedNode> {
  const log = join(config.baseDirectory, "node.log");
  const hasUnit = config.file === join(DEFAULT_FOLDER, "node.json") && existsSync("/run/systemd/system");
  const byUnit = hasUnit && spawnSync("systemctl", ["enable", "--now", "systole"], { stdio: "ignore" }).status === 0;
  const how = byUnit
    ? `It runs as the unit "systole", and starts with the machine.`
    : `It runs in the background and writes to ${log}. After a restart of the machine: systole node ${config.file}`;
  const hasEnded = byUnit ? () => false : startInBackground(config.file, log);
  const untilMs = performance.now() + START_TIMEOUT_MS;
  while (performance.now() < untilMs && !hasEnded()) {
    const client = await connectApi(config.socket).catch(() => undefined);
    if (client !== undefined) return { client, how };
    await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
  }
  const last = byUnit || !existsSync(log) ? [] : readFileSync(log, "utf8").trimEnd().split("\n").slice(-LOG_LINES);
  const where = byUnit ? "journalctl -u systole" : log;
  throw new CliFailure(
    "not-running",
    EXIT.unavailable,
    `The files are written, but the node does not start. Its log says why: ${where}`,
    last,
  );
}

/** Whether it has ended. */
function startInBackground(file: string, log: string): () => boolean {
  const output = openSync(log, "a", 0o600);
  const program = process.argv[1] ?? "";
  const words = [...process.execArgv, program, "node", file];
  const child = spawn(process.execPath, words, { detached: true, stdio: ["ignore", output, output] });
  closeSync(output);
  child.unref();
  return () => child.exitCode !== null || child.signalCode !== null;
}
