// Tells whether writes that belong together still go to one file. No file is held open between them, so a rename would
// split them without notice.

import { AgentError } from "../../../../sdk/errors.ts";
import { fileCall } from "../../../os/files/resource-files.ts";
import { type HeldPath, ifMissing } from "./paths.ts";

/** A transport's call does not end. Beyond this, the series with the oldest write is forgotten. */
const MAX_SERIES = 1024;

async function identityOf({ file }: HeldPath): Promise<string | undefined> {
  return (await fileCall("lstat", file).catch(ifMissing))?.identity;
}

/** The series of one call. */
export class WriteSeries {
  readonly #identities = new Map<string, string | undefined>();

  /** Runs `write`, unless the file is no longer that of the previous write of the series. */
  async add(series: string, held: HeldPath, path: string, write: () => Promise<void>): Promise<void> {
    const isFirst = !this.#identities.has(series);
    const previous = this.#identities.get(series);
    if (!isFirst && previous !== (await identityOf(held)))
      throw new AgentError(
        "unimplemented",
        `${path} was renamed, replaced or removed between two writes. Writing on to the earlier file is not available to plugins. End the stream first.`,
      );

    await write();
    const identity = isFirst ? await identityOf(held) : previous;

    this.#identities.delete(series);
    this.#identities.set(series, identity);
    const [oldest = ""] = this.#identities.keys();
    if (this.#identities.size > MAX_SERIES) this.#identities.delete(oldest);
  }
}
