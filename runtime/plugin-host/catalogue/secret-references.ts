// Secrets that do not stand in the configuration, but on each node: `secret:file:PATH` and `secret:env:NAME` as the value of a parameter. They are
// read for each call, so a new one needs no restart.

import { readFileSync, statSync } from "node:fs";
import { isAbsolute } from "node:path";
import { AgentError } from "../../../sdk/errors.ts";
import { markedIn } from "../../model/secret-marks.ts";
import { isDistinctive } from "../../model/secrets.ts";
import { systemCode } from "../../os/errors.ts";

/** A path alone is a slip of the hand. */
const REFERENCE = /^secret:(?:(file|env):|(?=\/))(.+)$/;
const LONGEST_BYTES = 65_536;

/** Parameters with the secrets in their places. */
export interface ResolvedParameters<Value> {
  readonly given: Readonly<Record<string, Value | string>>;
  /** What must never be printed: the referenced values, and the passwords that are marked inside any value. */
  readonly secrets: readonly string[];
}

/**
 * `who` begins the sentence of a refusal. Without it nothing is refused, and a parameter whose secret is not there is left out.
 * Throws AgentError `not-installed`: another node may have it.
 */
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
  const marked = values.flatMap(([, value]) => (typeof value === "string" ? markedIn(value) : []));
  return { given: Object.fromEntries(values), secrets: [...secrets, ...marked.filter(isDistinctive)] };
}

type Found = { readonly secret: string } | { readonly problem: string };

/** The line end of an editor does not belong to it. */
function fromFile(path: string): Found {
  if (!isAbsolute(path)) return { problem: `${path} is not an absolute path. Begin it with "/".` };
  try {
    const facts = statSync(path);
    // Anything else could keep this node waiting for ever.
    if (!facts.isFile()) return { problem: `${path} is not a regular file.` };
    if (facts.size > LONGEST_BYTES) return { problem: `${path} is too long.` };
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
