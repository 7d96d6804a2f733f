// Narrows responses to what the client's release can parse.
//
// A client states its feature level, the number for what its release can do, in its requests. Such a client ignores
// unknown members. A client that states none has level 1 or 4 (released.ts), and the requests of those two look the
// same. So its level is guessed:
// - A client that uses a method which level 1 lacks has level 4 from then on.
// - Until then, the `systole` command gets responses of level 1, because that of level 1 would reject any others. The
//   command of level 4 uses a newer method before it needs a newer member.
// - Any other program gets responses of level 4, so that none loses a member that it reads.

import { readFile } from "node:fs/promises";
import { basename } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { FEATURES } from "../kernel/release.ts";
import { concurrencyLimit } from "../os/concurrency.ts";
import { API_LIMITS } from "../protocol/control/schema.ts";
import { narrow, variantOf } from "../protocol/control/shape.ts";
import { RELEASED_PUSHES, RELEASED_RESPONSES } from "./released.ts";

/** The methods whose responses differ between levels 1 and 4. */
const AMBIGUOUS: ReadonlySet<string> = new Set(["status", "plugin-list", "plugin-offer"]);
const COMMAND = /^systole(\.mjs)?$/;
/** Reading /proc/PID/cmdline blocks while that process is stuck on its memory. A response must not wait for it. */
const COMMAND_LINE_TIMEOUT_MS = 1_000;

/** The feature level of one connection. */
export class ClientLevel {
  readonly #isCommand: () => Promise<boolean>;
  #command: Promise<boolean> | undefined;
  #level = 1;

  /** `isCommand`: whether the client is the `systole` command, or may be. */
  constructor(isCommand: () => Promise<boolean>) {
    this.#isCommand = isCommand;
  }

  /** Infers the level from a request. */
  observe(method: string, statedLevel = 1): void {
    this.#level = Math.max(this.#level, statedLevel, RELEASED_RESPONSES[1].has(method) ? 1 : 4);
  }

  async narrowResult(method: string, result: unknown): Promise<unknown> {
    if (this.#level >= FEATURES.tolerantClients) return result;
    if (this.#level === 1 && AMBIGUOUS.has(method)) {
      this.#command ??= this.#isCommand();
      if (!(await this.#command)) this.#level = 4;
    }
    const shape = this.#level === 1 ? undefined : RELEASED_RESPONSES[4].get(method);
    return narrow(shape ?? RELEASED_RESPONSES[1].get(method), result);
  }

  /** Undefined for a kind of push that the client does not know. */
  narrowPush(push: unknown): unknown {
    if (this.#level >= FEATURES.tolerantClients) return push;
    const shape = variantOf(RELEASED_PUSHES, push);
    return shape && narrow(shape, push);
  }
}

/**
 * A process can make the read of its command line hang. Reading only one at a time leaves the other I/O threads to the
 * store.
 */
const oneAtATime = concurrencyLimit(1);
let waiting = 0;

/**
 * Whether that process runs the `systole` command. True when that cannot be found out, since every client can read
 * level 1.
 */
export async function runsCommand(pid: number | undefined): Promise<boolean> {
  if (pid === undefined || waiting >= API_LIMITS.readers + API_LIMITS.clients) return true;
  waiting += 1;
  const read = oneAtATime(() => readFile(`/proc/${pid}/cmdline`, "latin1"))
    .catch(() => "")
    .finally(() => {
      waiting -= 1;
    });
  const line = await Promise.race([read, sleep(COMMAND_LINE_TIMEOUT_MS, "", { ref: false })]);
  // The program, or the script behind the options of Node.js.
  const [program = "", script = ""] = line.split("\0", 64).filter((argument) => !argument.startsWith("-"));
  return line === "" || COMMAND.test(basename(program)) || COMMAND.test(basename(script));
}
