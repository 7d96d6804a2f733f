// The client of the service in journal.pl. It writes to all machines throughout the faults, and checks that each
// acknowledged record is stored.

import { existsSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { type Acknowledgement, type Channel, Client } from "../../lab/client.ts";

/** A frozen machine accepts a connection, and does not answer. */
const ANSWER_MS = 2_000;

/**
 * Describes the first acknowledged record that `stored` lacks; undefined if it has all. An acknowledgement's answer is
 * the machine that gave it.
 */
export function lostRecord(stored: string, acknowledged: readonly Acknowledgement[]): string | undefined {
  const records = new Set(stored.split("\n"));
  const lost = acknowledged.find(({ number }) => !records.has(`${number}`));
  return lost && `${lost.answer} has acknowledged record ${lost.number}, which is not in the journal`;
}

export class JournalClient extends Client {
  readonly #file: string;

  constructor(directory: string, machines: readonly string[], pauseMs: number) {
    super(
      machines.map((machine) => channelTo(directory, machine)),
      { pauseMs },
    );
    this.#file = join(directory, "journal.data");
  }

  lost(): string | undefined {
    return lostRecord(existsSync(this.#file) ? readFileSync(this.#file, "utf8") : "", this.acknowledged);
  }
}

function channelTo(directory: string, machine: string): Channel {
  const request = (number: number): Promise<string | undefined> =>
    new Promise((resolve) => {
      const record = `${number}\n`;
      const socket = connect({ path: join(directory, `journal-${machine}.sock`), timeout: ANSWER_MS });
      const finish = (answer?: Buffer): void => {
        socket.destroy();
        resolve(answer?.toString() === record ? machine : undefined);
      };

      socket.once("data", finish);
      for (const event of ["timeout", "error", "close"]) socket.on(event, () => finish());
      socket.write(record);
    });
  return { request };
}
