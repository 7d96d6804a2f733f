// Keeps the contents of the configured files on this member, and exchanges them with the others. See "Files" in
// docs/internals/replicated-state.md.

import type { Timers } from "../../kernel/driver.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { NONE } from "../../kernel/objects.ts";
import { ownedFiles } from "../../model/files/configured.ts";
import type { OwnedFile } from "../../model/files/parameters.ts";
import { errorText, systemCode } from "../../os/errors.ts";
import type { NodeHost } from "../node-host.ts";
import { whileMember } from "../rpc/while-member.ts";
import { type ContentStore, digestOf } from "./store.ts";
import { fetchFrom, pacedReader } from "./transfer.ts";

/** The pause before the next attempt to get a missing content. */
const RETRY_MS = 10_000;

export interface FileReplicaDeps {
  readonly host: Pick<NodeHost, "cib" | "standing" | "rpc" | "events" | "bug">;
  readonly store: ContentStore;
  readonly timers: Pick<Timers, "after">;
}

export class FileReplica {
  readonly #deps: FileReplicaDeps;
  #files: readonly OwnedFile[] = NONE;
  #standing: QuorumState | undefined;
  /** The contents that the configuration uses, and that have been seen intact on the disk. */
  #stored = new Set<string>();
  #cancelRetry: (() => void) | undefined;
  #isClosed = false;

  constructor(deps: FileReplicaDeps) {
    this.#deps = deps;
    const { rpc } = deps.host;
    rpc.serve("contents", pacedReader(deps.store, deps.timers));
    rpc.serve("stageFiles", async ({ digests }, from) => {
      const problem = await this.stage(digests, from);
      return problem === undefined ? {} : { problem };
    });
  }

  /** Call after each change of the CIB or the view. */
  changed(): void {
    const { cib, standing } = this.#deps.host;
    const files = ownedFiles(cib);
    const isSame = files === this.#files && standing === this.#standing;
    const hasWork = files.length + this.#files.length > 0 || this.#standing === undefined;
    [this.#files, this.#standing] = [files, standing];
    if (!isSame && hasWork) this.#synchronizeInBackground();
  }

  /**
   * Stores contents that a client has sent, for a change that follows. The peers fetch them now, so that the change
   * does not wait for all at once. Rejects with the system's error.
   */
  async add(contents: readonly Uint8Array[]): Promise<void> {
    await this.#deps.store.write(contents);
    const { rpc } = this.#deps.host;
    const digests = contents.map(digestOf);
    await Promise.all(rpc.peers.map((peer) => this.stageOn(peer, digests)));
  }

  /** Has a member get these contents onto its disk. Resolves with the reason if that fails, unless it has left. */
  async stageOn(member: NodeId, digests: readonly string[]): Promise<string | undefined> {
    const { host } = this.#deps;
    const response = await whileMember(host, member, host.rpc.call(member, "stageFiles", { digests }));
    return host.rpc.members.includes(member) ? (response ?? { problem: "It did not respond." }).problem : undefined;
  }

  /** The contents, in the same order. Undefined for one that no member has. A full disk does not prevent that. */
  async read(digests: readonly string[]): Promise<(Uint8Array | undefined)[]> {
    const found = new Map<string, Uint8Array | undefined>();
    for (const digest of new Set(digests)) found.set(digest, await this.#deps.store.read(digest));

    const missing = digests.filter((digest) => found.get(digest) === undefined);
    for await (const contents of this.#fetch(missing)) {
      for (const content of contents) found.set(digestOf(content), content);
      await this.#deps.store.write(contents).catch(() => undefined);
    }
    return digests.map((digest) => found.get(digest));
  }

  /** Gets these contents onto the disk, from `source` if it has them. Resolves with the reason if that fails. */
  async stage(digests: readonly string[], source?: NodeId): Promise<string | undefined> {
    const { store } = this.#deps;
    const missing = new Set<string>();
    for (const digest of digests)
      if ((await store.read(digest)) === undefined || !(await store.touch(digest))) missing.add(digest);

    try {
      for await (const contents of this.#fetch([...missing], source)) {
        await store.write(contents);
        for (const content of contents) missing.delete(digestOf(content));
      }
    } catch (error) {
      return `Its state directory cannot be written (${systemCode(error) || errorText(error)}).`;
    }
    return missing.size === 0 ? undefined : "No member has sent the content.";
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelRetry?.();
  }

  /** Asks one peer after the other. */
  async *#fetch(digests: readonly string[], first?: NodeId): AsyncGenerator<Uint8Array[]> {
    const { rpc } = this.#deps.host;
    const missing = new Set(digests);
    for (const peer of rpc.peers.toSorted((a, b) => Number(b === first) - Number(a === first))) {
      for await (const contents of fetchFrom(rpc, peer, [...missing])) {
        if (this.#isClosed) return;
        for (const content of contents) missing.delete(digestOf(content));
        yield contents;
      }
    }
  }

  #synchronizeInBackground(): void {
    this.#synchronize().catch((error: unknown) => this.#deps.host.bug(error));
  }

  async #synchronize(): Promise<void> {
    const { store, timers, host } = this.#deps;
    const used = new Set(this.#files.map(({ digest }) => digest));
    const replaced = [...this.#stored].filter((digest) => !used.has(digest));
    const added = [...used].filter((digest) => !this.#stored.has(digest));
    this.#stored = used;

    for (const digest of replaced) await store.touch(digest);
    const problem = await this.stage(added);
    if (this.#isClosed) return;

    if (problem !== undefined) {
      this.#stored = new Set([...this.#stored].filter((digest) => !added.includes(digest)));
      this.#cancelRetry ??= timers.after(RETRY_MS, () => {
        this.#cancelRetry = undefined;
        this.#synchronizeInBackground();
      });
    } else if (host.standing?.primary === true && host.standing.established) {
      // Outside such a view, the configuration may be outdated.
      await store.prune(new Set(this.#files.map(({ digest }) => digest)));
    }
  }
}
