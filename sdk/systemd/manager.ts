// Sends requests to systemd and reads the state of units, during one operation. systemctl loses its connection whenever
// systemd re-executes itself, as in an upgrade of libc. So a failed systemctl proves nothing: the state is read again,
// and a failed request is repeated.

import { AgentError } from "../errors.ts";
import type { SystemdAccess, UnitCall } from "./access.ts";
import { type ShownUnit, STATE_PROPERTIES, splitUnits } from "./properties.ts";

const MIN_POLL_MS = 5;
const MAX_POLL_MS = 250;
/** A poll is late by at most this share of the time that the operation has taken. */
const POLL_SHARE = 1 / 8;
/** The time before the deadline that is kept for reporting why nothing could be read. */
const REPORTING_MS = 500;
/** A request counts as refused after it has failed this often, although systemd answered a query after each failure. */
const MAX_ATTEMPTS = 3;
/** The error for a name that no unit can have, such as the name of a template. */
const INVALID_NAME = /neither a valid invocation ID nor unit name|Unit name .* is not valid/;

function absentUnit(name: string): ShownUnit {
  return { code: 0, stdout: `Id=${name}\nLoadState=not-found\nActiveState=inactive\n`, stderr: "" };
}

/**
 * The error of systemctl on one line. It keeps all lines but warnings: the error comes first, and a pointer to the logs
 * follows.
 */
function errorOutput({ stderr, stdout }: ShownUnit): string {
  const lines = (stderr.trim() || stdout.trim()).split("\n").map((line) => line.trim());
  return lines.filter((line) => !line.startsWith("Warning:")).join(" ");
}

export class Manager {
  readonly #access: Pick<SystemdAccess, "systemctl">;
  readonly #call: UnitCall;
  #waitedMs = 0;

  constructor(access: Pick<SystemdAccess, "systemctl">, call: UnitCall) {
    this.#access = access;
    this.#call = call;
  }

  /** The sum of the pauses so far. */
  get waitedMs(): number {
    return this.#waitedMs;
  }

  /** Waits before the next poll. Rejects at the deadline. */
  async pause(): Promise<void> {
    const pauseMs = Math.min(Math.max(MIN_POLL_MS, Math.round(this.#waitedMs * POLL_SHARE)), MAX_POLL_MS);
    this.#waitedMs += pauseMs;
    await this.#call.sleep(pauseMs);
  }

  /** Reads the state of the units, and retries until systemd answers. Rejects shortly before the deadline. */
  readonly read = async (names: readonly string[]): Promise<ShownUnit[]> => {
    while (names.length > 0) {
      const result = await this.#access.systemctl(["show", `--property=${STATE_PROPERTIES}`, "--", ...names]);
      const units = splitUnits(result, names.length);
      if (units !== undefined) return units;
      if (names.length === 1 && INVALID_NAME.test(result.stderr)) return names.map(absentUnit);

      if (this.#call.remainingMs() < REPORTING_MS)
        throw new AgentError("generic", `systemd does not tell the state of ${names[0]}: ${errorOutput(result)}`);
      await this.pause();
    }
    return [];
  };

  async readUnit(name: string): Promise<ShownUnit> {
    const [unit = absentUnit(name)] = await this.read([name]);
    return unit;
  }

  /**
   * Runs systemctl with these arguments. Resolves with undefined, or with the error if systemd refuses. After a
   * failure, `isTaken` reads the state and tells whether the request has arrived all the same.
   */
  async request(args: readonly string[], isTaken: () => Promise<boolean>): Promise<string | undefined> {
    for (let attempt = 1; ; attempt += 1) {
      const result = await this.#access.systemctl(args);
      if (result.code === 0 || (await isTaken())) return undefined;
      if (attempt === MAX_ATTEMPTS) return errorOutput(result);
    }
  }

  /** Makes systemd read changed drop-ins. `unit`: any unit, which is read to wait for systemd. */
  async reloadUnitFiles(unit: string): Promise<string | undefined> {
    return await this.request(["daemon-reload"], () => this.read([unit]).then(() => false));
  }
}
