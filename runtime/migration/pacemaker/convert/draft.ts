// A configuration while it is being converted, with the findings so far.

import { applyEdits } from "../../../kernel/cib/edits.ts";
import { type Element, withChildren } from "../../../kernel/cib/element.ts";
import { type Moment, momentAt } from "../../../model/cib/moment.ts";
import { type Properties, propertiesOf } from "../../../model/cib/properties.ts";
import { filterChildren } from "../../../model/cib/sections.ts";
import { propertyEdits } from "../../../model/edits/cluster.ts";
import type { EditResult } from "../../../model/edits/plan.ts";
import { localZone } from "../../../os/time-zone.ts";
import { blocking, type MigrationNote } from "../types.ts";

export class Draft {
  /** The CIB, without its status. */
  cib: Element;
  readonly moment: Moment;
  readonly findings: MigrationNote[] = [];

  constructor(cib: Element, epochMs: number) {
    this.cib = filterChildren(cib, ({ name }) => name === "configuration");
    this.moment = momentAt(epochMs, localZone);
  }

  get properties(): Properties {
    return propertiesOf(this.cib, this.moment);
  }

  report(...findings: readonly MigrationNote[]): void {
    this.findings.push(...findings);
  }

  /** Applies edits. A refusal becomes a blocking finding. */
  edit(result: EditResult): void {
    const edited = "refused" in result ? { reason: result.refused } : applyEdits(this.cib, result.edits);
    if ("cib" in edited) this.cib = edited.cib;
    else this.report(blocking("not-convertible", edited.reason));
  }

  /** Sets a cluster property, even one that Systole does not know. Undefined deletes the property, if it is set. */
  setProperty(name: string, value: string | undefined): void {
    const result = propertyEdits(this.cib, name, value, true);
    if (value !== undefined || !("refused" in result)) this.edit(result);
  }

  /** Replaces each element below the root by the result of `change`, innermost first. Undefined removes the element. */
  rewrite(change: (element: Element) => Element | undefined): void {
    const below = (parent: Element): Element =>
      withChildren(
        parent,
        parent.children.flatMap((child) => change(below(child)) ?? []),
      );
    this.cib = below(this.cib);
  }
}
