// The data on which the ordering rules work.

import type { Agenda } from "./agenda.ts";
import type { Draft } from "./draft.ts";
import type { Phases } from "./phases.ts";
import type { Scopes } from "./scopes.ts";

export interface Context {
  readonly agenda: Agenda;
  readonly scopes: Scopes;
  readonly phases: Phases;
  /** The rules add their edges here. */
  readonly draft: Draft;
}
