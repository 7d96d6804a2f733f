// Keeps the contents of the configured files on this member, and exchanges them with the others. See "Files" in
// docs/internals/replicated-state.md.

import type { Element } from "../../kernel/cib/element.ts";
import type { Timers } from "../../kernel/driver.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { NONE } from "../../kernel/objects.ts";
import { ownedFiles } from "../../model/files/configured.ts";
import { MAX_FILE_BYTES, type OwnedFile } from "../../model/files/parameters.ts";
import { errorText, systemCode } from "../../os/errors.ts";
import type { PeerRpc } from "../rpc/peer-rpc.ts";
import { type ContentStore, digestOf } from "./store.ts";

/** The pause before the next attempt to get a missing content. */
const RETRY_MS = 10_000;

export interface FileReplicaDeps {
  readonly host: {
    readonly cib: Element;
    readonly standing: QuorumState | undefined;
    readonly rpc: Pick<PeerRpc, "peers" | "serve" | "call">;
    bug(error: unknown): void;
  };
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
    rpc.serve("contents", async ({ digests }) => ({ contents: await this.#batchOf(digests) }));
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

  /** Stores a content that a client has sent, for a change that follows. Rejects with the system's error. */
  async add(content: Uint8Array): Promise<void> {
    await this.#deps.store.write(content);
  }

  /** The contents, in the same order. Undefined for one that no member has. A full disk does not prevent that. */
  async read(digests: readonly string[]): Promise<(Uint8Array | undefined)[]> {
    const found = new Map<string, Uint8Array | undefined>();
    for (const digest of new Set(digests)) found.set(digest, await this.#deps.store.read(digest));

    const missing = digests.filter((digest) => found.get(digest) === undefined);
    for await (const content of this.#fetch(missing)) {
      found.set(digestOf(content), content);
      await this.add(content).catch(() => undefined);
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
      for await (const content of this.#fetch([...missing], source)) {
        await store.write(content);
        missing.delete(digestOf(content));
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

  /** Some of the contents. A response stays short, so that the messages of a failover do not wait behind it. */
  async #batchOf(digests: readonly string[]): Promise<Uint8Array[]> {
    const contents: Uint8Array[] = [];
    let bytes = 0;
    for (const digest of digests) {
      const content = await this.#deps.store.read(digest);
      if (content === undefined) continue;
      if (contents.length > 0 && bytes + content.length > MAX_FILE_BYTES / 4) break;

      contents.push(content);
      bytes += content.length;
    }
    return contents;
  }

  /** Asks one peer after the other, each until it has no more. */
  async *#fetch(digests: readonly string[], first?: NodeId): AsyncGenerator<Uint8Array> {
    const { rpc } = this.#deps.host;
    const missing = new Set(digests);
    for (const peer of rpc.peers.toSorted((a, b) => Number(b === first) - Number(a === first))) {
      while (missing.size > 0 && !this.#isClosed) {
        const response = await rpc.call(peer, "contents", { digests: [...missing] });
        const contents = response?.contents.filter((content) => missing.delete(digestOf(content))) ?? [];
        if (contents.length === 0) break;
        yield* contents;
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
