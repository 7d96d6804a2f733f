// The output of a service on all nodes, for administrators. The nodes are asked only while it is shown.

import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { ApiFailure } from "../../../web/contract.ts";
import type { ServiceLogs } from "../../../web/log-routes.ts";
import { failureOf, request } from "../../data/http.ts";
import { isAdministrator } from "../../data/state.ts";
import { Card } from "../../ui/layout.tsx";
import { Callout, Loading } from "../../ui/status.tsx";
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
  useEffect(() => {
    let isOver = false;
    const follow = async (): Promise<void> => {
      while (!isOver) {
        if (!document.hidden) setResult(await request<ServiceLogs>("resource-logs", { resource }).catch(failureOf));
        await new Promise((resolve) => setTimeout(resolve, POLL_PAUSE_MS));
      }
    };
    void follow();
    return () => {
      isOver = true;
    };
  }, [resource]);
  return result;
}

function Output({ id }: { id: string }) {
  const result = useLogs(id);
  if (result === undefined) return <Loading />;
  if (!("lines" in result))
    return <Callout tone={result.code === "no-output" ? "info" : "bad"} title={result.message} />;

  const bySource = new Map<string, string[]>();
  for (const { node, resource, text } of result.lines) {
    const source = `${resource} on ${node}`;
    const lines = bySource.get(source) ?? [];
    lines.push(text);
    bySource.set(source, lines);
  }
  return (
    <div class="stack">
      {result.notices.map(({ text }) => (
        <Callout key={text} tone="warn" title={text} />
      ))}
      {bySource.size === 0 && <p class="muted">The log is empty.</p>}
      {[...bySource.keys()].sort().map((source) => (
        <Lines key={source} source={source} text={bySource.get(source)?.join("\n") ?? ""} />
      ))}
    </div>
  );
}

function Lines({ source, text }: { source: string; text: string }) {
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
