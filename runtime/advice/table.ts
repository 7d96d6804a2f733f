// The table of all problems. A row says how grave a problem is and what it blocks, and words it from the facts. Its key
// is the problem's code, unless it is a special case of another row. docs/reference/problems.md is generated from it.

import { given } from "../kernel/objects.ts";
import { type Diagnostic, UNPLACED } from "../model/validate/diagnostic.ts";
import type { Problem } from "./problem.ts";
import { CHANGES, PROCEDURES } from "./table/changes.ts";
import { DAEMON } from "./table/daemon.ts";
import { DIAGNOSTICS, ERROR, OTHER_DIAGNOSTIC } from "./table/diagnostics.ts";
import { EVIDENCE, FAULTS, type KnownFault } from "./table/failover.ts";
import { FENCE_RISKS, FENCING } from "./table/fencing.ts";
import { ANSWERS, MACHINES } from "./table/machines.ts";
import { NODES } from "./table/nodes.ts";
import { QUORUM } from "./table/quorum.ts";
import { RESOURCES } from "./table/resources.ts";
import { type Row, type Rules, SEVERITIES, type Wording } from "./table/row.ts";
import { SETTINGS } from "./table/settings.ts";

const TABLE = {
  ...QUORUM,
  ...FENCING,
  ...FENCE_RISKS,
  ...NODES,
  ...RESOURCES,
  ...DAEMON,
  ...SETTINGS,
  ...FAULTS,
  ...EVIDENCE,
  ...MACHINES,
  ...ANSWERS,
  ...CHANGES,
  ...PROCEDURES,
};

export type ProblemKey = keyof typeof TABLE;
type Facts = { readonly [Key in ProblemKey]: Parameters<(typeof TABLE)[Key]["describe"]> };
const ROWS: { readonly [Key in ProblemKey]: Row<Facts[Key]> } = TABLE;

/** Makes the problem of a row, from the facts that the row's `describe` takes. */
export function problem<Key extends ProblemKey>(key: Key, ...facts: Facts[Key]): Problem {
  const row: Row<Facts[Key]> = ROWS[key];
  return problemOfRow(key, row, row.describe(...facts));
}

/** The warnings of a command that have no row of their own. */
export function cautions(texts: readonly string[]): Problem[] {
  return texts.map((text) => problem("caution", text));
}

/** A problem with its own text, for a command whose released wording differs from that of the row. */
export function restated(key: ProblemKey, text: string, subject?: string): Problem {
  return problemOfRow(key, ROWS[key], { title: text, message: text, subject });
}

function problemOfRow(key: string, { code = key, severity, blocks }: Rules, wording: Wording): Problem {
  const { title, resource, node } = wording;
  const subject = wording.subject ?? (resource && node ? `${resource} on ${node}` : (resource ?? node));
  return { code, ...SEVERITIES[severity], ...given({ ...wording, subject, blocks }), title };
}

/** Whether a code that another node has sent, which may run a later release, is a key of this section. */
export function isKeyOf<Rows extends object>(section: Rows, code: string): code is string & keyof Rows {
  return Object.hasOwn(section, code);
}

export function faultProblem(fault: KnownFault): Problem {
  const { code, text } = fault;
  if (code === "patch-halted") return problem(code, text);
  return problem(isKeyOf(FAULTS, code) ? code : "failover-at-risk", fault);
}

/**
 * The problem for a diagnostic of the configuration. `text`: its wording with its place. If the status can have the
 * same problem, this one gets no subject, so that `merged` keeps that of the status.
 */
export function diagnosticProblem({ code, id, path }: Diagnostic<string>, text: string): Problem {
  // An option that is known but has no effect shares its released code with unknown ones.
  if (code === "unknown-option" && path === UNPLACED.path) return problem("setting-harmless", text);

  const row = (isKeyOf(DIAGNOSTICS, code) ? DIAGNOSTICS[code] : undefined) ?? OTHER_DIAGNOSTIC;
  const subject = row.code !== undefined || isKeyOf(TABLE, code) ? undefined : (id ?? path);
  return problemOfRow(code, row, { title: "The configuration needs attention", message: text, subject });
}

/** An error, with its own code, that would keep a node from starting or from managing its services. */
export function errorProblem(code: string, text: string): Problem {
  return problemOfRow(code, ERROR, { title: "The node is not ready", message: text });
}

const RULES = new Map(
  [...Object.entries(DIAGNOSTICS), ...Object.entries<Rules>(TABLE)].map(([key, row]) => {
    const { level, isBenign }: Pick<Problem, "level" | "isBenign"> = SEVERITIES[row.severity];
    return [`${row.code ?? key} ${level} ${isBenign}`, row] as const;
  }),
);

/** The row of a problem. Rows with the same code and severity agree in all but their wording and `blocks`. */
export function rulesOf({ code, level, isBenign }: Problem): Partial<Rules> {
  return RULES.get(`${code} ${level} ${isBenign}`) ?? {};
}

/**
 * The code under which a problem appears in `findings` of `upgrade check` and in `problems` of the console. Those lists
 * keep their released codes, some of which stand for several rows.
 */
export function releasedCode(found: Problem): string {
  return rulesOf(found).family ?? found.code;
}
