// Moves, standby and maintenance that are still in effect, each with the way to end it.

import type { ClusterStatus } from "../../../model/status/schema.ts";
import { LeftBehindAction } from "../../actions/buttons.tsx";
import { Command, usePaged } from "../../ui/controls.tsx";
import { duration } from "../../ui/format.tsx";
import { Card } from "../../ui/layout.tsx";

const PAGE = 5;
const MINUTE_MS = 60_000;

export function LeftBehindCard({ status: { leftBehind, epochMs } }: { status: ClusterStatus }) {
  const [shown, more] = usePaged(leftBehind, PAGE);
  if (leftBehind.length === 0) return null;
  return (
    <Card title="Left behind" aside={<span class="muted">{leftBehind.length}</span>} flush>
      <ul class="list">
        {shown.map((item) => (
          <li key={item.element ?? item.text} class="overview-left">
            <div>
              <p>
                <strong>{item.text}</strong>
                {item.sinceEpochMs !== undefined && <span class="muted"> for {age(epochMs - item.sinceEpochMs)}</span>}
              </p>
              <Command text={item.command} />
            </div>
            <LeftBehindAction item={item} />
          </li>
        ))}
      </ul>
      {more}
    </Card>
  );
}

function age(ms: number): string {
  return ms < MINUTE_MS ? "less than a minute" : duration(ms - (ms % MINUTE_MS));
}
