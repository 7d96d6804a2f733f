// Finds the directives that have changed in the configuration files since the running server got them. The node keeps
// only digests of them, because some are passwords.

import { createHash } from "node:crypto";
import { matchesSchema, parseJson, type Static, systemCalls, Type } from "systole/sdk";
import { textOf } from "../shared/file-queries.ts";
import { type Configuration, readConfiguration } from "./configuration.ts";
import type { Ctx } from "./parameters.ts";

/** State key: a digest of each directive that the running server has got from its files. */
const APPLIED = "applied-directives";
const Digests = Type.Array(Type.Object({ name: Type.String(), digest: Type.String() }));
const DIGEST_DIGITS = 12;
/** Each line of these directives adds to the earlier ones. For any other, the last line counts. */
const CUMULATIVE = new Set(["save", "client-output-buffer-limit", "rename-command", "user", "loadmodule"]);
const WORD = /"((?:\\.|[^"\\])*)"|'((?:\\'|[^'])*)'|(\S+)/g;
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", b: "\b", a: "\x07" };

/** The value of each directive, as CONFIG SET takes it. */
export type Directives = ReadonlyMap<string, string>;

function unescaped(text: string): string {
  return text.replace(/\\(?:x([\da-f]{2})|(.))/gi, (_, hex: string | undefined, character: string) =>
    hex === undefined ? (ESCAPES[character] ?? character) : String.fromCharCode(Number.parseInt(hex, 16)),
  );
}

function joinedWords(written: string): string {
  const words = [...written.matchAll(WORD)].map(([, escaped, quoted, plain = ""]) =>
    escaped === undefined ? (quoted?.replaceAll("\\'", "'") ?? plain) : unescaped(escaped),
  );
  return words.join(" ");
}

function directivesOf({ lines }: Configuration): Directives {
  const directives = new Map<string, string>();
  for (const [name, written] of lines) {
    const value = joinedWords(written);
    // An empty value, as in `save ""`, clears the earlier lines.
    const earlier = CUMULATIVE.has(name) && value !== "" ? directives.get(name) : undefined;
    directives.set(name, earlier ? `${earlier} ${value}` : value);
  }
  return directives;
}

/** Undefined if a file cannot be read. */
export async function readDirectives(ctx: Ctx): Promise<Directives | undefined> {
  const readWhole = (path: string) => textOf(systemCalls(ctx, ctx.params.user), path);
  const found = await readConfiguration(ctx, ctx.params.configuration, readWhole);
  return found.unreadable.length === 0 ? directivesOf(found) : undefined;
}

function digestOf(value: string): string {
  return createHash("sha256").update(value).digest("hex").slice(0, DIGEST_DIGITS);
}

async function appliedDigests({ state }: Ctx): Promise<Static<typeof Digests>> {
  const stored = parseJson(await state.get(APPLIED));
  return matchesSchema(Digests, stored) ? stored : [];
}

/** The names of the directives that are new, changed or removed. All are new for a server of an earlier release. */
export async function changedNames(ctx: Ctx, directives: Directives): Promise<string[]> {
  const applied = new Map((await appliedDigests(ctx)).map(({ name, digest }) => [name, digest]));
  const changed = [...directives].filter(([name, value]) => applied.get(name) !== digestOf(value));
  const removed = [...applied].filter(([name]) => !directives.has(name));
  return [...changed, ...removed].map(([name]) => name).sort();
}

/** Records that the server has these directives. The `pending` ones keep their earlier digests. */
export async function recordApplied(ctx: Ctx, directives: Directives, pending: readonly string[] = []): Promise<void> {
  const kept = (await appliedDigests(ctx)).filter(({ name }) => pending.includes(name));
  const applied = [...directives]
    .filter(([name]) => !pending.includes(name))
    .map(([name, value]) => ({ name, digest: digestOf(value) }));
  await ctx.state.set(APPLIED, JSON.stringify([...kept, ...applied]), { lazy: true });
}
