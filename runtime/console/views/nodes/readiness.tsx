// The card "Fencing readiness": whether each node could be fenced. The check reads the real fence devices, so it runs
// only when the card opens, and on request.

import { useMemo } from "preact/hooks";
import type { NodeReadiness, ReadingGroup } from "../../../advice/forecast/fencing-readiness.ts";
import type { Snapshot } from "../../../web/contract.ts";
import { type QueryState, useQuery } from "../../data/queries.ts";
import { freshness } from "../../data/state.ts";
import { NodeLink, ResourceLink } from "../../ui/controls.tsx";
import { counted, duration, Time } from "../../ui/format.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Card, Table } from "../../ui/layout.tsx";
import { Badge, Callout, Failure, Loading, Paragraphs } from "../../ui/status.tsx";
import { membershipVersion } from "./topology.ts";

const TONES = { ready: "good", "at risk": "warn", "not ready": "bad", unknown: "neutral" } as const;
const MAX_NAMED = 4;

export function ReadinessCard({ snapshot }: { snapshot: Snapshot }) {
  const board = useQuery("fencingReadiness", {});
  const { data, failure } = board;
  const version = membershipVersion(snapshot);
  // The memo keeps the version that was current when the result arrived.
  const isOutdated = useMemo(() => version, [data]) !== version;

  return (
    <Card title="Fencing readiness" aside={<CheckAgain board={board} />} flush>
      {failure !== undefined && <Failure failure={failure} />}
      {data === undefined && failure === undefined && <Loading text="Reading the power state of every node" />}
      {data !== undefined && (
        <>
          <div class="stack nodes-callouts">
            {!snapshot.status.fencing.enabled && (
              <Callout tone="warn" title="Fencing is disabled: no node is fenced." />
            )}
            {isOutdated && <Callout tone="info" title="Nodes or the configuration have changed since this check." />}
            {data.silent.length > 0 && (
              <Callout tone="warn" title={`No response from ${data.silent.join(", ")}`}>
                They may be busy. It is unknown what they can fence.
              </Callout>
            )}
          </div>
          <div class={isOutdated ? "nodes-outdated" : undefined}>
            <Table label="Table of fencing readiness" columns={["Node", "Fencing", "Devices and their readings"]}>
              {data.nodes.map((node) => (
                <ReadinessRow key={node.node} readiness={node} />
              ))}
            </Table>
          </div>
          <p class="nodes-note muted small-text">
            Nothing was switched. Unless a device identifies its machine, only a real fence shows that it switches the
            right one.
          </p>
        </>
      )}
    </Card>
  );
}

function CheckAgain({ board: { data, loading, reload } }: { board: QueryState<{ readonly epochMs: number }> }) {
  const { state } = freshness.value;
  // The button is not disabled while it loads, which would lose the focus.
  const check = () => loading || reload();
  return (
    <>
      {data !== undefined && (
        <span class="muted small-text">
          Checked at <Time epochMs={data.epochMs} />
        </span>
      )}
      {state !== "report" && (
        <button type="button" class="small" disabled={state !== "live"} aria-disabled={loading} onClick={check}>
          <Icon name="busy" />
          {loading ? "Checking…" : "Check again"}
        </button>
      )}
    </>
  );
}

function ReadinessRow({ readiness: { node, verdict, devices, notes } }: { readiness: NodeReadiness }) {
  return (
    <tr>
      <th scope="row">
        <NodeLink name={node} />
      </th>
      <td>
        <Badge tone={TONES[verdict]}>{verdict}</Badge>
      </td>
      <td class="nodes-readings">
        {devices.flatMap(({ id, machine, readings }) =>
          readings.map((group) => (
            <div key={`${id} ${group.from[0]}`}>
              <ResourceLink id={id} /> <Reading group={group} />
              {machine === "same" && <span class="muted">; identifies the right machine</span>}
            </div>
          )),
        )}
        <Paragraphs texts={notes} />
      </td>
    </tr>
  );
}

function Reading({ group: { result, isWrong, from, slowestMs, problem } }: { group: ReadingGroup }) {
  const readers = from.length > MAX_NAMED && !isWrong ? counted(from.length, "node") : from.join(", ");
  const text = result === "failed" ? "fails" : `reads “${result}”`;
  return (
    <>
      {isWrong ? <Badge tone="bad">{text}</Badge> : text} from {readers}
      {problem === undefined ? <span class="muted">, within {duration(slowestMs)}</span> : `: ${problem}`}
    </>
  );
}
