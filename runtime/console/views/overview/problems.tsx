// The problems of the cluster, each with its cause and its fix.

import { useEffect, useState } from "preact/hooks";
import type { Problem } from "../../../model/status/problem-schema.ts";
import { CleanupButton, CreateFenceDeviceButton } from "../../actions/buttons.tsx";
import { isClusterBusy } from "../../data/live.ts";
import { useQuery } from "../../data/queries.ts";
import { href } from "../../data/route.ts";
import { cibVersion } from "../../data/state.ts";
import { Command, usePaged } from "../../ui/controls.tsx";
import { counted, Time, thousands } from "../../ui/format.tsx";
import { Card } from "../../ui/layout.tsx";
import { Badge } from "../../ui/status.tsx";
import "./problems.css";

const PAGE = 5;
const MAX_CAUSES = 4;
/** Resources are stopped for a moment in every failover. The scheduler is asked only once the cluster is quiet. */
const QUIET_MS = 1_500;

/** `omitted` is the number of further problems that the server did not send. */
export function Problems({ problems, omitted = 0 }: { problems: readonly Problem[]; omitted?: number }) {
  const [shown, more] = usePaged(problems, PAGE);
  if (problems.length === 0) return null;
  return (
    <Card title="Problems" aside={<span class="muted">{thousands(problems.length + omitted)}</span>} flush>
      <ul class="list">
        {shown.map((problem, index) => (
          <ProblemItem key={`${problem.code} ${problem.resource ?? index} ${problem.node}`} problem={problem} />
        ))}
      </ul>
      {more ||
        (omitted > 0 && (
          <p class="more muted">
            {counted(omitted, "more problem")}: <Command text="systole status --check" />
          </p>
        ))}
    </Card>
  );
}

function ProblemItem({ problem }: { problem: Problem }) {
  const { code, level, title, cause, epochMs, fix, command, node, resource, needsCleanup } = problem;
  const target = resource === undefined ? node && href("nodes", node) : href("resources", resource);

  return (
    <li class="problem">
      <div class="problem-title">
        <h3>{target ? <a href={target}>{title}</a> : title}</h3>
        <Badge tone={level === 2 ? "bad" : "warn"}>{level === 2 ? "critical" : "warning"}</Badge>
      </div>
      <dl>
        {cause !== undefined && (
          <>
            <dt>Cause</dt>
            <dd>
              {cause}{" "}
              {epochMs !== undefined && (
                <span class="muted">
                  <Time epochMs={epochMs} />
                </span>
              )}
            </dd>
          </>
        )}
        {cause === undefined && code === "resource-stopped" && resource && <WhenQuiet resource={resource} />}
        {(fix ?? command) !== undefined && (
          <>
            <dt>{fix === undefined ? "Details" : "Fix"}</dt>
            <dd>
              {fix}
              <div class="row">
                {command !== undefined && <Command text={command} />}
                {needsCleanup && resource !== undefined && <CleanupButton resource={resource} />}
                {code === "no-fence-device" && <CreateFenceDeviceButton />}
              </div>
            </dd>
          </>
        )}
      </dl>
    </li>
  );
}

/** Shows why a resource is stopped, once the CIB has not changed for `QUIET_MS`. */
function WhenQuiet({ resource }: { resource: string }) {
  const version = cibVersion.value;
  const isBusy = isClusterBusy.value;
  const [quietVersion, setQuietVersion] = useState<string>();
  useEffect(() => {
    if (isBusy) return;
    const timer = setTimeout(() => setQuietVersion(version), QUIET_MS);
    return () => clearTimeout(timer);
  }, [version, isBusy]);
  return quietVersion === undefined ? null : <StopCause resource={resource} version={quietVersion} />;
}

function StopCause({ resource, version }: { resource: string; version: string }) {
  const { data, failure } = useQuery("stopCauses", { resource }, version);
  if (data === undefined || failure !== undefined) return null;
  const { plannedOn, causes } = data;
  return (
    <>
      <dt>Cause</dt>
      <dd>
        {plannedOn.length > 0 && `${resource} is to run on ${plannedOn.join(", ")}, but has not started yet.`}
        {causes.length > 0 && `The scheduler keeps ${resource} stopped:`}
        <ul>
          {causes.slice(0, MAX_CAUSES).map((cause) => (
            <li key={cause}>{cause}</li>
          ))}
          {causes.length > MAX_CAUSES && <li class="muted">and {causes.length - MAX_CAUSES} more</li>}
        </ul>
      </dd>
    </>
  );
}
