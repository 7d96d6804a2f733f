// Sets and deletes the files of a resource.

import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { ownedFiles } from "../files/configured.ts";
import { FILE_PREFIX, markOf, type OwnedFile, parameterOf, WITHDRAWN } from "../files/parameters.ts";
import { didYouMean } from "../nearest.ts";
import { abridged } from "../values/wording.ts";
import { metaTarget } from "./meta.ts";
import { deleteOption, type OptionTarget, parametersOf, readOptions, setOption, setOptions } from "./options.ts";
import { type EditResult, plan } from "./plan.ts";
import { primitiveOf } from "./update.ts";

const NAMED_PATHS = 3;

function markEdits(cib: Element, meta: OptionTarget, removed: readonly OwnedFile[], withdraws: boolean) {
  if (removed.length === 0) return [];

  const marks = removed.map(markOf);
  const others = (readOptions(meta)[WITHDRAWN]?.split(" ") ?? []).filter((mark) => !marks.includes(mark));
  const value = [...others, ...new Set(withdraws ? marks : [])].join(" ");
  return value === "" ? deleteOption(meta, WITHDRAWN) : setOption(cib, meta, WITHDRAWN, value);
}

/** `removed`: paths. `withdraws`: the nodes put back what was there before those files. All of it is one change. */
export function fileEdits(
  cib: Element,
  id: string,
  files: readonly OwnedFile[],
  removed: readonly string[],
  withdraws = false,
): EditResult {
  const place = primitiveOf(cib, id);
  if ("refused" in place) return place;

  const target = parametersOf(place);
  const present = readOptions(target);
  const changed = files.filter((file) => present[`${FILE_PREFIX}${file.path}`] !== parameterOf(file)[1]);
  const edits = [
    ...setOptions(cib, target, changed.map(parameterOf)),
    ...removed.flatMap((path) => deleteOption(target, `${FILE_PREFIX}${path}`)),
    ...markEdits(
      cib,
      metaTarget(place),
      ownedFiles(cib).filter(({ path }) => removed.includes(path)),
      withdraws,
    ),
  ];

  const owner = place.element.attributes["id"];
  const named = (paths: readonly string[]) => abridged(paths, NAMED_PATHS);
  const summary = [
    ...(changed.length > 0 ? [`${owner} has a new version of ${named(changed.map(({ path }) => path))}.`] : []),
    ...(removed.length > 0 ? [`${owner} no longer owns ${named(removed)}.`] : []),
  ];
  return plan(edits, summary.join(" ") || `${owner} has these files already.`);
}

/** `next`, in which the nodes put back what was there before the files that `present` has and `next` lacks. */
export function withWithdrawals(present: Element, next: Element): Element {
  const kept = new Set(ownedFiles(next).map(({ path }) => path));
  const removed = ownedFiles(present).filter(({ path }) => !kept.has(path));

  let cib = next;
  for (const [id, files] of groupBy(removed, ({ resource }) => resource)) {
    const place = primitiveOf(cib, id);
    const edited = "refused" in place ? undefined : applyEdits(cib, markEdits(cib, metaTarget(place), files, true));
    if (edited?.ok) cib = edited.cib;
  }
  return cib;
}

export function deleteFileEdits(cib: Element, id: string, paths: readonly string[]): EditResult {
  const place = primitiveOf(cib, id);
  if ("refused" in place) return place;

  const owned = ownedFiles(cib).flatMap(({ resource, path }) =>
    resource === place.element.attributes["id"] ? path : [],
  );
  const unknown = paths.find((path) => !owned.includes(path));
  if (unknown !== undefined)
    return { refused: `"${id}" owns no file ${unknown}.${didYouMean(unknown, owned)}`, code: "not-found" };

  const result = fileEdits(cib, id, [], [...new Set(paths)]);
  return "refused" in result ? result : { ...result, notes: ["The files stay on the nodes' disks."] };
}
