// The output of a service on all nodes, for administrators. The nodes are asked only while it is shown.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { ApiFailure } from "../../../web/contract.ts";
import type { ServiceLogs } from "../../../web/log-routes.ts";
import { sleep, useAsyncEffect } from "../../data/async.ts";
import { failureOf, request } from "../../data/http.ts";
import { isAdministrator } from "../../data/state.ts";
import { Card } from "../../ui/layout.tsx";
import { Callout, Callouts, Loading } from "../../ui/status.tsx";
import "./logs.css";

const POLL_PAUSE_MS = 2_000;
/** A reader who has scrolled further up than this is not taken to new lines. */
const FOLLOW_MARGIN_PX = 24;

export function Logs({ id }: { id: string }) {
  const [isShown, setShown] = useState(false);
  if (!isAdministrator.value) return null;
  const toggle = (
    <button type="button" class="small" onClick={() => setShown(!isShown)}>
      {isShown ? "Hide the log" : "Show the log"}
    </button>
  );
  return (
    <Card title="Log" aside={toggle}>
      {isShown ? (
        <Output id={id} />
      ) : (
        <p class="muted">The last lines that the service has written, from every node.</p>
      )}
    </Card>
  );
}

function useLogs(resource: string): ServiceLogs | ApiFailure | undefined {
  const [result, setResult] = useState<ServiceLogs | ApiFailure>();
  const follow = async (ended: AbortSignal): Promise<void> => {
    while (!ended.aborted) {
      if (!document.hidden) setResult(await request<ServiceLogs>("resource-logs", { resource }).catch(failureOf));
      await sleep(POLL_PAUSE_MS);
    }
  };
  useAsyncEffect(follow, [resource]);
  return result;
}

function Output({ id }: { id: string }) {
  const result = useLogs(id);
  if (result === undefined) return <Loading />;
  if (!("lines" in result))
    return <Callout tone={result.code === "no-output" ? "info" : "bad"} title={result.message} />;

  const bySource = Map.groupBy(result.lines, ({ node, resource }) => `${resource} on ${node}`);
  return (
    <div class="stack">
      <Callouts tone="warn" titles={result.notices.map(({ text }) => text)} />
      {bySource.size === 0 && <p class="muted">The log is empty.</p>}
      {[...bySource.keys()].sort().map((source) => (
        <Lines key={source} source={source} lines={bySource.get(source) ?? []} />
      ))}
    </div>
  );
}

function Lines({ source, lines }: { source: string; lines: ServiceLogs["lines"] }) {
  const text = lines.map((line) => line.text).join("\n");
  const box = useRef<HTMLPreElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [text]);
  const onScroll = ({ currentTarget }: { currentTarget: HTMLElement }) => {
    isAtEnd.current =
      currentTarget.scrollHeight - currentTarget.scrollTop - currentTarget.clientHeight < FOLLOW_MARGIN_PX;
  };
  return (
    <div class="resource-log">
      <h3>{source}</h3>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex lint/a11y/useSemanticElements: a scrollable area must take the focus */}
      <pre ref={box} role="group" aria-label={`Log of ${source}`} tabIndex={0} onScroll={onScroll}>
        {text}
      </pre>
    </div>
  );
}
