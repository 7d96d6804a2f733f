// Removes the words of a resource's private files from what its service says. Services quote the line that they refuse.

import { baseId } from "../../model/cib/resources.ts";
import { bytesOf, type OwnedFile } from "../../model/files/parameters.ts";
import { BLOT } from "../../model/secrets.ts";
import { resultWithin } from "../../os/deadline.ts";
import type { NodeAccess } from "../types.ts";

/** Shorter ones would occur in any message. */
const WORD = /[^\s"'`=:;,()<>[\]{}]{6,}/g;
/** The result of an operation, even of a stop, waits for this. A remote node has to ask its owner. */
const READ_TIMEOUT_MS = 1_000;
/** Of each file. A log still quotes a version that was taken back. */
const KEPT_VERSIONS = 8;

const HIDDEN = "(It may quote a private file, whose content is not available.)";

type Versions = Map<string, ReadonlySet<string>>;

export class PrivateWords {
  readonly #readContents: NodeAccess["readContents"];
  /** By resource, path and digest. The latest version is last. */
  readonly #known = new Map<string, Map<string, Versions>>();

  constructor(readContents: NodeAccess["readContents"]) {
    this.#readContents = readContents;
  }

  remember(resource: string, file: OwnedFile, content: Uint8Array): void {
    if (!file.isPrivate) return;

    const paths = this.#known.get(baseId(resource)) ?? new Map<string, Versions>();
    const versions: Versions = paths.get(file.path) ?? new Map();
    this.#known.set(baseId(resource), paths.set(file.path, versions));
    versions.delete(file.digest);
    versions.set(file.digest, new Set(Buffer.from(bytesOf(file, content)).toString().match(WORD)));
    for (const digest of [...versions.keys()].slice(0, -KEPT_VERSIONS)) versions.delete(digest);
  }

  /** Covers `files`, and the versions that this process has written before. */
  async redactor(resource: string, files: readonly OwnedFile[]): Promise<(text: string) => string> {
    const isKnown = ({ path, digest }: OwnedFile) => this.#known.get(baseId(resource))?.get(path)?.has(digest) === true;
    const unknown = files.filter((file) => file.isPrivate && !isKnown(file));
    const reading = unknown.length === 0 ? undefined : this.#readContents?.(unknown, resource).catch(() => []);
    const contents = reading === undefined ? [] : await resultWithin(READ_TIMEOUT_MS, reading);
    if (contents === undefined) return () => HIDDEN;

    for (const [at, file] of unknown.entries()) {
      const content = contents[at];
      if (content !== undefined) this.remember(resource, file, content);
    }
    const sets = [...(this.#known.get(baseId(resource))?.values() ?? [])].flatMap((versions) => [...versions.values()]);
    return (text) => text.replace(WORD, (word) => (sets.some((words) => words.has(word)) ? BLOT : word));
  }
}
