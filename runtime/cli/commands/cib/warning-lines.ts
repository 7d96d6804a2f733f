// Formats the warnings of `cib verify`.

import { oneLine } from "../../../model/one-line.ts";
import type { Diagnostic } from "../../../model/validate/diagnostic.ts";
import { problemText } from "../../../model/validate.ts";
import { abridged } from "../../../model/values/wording.ts";

/** Codes of warnings about an agent, unit or program. Their text is the same for everything that uses it. */
const OF_AGENTS: ReadonlySet<string> = new Set(["plugin-missing", "program-missing", "agent-unsupported"]);
const MAX_NAMED_USERS = 20;
const MAX_LINE_CHARACTERS = 4_096;

/** One line for each warning. Warnings about the same agent share a line, which names the agent's users. */
export function warningLines(problems: readonly Diagnostic<string>[]): string[] {
  const groups = new Map<unknown, { first: Diagnostic<string>; users: string[] }>();
  for (const problem of problems.filter(({ severity }) => severity === "warning")) {
    const key = OF_AGENTS.has(problem.code) ? problem.text : problem;
    const group = groups.get(key) ?? { first: problem, users: [] };
    group.users.push(problem.id ?? problem.path);
    groups.set(key, group);
  }

  return [...groups.values()].map(({ first, users }) =>
    users.length === 1
      ? problemText(first)
      : oneLine(`${abridged(users, MAX_NAMED_USERS)}: ${first.text}`, MAX_LINE_CHARACTERS),
  );
}
