// Resolves the parameter values `secret:file:PATH` and `secret:env:NAME` on this node. They are read for each call, so rotation needs no restart.

import { readFileSync, statSync } from "node:fs";
import { isAbsolute } from "node:path";
import { AgentError } from "../../../sdk/errors.ts";
import { embeddedPasswords } from "../../model/embedded-passwords.ts";
import { isDistinctive } from "../../model/secrets.ts";
import { systemCode } from "../../os/errors.ts";

/** Also accepts a path without `file:`, a likely typo. */
const REFERENCE = /^secret:(?:(file|env):|(?=\/))(.+)$/;
const MAX_SECRET_BYTES = 65_536;

export interface ResolvedParameters<Value> {
  readonly given: Readonly<Record<string, Value | string>>;
  /** The referenced values, and passwords that are marked inside any value. */
  readonly secrets: readonly string[];
}

/** `who` begins the error message. Without it, unresolvable parameters are omitted. Throws AgentError `not-installed`: another node may have the secret. */
export function resolveSecrets<Value>(given: Readonly<Record<string, Value>>, who?: string): ResolvedParameters<Value> {
  const values: [string, Value | string][] = [];
  const secrets: string[] = [];
  for (const [name, value] of Object.entries(given)) {
    const [all, kind, where = ""] = typeof value === "string" ? (REFERENCE.exec(value) ?? []) : [];
    if (all === undefined) {
      values.push([name, value]);
      continue;
    }
    const found = kind === "env" ? fromEnvironment(where) : fromFile(where);
    if ("secret" in found) {
      values.push([name, found.secret]);
      if (found.secret !== "") secrets.push(found.secret);
    } else if (who !== undefined) {
      throw new AgentError(
        "not-installed",
        `${who}: the secret of parameter ${name} cannot be used here: ${found.problem}`,
      );
    }
  }
  const marked = values.flatMap(([, value]) => (typeof value === "string" ? embeddedPasswords(value) : []));
  return { given: Object.fromEntries(values), secrets: [...secrets, ...marked.filter(isDistinctive)] };
}

type Found = { readonly secret: string } | { readonly problem: string };

/** Strips one trailing line break. */
function fromFile(path: string): Found {
  if (!isAbsolute(path)) return { problem: `${path} is not an absolute path. Begin it with "/".` };
  try {
    const facts = statSync(path);
    // Reading anything else could block forever.
    if (!facts.isFile()) return { problem: `${path} is not a regular file.` };
    if (facts.size > MAX_SECRET_BYTES) return { problem: `${path} is too long.` };
    const secret = readFileSync(path, "utf8").replace(/\r?\n$/, "");
    return secret === "" ? { problem: `${path} is empty.` } : { secret };
  } catch (error) {
    return { problem: `${path} cannot be read (${systemCode(error)}). Put it on every node, for the user of Systole.` };
  }
}

function fromEnvironment(name: string): Found {
  const secret = process.env[name];
  return secret === undefined ? { problem: `the environment of Systole has no ${name}.` } : { secret };
}
