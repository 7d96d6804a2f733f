// Compares the file lists that two nodes have made for one resource. See docs/compare.md.

import { isAnyWithin } from "../../model/records/preflight/suppliers.ts";
import { MAX_SURVEYED_FILES, type SurveyedFile, type SurveyedFiles } from "../../model/records/preflight/survey.ts";
import { compareText } from "../../model/values/text.ts";
import { counted } from "../../model/values/wording.ts";

const PACKAGE_DIRECTORIES = ["/usr", "/lib", "/opt"];

export interface FileDifference {
  readonly path: string;
  /** `unused`: the node does not list it, and may not need it. `access`: the mode, owner or group. */
  readonly code: "missing" | "empty" | "unreadable" | "damaged" | "unused" | "content" | "access";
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
  /** Both nodes serve, so each needs what the other has. */
  readonly isSymmetric: boolean;
  /** The parameters or an unseen configuration file may make the nodes use different files. */
  readonly mayUseOthers: boolean;
}

/** A file that is unreadable by its mode may be readable through an ACL. */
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

/** Damage first, then by path. The service works on the node of `active`. */
export function fileDifferences(active: FileList, standby: FileList, rules: ComparisonRules): FileDifference[] {
  const damaged = [active, standby].flatMap(damagedFiles);
  const paths = damaged.map(({ path }) => path);
  const comparable = (list: FileList): FileList => ({
    ...list,
    entries: list.entries.filter(({ kind, path }) => kind !== "unchecked" && !paths.includes(path)),
  });
  return [...damaged, ...compareLists(comparable(active), comparable(standby), rules)];
}

/** At most one for each path. */
function compareLists(active: FileList, standby: FileList, rules: ComparisonRules): FileDifference[] {
  const isAccepted = (path: string): boolean => isAnyWithin([path], rules.accepted);
  const changed = changedFiles(active, standby);
  const edited = changed.filter(({ code, kind }) => code === "content" && kind === "configuration");

  // A configuration that differs on purpose explains a file only if the other node has one instead.
  const hasSubstitutes = unlistedFiles(active, standby).length > 0 && unlistedFiles(standby, active).length > 0;
  const mayUseOthers = rules.mayUseOthers || edited.some(({ path }) => hasSubstitutes || !isAccepted(path));

  // Another version of a package brings other files along.
  const isOtherVersion = changed.some(
    ({ code, path }) => code === "content" && hasProgram(active, path) && hasProgram(standby, path),
  );
  const isNeeded = (path: string): boolean => !isOtherVersion || !isAnyWithin([path], PACKAGE_DIRECTORIES);

  // The last one for a path counts.
  const found = [
    ...changed.map(({ kind: _, ...difference }) => difference),
    ...absentFiles(standby, active, { isNeeded: (path) => rules.isSymmetric && isNeeded(path), mayUseOthers }),
    ...absentFiles(active, standby, { isNeeded, mayUseOthers }),
  ];
  return [...new Map(found.map((difference) => [difference.path, difference])).values()]
    .map((difference): FileDifference => {
      const { severity, path } = difference;
      return severity === "difference" && isAccepted(path) ? { ...difference, severity: "accepted" } : difference;
    })
    .sort((first, second) => compareText(first.path, second.path));
}

/** Those that both nodes have. */
function changedFiles(active: FileList, standby: FileList): (FileDifference & Pick<SurveyedFile, "kind">)[] {
  const others = byPath(standby);
  const differ = (first?: string, second?: string) => first !== undefined && second !== undefined && first !== second;

  return active.entries.flatMap((file): ReturnType<typeof changedFiles> => {
    const other = others.get(file.path);
    if (other === undefined || !exists(file) || !exists(other)) return [];

    const common = { path: file.path, kind: file.kind, severity: "difference", node: standby.node } as const;
    if (file.isDirectory !== other.isDirectory || (active.keyId === standby.keyId && differ(file.digest, other.digest)))
      return [{ ...common, code: "content", text: `differs between ${active.node} and ${standby.node}` }];

    const text = `has ${file.access} on ${active.node}, but ${other.access} on ${standby.node}`;
    return differ(file.access, other.access) ? [{ ...common, code: "access", text }] : [];
  });
}

/** False for a directory that the node has not entered. */
function showsContents({ entries }: FileList, { path, state, isDirectory, summary }: SurveyedFile): boolean {
  if (!isDirectory) return false;
  return state === "empty" || summary !== undefined || entries.some((file) => isBelow(file.path, path));
}

/** Those of `source` about which `target` says nothing, not even through a directory above them. */
function unlistedFiles(source: FileList, target: FileList): SurveyedFile[] {
  const others = byPath(target);
  const opaque = target.entries.filter((file) => file.summary !== undefined || !showsContents(target, file));
  const unlisted = source.entries.filter((file) => exists(file) && !others.has(file.path));
  const above = [...opaque, ...unlisted.filter(({ isDirectory }) => isDirectory)];
  return unlisted.filter(({ path }) => !above.some((directory) => isBelow(path, directory.path)));
}

/** What `source` has and `target` lacks. `isNeeded`: whether `target` must have a file of `source`. */
function absentFiles(
  source: FileList,
  target: FileList,
  { isNeeded, mayUseOthers }: { readonly isNeeded: (path: string) => boolean; readonly mayUseOthers: boolean },
): FileDifference[] {
  const { node } = target;
  const others = byPath(target);
  const absence = (path: string, code: FileDifference["code"], isFault: boolean, text = `is ${code} on ${node}`) =>
    ({ path, code, severity: isFault ? "fault" : "difference", node, text }) as const;

  const listed = source.entries.filter(exists).flatMap((file) => {
    const other = others.get(file.path);
    if (other === undefined || other.state === "unknown") return [];

    // The node's own configuration names it, so even the active node would lack it at its next start.
    if (other.state === "missing" || (other.state === "unreadable" && file.state !== "unreadable"))
      return absence(file.path, other.state, true);
    if (file.state !== "empty" && other.state === "empty" && !showsContents(source, file))
      return absence(file.path, "empty", isNeeded(file.path));

    const isCounted = (file.summary ?? other.summary) !== undefined && showsContents(target, other);
    const lacking = isCounted ? countIn(source, file) - countIn(target, other) : 0;
    return lacking > 0
      ? absence(file.path, "missing", isNeeded(file.path), `lacks ${counted(lacking, "file")} on ${node}`)
      : [];
  });

  // What a lost script or configuration file refers to is unlisted too, although it may be there.
  const isCutOff = listed.some(({ path, severity }) => severity === "fault" && others.get(path)?.kind !== "content");
  // A gap that both lists have explains no difference between them.
  const hasGap = target.incomplete !== undefined && target.incomplete !== source.incomplete;
  if (isCutOff || hasGap || target.entries.length >= MAX_SURVEYED_FILES) return listed;

  const directories = target.entries.filter(({ isDirectory }) => isDirectory);
  const unlisted = unlistedFiles(source, target).map(({ path }) => {
    if (directories.some((directory) => isBelow(path, directory.path))) return absence(path, "missing", isNeeded(path));
    if (mayUseOthers || !isNeeded(path)) return absence(path, "unused", false, `is not used on ${node}`);
    return absence(path, "missing", true, `is missing or not used on ${node}`);
  });
  return [...listed, ...unlisted];
}

/** How many files below the directory are present. */
function countIn({ entries }: FileList, { path, summary }: SurveyedFile): number {
  if (summary !== undefined) return summary.present;

  const below = entries.filter((file) => file.state === "present" && isBelow(file.path, path));
  return below.reduce((sum, file) => sum + (file.isDirectory ? (file.summary?.present ?? 0) : 1), 0);
}
