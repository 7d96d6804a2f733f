// Compares the file lists that two nodes have made for one resource. A file is "named" if a declaration or a
// configuration refers to it, and was not just found in a directory. Only a named file can be a fault, a difference
// that may break a failover: any directory collects copies and logs. docs/internals/comparison.md has the rules and
// their reasons.
//
// A directory with too many files to list has a `summary`, which counts them. The `extras` of a list are further
// findings, such as special files.

import { isAnyWithin } from "../../model/records/preflight/suppliers.ts";
import {
  MAX_SURVEYED_FILES,
  type NamedIdentity,
  type SurveyedFile,
  type SurveyedFiles,
} from "../../model/records/preflight/survey.ts";
import { compareText } from "../../model/values/text.ts";
import { counted } from "../../model/values/wording.ts";

const PACKAGE_DIRECTORIES = ["/usr", "/lib", "/opt"];

export interface FileDifference {
  /** For the codes `user`, `group` and `image`, it is a name instead. */
  readonly path: string;
  /** `unused`: the node does not list it, and may not need it. `access`: the mode, owner or group. */
  readonly code:
    | "missing"
    | "empty"
    | "unreadable"
    | "damaged"
    | "unused"
    | "content"
    | "access"
    | NamedIdentity["kind"];
  readonly severity: "fault" | "difference" | "accepted";
  /** The node that lacks the file, or else the standby. */
  readonly node: string;
  /** Completes a sentence that begins with the path. */
  readonly text: string;
}

export interface FileList extends SurveyedFiles {
  readonly node: string;
}

export interface ComparisonRules {
  /** Paths that may differ, with all below them. */
  readonly accepted: readonly string[];
  /** Paths that the administrator has declared, with all below them. */
  readonly declared: readonly string[];
  /** Both nodes serve, so each needs what the other has. */
  readonly isSymmetric: boolean;
  /** The parameters or an unseen configuration file may make the nodes use different files. */
  readonly mayUseOthers: boolean;
}

/** An `unreadable` file counts as existing: despite its mode, it may be readable through an ACL. */
function exists({ state }: SurveyedFile): boolean {
  return state !== "missing" && state !== "unknown";
}

function isBelow(path: string, directory: string): boolean {
  return path !== directory && isAnyWithin([path], [directory]);
}

function byPath({ entries }: FileList): ReadonlyMap<string, SurveyedFile> {
  return new Map(entries.map((file) => [file.path, file]));
}

function hasProgram({ entries }: FileList, path: string): boolean {
  const file = entries.find((entry) => entry.path === path);
  return file?.kind === "program" && file.state === "present" && !file.isDirectory;
}

function damagedFiles({ node, entries }: FileList): FileDifference[] {
  const damaged = entries.filter(({ kind }) => kind === "damaged");
  return damaged.map(({ path, state, access = "not examined" }) => {
    const condition = state === "missing" || state === "empty" ? state : `incomplete or inaccessible (${access})`;
    return {
      path,
      code: "damaged",
      severity: "fault",
      node,
      text: `is ${condition} on ${node}, whose data is damaged`,
    };
  });
}

/** The differences between two lists: damaged files first, then by path. The service works on the node of `active`. */
export function fileDifferences(active: FileList, standby: FileList, rules: ComparisonRules): FileDifference[] {
  const damaged = [active, standby].flatMap(damagedFiles);
  const paths = damaged.map(({ path }) => path);
  const comparable = (list: FileList): FileList => ({
    ...list,
    entries: list.entries.filter(({ kind, path }) => kind !== "unchecked" && !paths.includes(path)),
  });
  return [...damaged, ...compareLists(comparable(active), comparable(standby), rules)];
}

/** The differences between two lists, at most one for each path. */
function compareLists(active: FileList, standby: FileList, rules: ComparisonRules): FileDifference[] {
  const isAccepted = (path: string): boolean => isAnyWithin([path], rules.accepted);
  const changed = changedFiles(active, standby);
  const edited = changed.filter(
    ({ code, file }) => code === "content" && file.kind === "configuration" && !file.isUnnamed && !file.summary,
  );

  // A configuration file whose difference is accepted explains an absent file only if each node has a file of its own.
  const hasOwnFile = (source: FileList, target: FileList) =>
    unlistedFiles(source, target).some((file) => !file.isUnnamed);
  const hasSubstitutes = hasOwnFile(active, standby) && hasOwnFile(standby, active);
  const mayUseOthers = rules.mayUseOthers || edited.some(({ path }) => hasSubstitutes || !isAccepted(path));

  // Another version of a package brings other files along.
  const isOtherVersion = changed.some(
    ({ code, path }) => code === "content" && hasProgram(active, path) && hasProgram(standby, path),
  );
  const isNeeded = (path: string): boolean => !isOtherVersion || !isAnyWithin([path], PACKAGE_DIRECTORIES);

  // `forward` is for the files that the standby lacks, and `backward` for those that the active node lacks.
  const forward = { isNeeded, mayUseOthers, declared: rules.declared };
  const backward = { ...forward, isNeeded: (path: string) => rules.isSymmetric && isNeeded(path) };

  // The last one for a path counts.
  const found = [
    ...[...changedFiles(extrasOf(active), extrasOf(standby)), ...changed].map(
      ({ file: _, ...difference }) => difference,
    ),
    ...absentExtras(standby, active, backward),
    ...absentExtras(active, standby, forward),
    ...absentFiles(standby, active, backward),
    ...absentFiles(active, standby, forward),
  ];
  return [...new Map(found.map((difference) => [difference.path, difference])).values()]
    .map((difference): FileDifference => {
      const { severity, path } = difference;
      return severity === "difference" && isAccepted(path) ? { ...difference, severity: "accepted" } : difference;
    })
    .sort((first, second) => compareText(first.path, second.path));
}

function extrasOf(list: FileList): FileList {
  return { ...list, entries: list.extras ?? [] };
}

function differ(first?: string, second?: string): boolean {
  return first !== undefined && second !== undefined && first !== second;
}

/** A special file has only a full digest. */
function hasOtherContent(file: SurveyedFile, other: SurveyedFile): boolean {
  return (
    differ(file.digest ?? file.fullDigest, other.digest ?? other.fullDigest) ||
    differ(file.fullDigest, other.fullDigest)
  );
}

/** The files that both nodes have, but with different content or access rights. */
function changedFiles(active: FileList, standby: FileList): (FileDifference & { readonly file: SurveyedFile })[] {
  const others = byPath(standby);

  return active.entries.flatMap((file): ReturnType<typeof changedFiles> => {
    const other = others.get(file.path);
    if (other === undefined || !exists(file) || !exists(other)) return [];

    const common = { path: file.path, file, severity: "difference", node: standby.node } as const;
    if (file.isDirectory !== other.isDirectory || (active.keyId === standby.keyId && hasOtherContent(file, other)))
      return [{ ...common, code: "content", text: `differs between ${active.node} and ${standby.node}` }];

    const text = `has ${file.access} on ${active.node}, but ${other.access} on ${standby.node}`;
    return differ(file.access, other.access) ? [{ ...common, code: "access", text }] : [];
  });
}

/** Whether the list tells what is in this directory. False for a directory that the node has not entered. */
function showsContents({ entries }: FileList, { path, state, isDirectory, summary }: SurveyedFile): boolean {
  if (!isDirectory) return false;
  return state === "empty" || summary !== undefined || entries.some((file) => isBelow(file.path, path));
}

/** The files of `source` about which `target` says nothing, not even through a directory above them. */
function unlistedFiles(source: FileList, target: FileList): SurveyedFile[] {
  const others = byPath(target);
  const opaque = target.entries.filter((file) => file.summary !== undefined || !showsContents(target, file));
  const unlisted = source.entries.filter((file) => exists(file) && !others.has(file.path));
  const above = [...opaque, ...unlisted.filter(({ isDirectory }) => isDirectory)];
  return unlisted.filter(({ path }) => !above.some((directory) => isBelow(path, directory.path)));
}

interface Needs extends Pick<ComparisonRules, "mayUseOthers" | "declared"> {
  /** Whether the node must have a named file of the other one. */
  readonly isNeeded: (path: string) => boolean;
}

function absence(
  node: string,
  path: string,
  code: FileDifference["code"],
  isFault: boolean,
  text = `is ${code} on ${node}`,
) {
  return { path, code, severity: isFault ? "fault" : "difference", node, text } as const;
}

/** Whether the list of `target` is cut short. A cut that both lists have explains no difference between them. */
function hasGap(source: FileList, target: FileList): boolean {
  const isCut = target.incomplete !== undefined && target.incomplete !== source.incomplete;
  return isCut || target.entries.length >= MAX_SURVEYED_FILES;
}

/**
 * The files that `source` has, and that `target` lists as missing, unreadable or empty. A summarized directory counts
 * if it has fewer files on `target`.
 */
function defectiveFiles(source: FileList, target: FileList, { isNeeded }: Needs): FileDifference[] {
  const { node } = target;
  const others = byPath(target);

  return source.entries.filter(exists).flatMap((file) => {
    const { path } = file;
    const other = others.get(path);
    if (other === undefined || other.state === "unknown") return [];

    // If the node's own configuration names it, even the active node would lack it at its next start.
    const isNamed = !file.isUnnamed || !other.isUnnamed;
    if (other.state === "missing" || (other.state === "unreadable" && file.state !== "unreadable"))
      return absence(node, path, other.state, isNamed);

    // A directory of settings may hold nothing but stray files. One of documents is there to be served.
    const mayBeStray = showsContents(source, file) && file.kind !== "content";
    if (file.state !== "empty" && other.state === "empty" && !mayBeStray)
      return absence(node, path, "empty", isNamed && isNeeded(path));

    if ((file.summary ?? other.summary) === undefined || !showsContents(target, other)) return [];
    const lacking = (count: Count) => countIn(source, file, count) - countIn(target, other, count);
    const isFault = (lacking("named") > 0 || other.state === "empty") && isNeeded(path);
    const text = `lacks ${counted(lacking("present"), "file")} on ${node}`;
    return lacking("present") > 0 ? absence(node, path, "missing", isFault, text) : [];
  });
}

/**
 * What `source` has and `target` lacks: the defective files, and those that the list of `target` does not mention.
 *
 * An unmentioned named file counts as missing, because equal configurations lead to the same files. For example,
 * `conf.d/*.conf` cannot name a file that is gone. If the nodes may use different files (`mayUseOthers`), it is only
 * `unused`, unless `target` is known to want it, or it is content in a directory that `target` lists. Nothing is
 * concluded from a list that is cut short.
 */
function absentFiles(source: FileList, target: FileList, needs: Needs): FileDifference[] {
  const { node } = target;
  const others = byPath(target);
  const listed = defectiveFiles(source, target, needs);

  // If a script or configuration file is missing, the files that it refers to are unlisted too, although they may
  // exist.
  const isCutOff = listed.some(({ path, severity }) => severity === "fault" && others.get(path)?.kind !== "content");
  if (isCutOff || hasGap(source, target)) return listed;

  const extras = byPath(extrasOf(target));
  // An unexamined or empty directory accounts for all files below it.
  const covering = [
    ...[...extras.values()].filter(({ state }) => state === "unknown"),
    ...listed.filter(({ code }) => code === "empty"),
  ].map(({ path }) => path);
  const directories = target.entries.filter(({ isDirectory }) => isDirectory);
  const unlisted = unlistedFiles(source, target).flatMap(({ path, kind, isUnnamed }) => {
    if (isAnyWithin([path], covering)) return [];
    if (isUnnamed) return absence(node, path, "missing", false);

    // With another configuration, the node may use another file instead, such as its own certificate.
    const isInDirectory = directories.some((directory) => isBelow(path, directory.path));
    const isWanted = extras.get(path)?.state === "missing" || isAnyWithin([path], needs.declared);
    if (isWanted || (isInDirectory && (kind === "content" || !needs.mayUseOthers)))
      return absence(node, path, "missing", needs.isNeeded(path));
    if (needs.mayUseOthers || !needs.isNeeded(path))
      return absence(node, path, "unused", false, `is not used on ${node}`);
    return absence(node, path, "missing", true, `is missing or not used on ${node}`);
  });
  return [...listed, ...unlisted];
}

/**
 * Like `absentFiles`, for the extras of a list, such as special files. An absent extra is a fault only if `target` has
 * examined everything.
 */
function absentExtras(source: FileList, target: FileList, { isNeeded }: Needs): FileDifference[] {
  if (hasGap(source, target)) return [];

  const all = [...target.entries, ...extrasOf(target).entries];
  const others = byPath({ ...target, entries: all });
  const isComplete = all.every(({ state, isUnread }) => state !== "unknown" && !isUnread);
  return extrasOf(source)
    .entries.filter(exists)
    .flatMap(({ path, isUnnamed, state }) => {
      const found = others.get(path)?.state ?? "missing";
      if (found === state || found === "present" || found === "unknown") return [];
      return absence(target.node, path, found, !isUnnamed && isComplete && isNeeded(path));
    });
}

type Count = "present" | "named";

/** Counts the files below the directory that are present: all of them, or only the named ones. */
function countIn({ entries }: FileList, { path, summary }: SurveyedFile, count: Count): number {
  if (summary !== undefined) return summary[count] ?? 0;

  const below = entries.filter((file) => file.state === "present" && isBelow(file.path, path));
  const weightOf = (file: SurveyedFile) => (count === "named" && file.isUnnamed ? 0 : 1);
  return below.reduce((sum, file) => sum + (file.isDirectory ? (file.summary?.[count] ?? 0) : weightOf(file)), 0);
}
