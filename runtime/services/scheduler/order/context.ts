// The data on which the ordering rules work.

import type { Agenda } from "./agenda.ts";
import type { Draft } from "./draft.ts";
import type { Phases } from "./phases.ts";
import type { Scopes } from "./scopes.ts";

export interface Context {
  /** The steps and chores that are to be ordered. */
  readonly agenda: Agenda;
  /** The things that start or stop as a whole: instances, groups, clones and bundles. */
  readonly scopes: Scopes;
  /** The points at which the starts, stops, promotions or demotions of a scope begin and end. */
  readonly phases: Phases;
  /** The rules add their edges here. */
  readonly draft: Draft;
}
