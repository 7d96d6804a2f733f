// Selects, merges and words lists of problems, for every command that shows them. See docs/internals/problems.md.

import { sentence } from "../model/status/format.ts";
import type { Problem } from "../model/status/problem-schema.ts";

export type { Problem };

/** A procedure that does not begin while certain problems exist. */
export type Procedure = "upgrade" | "patch" | "drill";

export function blocks(procedure: Procedure): (problem: Problem) => boolean {
  return (problem) => problem.blocks?.includes(procedure) === true;
}

/** Somebody must act. Such a problem makes `doctor` fail. */
export function needsAction({ level, isBenign }: Problem): boolean {
  return level > 0 && !isBenign;
}

/** The most severe first, otherwise in their order. */
export function bySeverity(problems: readonly Problem[]): Problem[] {
  return problems.toSorted((first, second) => second.level - first.level);
}

/** A key that is equal if a check has the same result twice, as before and after a change. */
export function identityOf(problem: Problem): string {
  return JSON.stringify([problem.code, problem.subject, problemLine(problem)]);
}

export function distinct(problems: readonly Problem[]): Problem[] {
  return [...new Map(problems.map((problem) => [identityOf(problem), problem])).values()];
}

/** The problems that a change adds or alters. */
export function newIn(before: readonly Problem[], after: readonly Problem[]): Problem[] {
  const known = new Set(before.map(identityOf));
  return after.filter((problem) => !known.has(identityOf(problem)));
}

/**
 * Joins the results of checks that can find the same problem. A problem is dropped if an earlier list has one with the
 * same code and subject. A problem without a subject is dropped if an earlier list has any with its code.
 */
export function merged(...lists: readonly (readonly Problem[])[]): Problem[] {
  const known = new Set<string>();
  return lists.flatMap((list) => {
    const added = list.filter(({ code, subject = "" }) => !known.has(`${code} ${subject}`));
    for (const { code, subject = "" } of added) known.add(`${code} ${subject}`).add(`${code} `);
    return added;
  });
}

/** A problem in one line. If it lasts until a cleanup, as a fail count does, the line ends with that command. */
export function problemLine({ message, title, cause, command, needsCleanup }: Problem): string {
  const text = message ?? (cause === undefined ? title : `${title}. ${cause}`);
  return needsCleanup ? `${sentence(text)} After the fix: ${command}` : text;
}

/** A problem with its fix, for a view that prints the command apart. */
export function problemParagraph({ message, title, cause, fix }: Problem): string {
  return message ?? [`${title}.`, cause, fix].filter((part) => part !== undefined).join(" ");
}
