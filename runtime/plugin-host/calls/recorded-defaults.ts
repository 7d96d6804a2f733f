// The defaults in a start record. A service is monitored and stopped with those of its start, also by a version of its
// agent that has others.

import type { TObject } from "typebox";
import { renamesOf, withFormerNames } from "../../../sdk/parameters.ts";
import { withCurrentNames } from "../../model/records/renamed-parameters.ts";
import { usableParameters } from "../catalogue/parameters.ts";

type Values = Readonly<Record<string, unknown>>;

function withoutWritten(schema: TObject, values: Values, written: Values): Values {
  const current = withCurrentNames(written, renamesOf(schema));
  return Object.fromEntries(Object.entries(values).filter(([name]) => !Object.hasOwn(current, name)));
}

/** The values that were not written. Their former names are included, for a rollback. */
export function defaultsAmong(schema: TObject, values: Values, written: Values): Values {
  return withFormerNames(schema, withoutWritten(schema, values, written));
}

/** A recorded default that this version does not accept gives way to its own. */
export function withRecordedDefaults(schema: TObject, written: Values, recorded: Values = {}): Values {
  return { ...withoutWritten(schema, usableParameters(schema, recorded), written), ...written };
}
