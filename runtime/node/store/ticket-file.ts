// The file with a node's ticket records. It lies beside the store, so that no backup has it. A grant in it is valid
// only until the machine reboots.
//
// A ticket permits one site of a multi-site cluster to run certain resources. See "Tickets" in
// docs/internals/replicated-state.md.

import { uptime } from "node:os";
import { join } from "node:path";
import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { afterReboot, ticketRecordSchema } from "../../model/records/ticket-record.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { containerBootId } from "../../os/boot-id.ts";
import { nowMs } from "../../os/clock.ts";
import { errorText, systemCode } from "../../os/errors.ts";
import type { TicketSnapshot } from "../../services/tickets/snapshot.ts";
import { realFiles, type StoreFiles, saveJson, systemCause } from "./files.ts";

const FILE = "tickets.json";

// An open object: a later release may add members.
const fileSchema = Type.Object({
  cluster: Type.String(),
  /** The id of the boot in which the file was written; empty where it is not known. */
  boot: Type.String(),
  /** The time since the boot from which the leases count. Unlike the monotonic clock, it includes a suspend. */
  uptimeMs: Type.Number(),
  records: Type.Array(ticketRecordSchema),
});

const validator = Compile(fileSchema);

export interface TicketFileOptions {
  readonly stateDirectory: string;
  readonly cluster: string;
  readonly warn: (text: string) => void;
  readonly boot?: string;
  readonly files?: StoreFiles;
}

/** How far the time since the boot is ahead of the monotonic clock. */
function suspendedMs(): number {
  return uptime() * 1000 - nowMs();
}

export class TicketFile {
  readonly #options: Required<TicketFileOptions>;
  readonly #path: string;
  #unsaved: TicketSnapshot | undefined;
  #writes: Promise<string | undefined> = Promise.resolve(undefined);

  constructor(options: TicketFileOptions) {
    this.#options = { boot: containerBootId(), files: realFiles, ...options };
    this.#path = join(options.stateDirectory, FILE);
  }

  /** Undefined if nothing was saved for this cluster. */
  async load(): Promise<TicketSnapshot | undefined> {
    const { files, cluster, boot, warn } = this.#options;
    const text = await files.read(this.#path).then(
      (bytes) => new TextDecoder().decode(bytes),
      (error: unknown) => (systemCode(systemCause(error)) === "ENOENT" ? undefined : ""),
    );
    if (text === undefined) return undefined;

    const saved = tryParseJson(text);
    if (!validator.Check(saved)) {
      warn(
        `${this.#path} cannot be read, so this node knows only the tickets of the other nodes. Check them: "systole ticket list".`,
      );
      return undefined;
    }

    if (saved.cluster !== cluster) return undefined;
    if (boot === "" || saved.boot !== boot) return { records: saved.records.map(afterReboot), atMs: 0 };
    return { records: saved.records, atMs: saved.uptimeMs - suspendedMs() };
  }

  /** Writes in the background. A newer snapshot replaces one that still waits. */
  save(snapshot: TicketSnapshot): void {
    this.#unsaved = snapshot;
    void this.flush();
  }

  /** Resolves once the last snapshot is on the disk, or with the reason why it is not. */
  flush(): Promise<string | undefined> {
    this.#writes = this.#writes.then(() => this.#writeUnsaved());
    return this.#writes;
  }

  async #writeUnsaved(): Promise<string | undefined> {
    const { files, warn } = this.#options;
    const snapshot = this.#unsaved;
    if (snapshot === undefined) return undefined;

    try {
      await this.#write(snapshot);
      if (this.#unsaved === snapshot) this.#unsaved = undefined;
      return undefined;
    } catch (error) {
      // The old file may have a grant that is revoked by now. A full disk still allows its removal.
      await files.remove(this.#path).catch(() => {});
      const text = `The tickets cannot be saved in ${this.#path} (${errorText(systemCause(error))}). They are in effect, but may be lost when the node restarts. Repair the disk, and repeat the last change of a ticket.`;
      warn(text);
      return text;
    }
  }

  async #write({ records, atMs }: TicketSnapshot): Promise<void> {
    const { files, cluster, boot } = this.#options;
    const saved: Static<typeof fileSchema> = { cluster, boot, uptimeMs: atMs + suspendedMs(), records: [...records] };
    await saveJson(files, this.#path, saved);
  }
}
