// What a cluster did in a sequence. It holds everything that was observed, so that a saved recording outlives a change
// of the comparison.

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Sequence } from "./sequence.ts";

export interface Call {
  readonly node: string;
  /** "fence" for a fence of the node. */
  readonly resource: string;
  readonly action: string;
  readonly code: number;
  /** The environment variables that begin with OCF_. */
  readonly variables: Readonly<Record<string, string>>;
}

export interface Instance {
  readonly node: string;
  readonly resource: string;
  /** As the agent keeps it. */
  readonly state: string;
}

/** One step, until the cluster had settled. */
export interface Observation {
  readonly calls: readonly Call[];
  readonly instances: readonly Instance[];
  readonly cib: string;
  /** The inputs that Pacemaker's scheduler saved, with bzip2 and in base64. */
  readonly inputs: readonly string[];
  readonly command?: { readonly code: number; readonly output: string };
}

export interface Recording {
  /** The first is of the initial configuration. */
  readonly observations: readonly Observation[];
  /** Why the sequence ended early. */
  readonly failure?: string;
}

export function parseJournal(text: string): Call[] {
  return text
    .split(/^call /m)
    .slice(1)
    .map((record) => {
      const [node = "", resource = "", action = "", code] = record.split(/\s/, 4);
      const exported = [...record.matchAll(/^export (OCF_\w+)=['"](.*)['"]$/gm)];
      const variables = Object.fromEntries(exported.map(([, name = "", value = ""]) => [name, value]));
      return { node, resource, action, code: Number(code), variables };
    });
}

/** Recordings on disk. A name has the digest of its sequence, so that a changed generator finds none. */
export class Recordings {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  load(manager: string, sequence: Sequence): Recording[] {
    const names = existsSync(this.#directory) ? readdirSync(this.#directory).sort() : [];
    const prefix = prefixOf(manager, sequence);
    return names
      .filter((name) => name.startsWith(prefix))
      .map((name): Recording => JSON.parse(readFileSync(join(this.#directory, name), "utf8")));
  }

  save(manager: string, sequence: Sequence, recording: Recording): void {
    mkdirSync(this.#directory, { recursive: true });
    const name = `${prefixOf(manager, sequence)}${Date.now()}.json`;
    writeFileSync(join(this.#directory, name), JSON.stringify(recording));
  }
}

function prefixOf(manager: string, sequence: Sequence): string {
  const digest = createHash("sha256").update(JSON.stringify(sequence)).digest("hex").slice(0, 8);
  return `${manager}-${sequence.seed}-${digest}-`;
}
