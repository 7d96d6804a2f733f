// Warns of the options without effect that a change sets.

import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { ignoredOptions } from "../../model/status/unused.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { Draft } from "./types.ts";

/** A whole file sets all its options, even if it changes nothing. */
export function withOptionWarnings(draft: Draft, isWholeFile: boolean): Draft {
  const ignoredIn = (cib: Element) => ignoredOptions(configurationAt(cib, momentNow()));
  const known = isWholeFile ? [] : ignoredIn(draft.before);
  const added = ignoredIn(draft.after).filter((text) => !known.includes(text));
  return { ...draft, warnings: [...draft.warnings, ...added] };
}
