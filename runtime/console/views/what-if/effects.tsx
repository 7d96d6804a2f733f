// A filterable list of what happens to services.

import { useState } from "preact/hooks";
import type { Effect } from "../../../advice/forecast/types.ts";
import { href } from "../../data/route.ts";
import { SearchBox, usePaged } from "../../ui/controls.tsx";
import { Card } from "../../ui/layout.tsx";
import { Badge, Empty } from "../../ui/status.tsx";
import { KINDS, Sentence } from "./labels.tsx";

const PAGE_SIZE = 25;
/** A shorter list needs no filter. */
const MIN_FILTERED = 10;

export interface EffectRow {
  readonly effect: Effect;
  /** The lost node. It is set if the list covers the losses of several nodes. */
  readonly node?: string;
}

export function Effects({ title, rows }: { title: string; rows: readonly EffectRow[] }) {
  const [filter, setFilter] = useState("");
  const wanted = filter.trim().toLowerCase();
  const matching = rows.filter(({ effect }) => `${effect.resource} ${effect.text}`.toLowerCase().includes(wanted));
  const [shown, more] = usePaged(matching, PAGE_SIZE);
  const aside = rows.length >= MIN_FILTERED && <SearchBox label="Filter services" value={filter} onInput={setFilter} />;

  return (
    <Card title={title} aside={aside} flush>
      {rows.length === 0 && <Empty icon="info" title="No running service is interrupted" />}
      {rows.length > 0 && matching.length === 0 && <Empty icon="search" title="No service matches" />}
      {matching.length > 0 && (
        <ul class="list whatif-effects">
          <li class="whatif-effects-head" aria-hidden="true">
            <span>Service</span>
            <span>Outcome</span>
            <span />
            <span>Downtime</span>
          </li>
          {shown.map((row) => (
            <Row key={`${row.node} ${row.effect.resource}`} {...row} />
          ))}
        </ul>
      )}
      {more}
    </Card>
  );
}

function Row({ effect: { resource, kind, text, reasons, downtime, basis, isByDesign }, node }: EffectRow) {
  const { word, tone, icon } = KINDS[kind];
  return (
    <li>
      {/* An instance of a unique clone has the page of its primitive. */}
      <a href={href("resources", resource.replace(/:\d+$/, ""))}>{resource}</a>
      <span>
        <Badge tone={tone} icon={icon}>
          {word}
        </Badge>
      </span>
      <div>
        <p>
          {node !== undefined && <a href={href("what-if", node)}>If {node} fails</a>}
          {node === undefined ? "It" : ", it"} {text}
          {basis !== undefined && ` (${basis})`}
          {isByDesign && " by design"}
          {reasons.length === 0 ? "." : ","}
        </p>
        {reasons.map((reason, at) => (
          <p key={reason.text} class="muted">
            {at === 0 ? "because" : "and"} <Sentence text={reason.text} />
            {at === reasons.length - 1 ? "." : ","}
          </p>
        ))}
      </div>
      <span class={downtime === undefined ? "number muted" : "number"}>
        <span class="visually-hidden">Downtime: </span>
        {downtime?.text ?? (tone === "bad" ? "until repaired" : "none")}
      </span>
    </li>
  );
}
