// The facts that rules are evaluated against.

import type { Element } from "../../kernel/cib/element.ts";
import type { ZoneOffset } from "./iso8601.ts";

type Values = ReadonlyMap<string, string>;

export interface Clock {
  readonly nowEpochSeconds: number;
  /** The zone of date specifications, and of times that name none. */
  readonly zoneMinutes: ZoneOffset;
  /** Receives each later second at which a date that was evaluated changes its result. */
  readonly changesAt?: ((epochSeconds: number) => void) | undefined;
}

export interface AttributeSources {
  readonly nodeAttributes?: Values | undefined;
  /** For value-source="param". */
  readonly resourceParameters?: Values | undefined;
  /** For value-source="meta". */
  readonly resourceMeta?: Values | undefined;
  /** Rewrites the attribute name of an expression, to expand the submatches of an rsc-pattern. */
  readonly expandName?: ((name: string) => string) | undefined;
}

export interface RuleInput extends Clock, AttributeSources {
  /** Follows id-ref; undefined for a dangling reference. */
  readonly resolve: (element: Element) => Element | undefined;
  /** The agent, for rsc_expression. */
  readonly resourceClass?: string | undefined;
  readonly provider?: string | undefined;
  readonly type?: string | undefined;
  /** For op_expression. */
  readonly operation?: { readonly name: string; readonly intervalMs: number } | undefined;
}
