// The failures of a resource that have not been cleaned up.

import type { ClusterStatus, FailedOperation, Failure, ResourceStatus } from "../../../model/status/schema.ts";
import { CleanupButton } from "../../actions/buttons.tsx";
import { NodeLink, usePaged } from "../../ui/controls.tsx";
import { counted, duration, Time } from "../../ui/format.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Card } from "../../ui/layout.tsx";
import { concerning } from "./reload-key.ts";

/** The count that stands for INFINITY. */
const UNTIL_CLEANUP = 1_000_000;

interface Props {
  resource: ResourceStatus;
  status: ClusterStatus;
}

export function Failures({ resource, status }: Props) {
  const failed = status.failedOperations.filter(concerning(resource));
  const counts = status.failures.filter(concerning(resource));
  const operations = failed.toSorted((a, b) => (b.epochSeconds ?? 0) - (a.epochSeconds ?? 0));
  const places = Map.groupBy([...operations, ...counts], (failure) => `${failure.resource} ${failure.node}`);
  const [shown, more] = usePaged([...places], 5);
  if (shown.length === 0) return null;

  return (
    <Card title="Failures" aside={<CleanupButton resource={resource.id} />} flush>
      <ul class="list">
        {shown.map(([key, all]) => (
          <li key={key} class="resource-failure">
            <Icon name="bad" />
            <div class="resource-text">
              <strong>
                {all[0]?.resource} on <NodeLink name={all[0]?.node ?? ""} />
              </strong>
              {all.map((failure, index) =>
                "count" in failure ? (
                  <p key={index}>{countText(failure)}</p>
                ) : (
                  <Failed key={index} operation={failure} />
                ),
              )}
            </div>
          </li>
        ))}
      </ul>
      {more}
    </Card>
  );
}

function Failed({ operation: failed }: { operation: FailedOperation }) {
  const { operation, intervalMs, result, rc, reason, epochSeconds, execTimeMs } = failed;
  return (
    <>
      <p>
        The {operation}
        {intervalMs > 0 && ` (every ${duration(intervalMs)})`} failed: {result}{" "}
        <span class="muted">
          · exit code {rc}
          {execTimeMs !== undefined && ` · after ${duration(execTimeMs)}`}
          {epochSeconds !== undefined && [" · ", <Time key="time" epochMs={epochSeconds * 1_000} />]}
        </span>
      </p>
      {reason !== "" && <pre>{reason}</pre>}
    </>
  );
}

const RETRIES = {
  scheduled: "Next retry: ",
  running: "The start is being retried.",
  held: "The start is retried once it is possible without interrupting a service.",
  standby: "The start is retried when this node is needed.",
};

function countText({ count, threshold = 0, retry }: Failure) {
  if (retry?.nextEpochMs !== undefined) return [RETRIES.scheduled, <Time key="time" epochMs={retry.nextEpochMs} />];
  if (retry !== undefined) return RETRIES[retry.state];
  if (count >= UNTIL_CLEANUP) return "It is banned from this node. Fix the cause, then clean it up.";
  return `${counted(count, "failure")} on this node${threshold > 0 ? `; it is banned from it at ${threshold}` : ""}.`;
}
