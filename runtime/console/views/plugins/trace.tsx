// The live trace of a plugin's calls, on the node that the console is connected to. The node records only while a page
// polls.

import { useState } from "preact/hooks";
import type { ApiFailure } from "../../../web/contract.ts";
import type { TracedCall, TracePoll } from "../../../web/trace-routes.ts";
import { sleep, useAsyncEffect } from "../../data/async.ts";
import { failureOf, request } from "../../data/http.ts";
import { freshness, isAdministrator } from "../../data/state.ts";
import { duration, Time } from "../../ui/format.tsx";
import { Card } from "../../ui/layout.tsx";
import { Badge, Empty, Failure } from "../../ui/status.tsx";

const KEPT_CALLS = 100;
/**
 * The pause between polls. A plugin with many resources always has new calls, so the page would otherwise poll nonstop.
 */
const POLL_PAUSE_MS = 500;
const RETRY_MS = 2_000;

interface Received {
  readonly key: string;
  readonly node: string;
  readonly epochMs: number;
  readonly call: TracedCall;
}

function useTrace(kind: string, name: string, isOn: boolean) {
  const [calls, setCalls] = useState<readonly Received[]>([]);
  const [state, setState] = useState<{ readonly node?: string; readonly failure?: ApiFailure }>({});

  const follow = async (ended: AbortSignal): Promise<void> => {
    setState({});
    for (let cursor: TracePoll["cursor"] | undefined; isOn && !ended.aborted; ) {
      const result = await request<TracePoll>("plugin-calls", { kind, name, cursor }).catch(failureOf);
      if (ended.aborted) return;
      if ("calls" in result) {
        cursor = result.cursor;
        const { node } = cursor;
        const epochMs = Date.now();
        const fresh = result.calls.map((call, at) => ({ key: `${epochMs} ${at}`, node, epochMs, call })).reverse();
        setCalls((earlier) => [...fresh, ...earlier].slice(0, KEPT_CALLS));
      }
      setState("calls" in result ? { node: result.cursor.node } : { failure: result });
      await sleep("calls" in result ? POLL_PAUSE_MS : RETRY_MS);
    }
  };
  useAsyncEffect(follow, [kind, name, isOn]);

  return { calls, ...state };
}

export function Trace({ kind, name, node }: { kind: string; name: string; node: string }) {
  const [isOn, setOn] = useState(false);
  const trace = useTrace(kind, name, isOn);
  if (freshness.value.state === "report") return null;

  const controls = isAdministrator.value && (
    <>
      {trace.node && <Badge tone="busy">recording on {trace.node}</Badge>}
      <button type="button" class="small" onClick={() => setOn(!isOn)}>
        {isOn ? "Stop the trace" : "Start the trace"}
      </button>
    </>
  );

  return (
    <Card title="Live trace" aside={controls} flush>
      {trace.failure && <Failure failure={trace.failure} />}
      {!isAdministrator.value && (
        <Empty icon="lock" title="Only administrators can trace a plugin.">
          A trace shows the arguments of commands and the contents of files.
        </Empty>
      )}
      {isAdministrator.value && trace.calls.length === 0 && (
        <Empty
          icon="pulse"
          title={isOn ? "Waiting for the next call." : "See each call, and what the plugin does in it."}
        >
          The trace covers only node {node}, which the console follows.
        </Empty>
      )}
      {trace.calls.map((received) => (
        <Call key={received.key} received={received} />
      ))}
      {trace.calls.length > 0 && (
        <p class="more muted small-text">
          The latest calls on the followed node only, newest first. A busy plugin makes more than are shown.
        </p>
      )}
    </Card>
  );
}

function Call({ received: { node, epochMs, call } }: { received: Received }) {
  const { subject, verb, tookMs, outcome, reason, good, deeds, more, log = [] } = call;
  // `deeds` are the plugin's uses of capabilities, such as commands. Each log line is shown where it came between them.
  const logged = (count: number) =>
    log
      .filter(({ afterDeeds }) => afterDeeds === count)
      .map(({ level, text }) => ({ note: level, text, tone: "muted" }));
  const lines = [
    ...deeds.flatMap(({ text, tookMs: stepMs, result, failure }, at) => [
      ...logged(at),
      { note: duration(stepMs), text, tone: "" },
      ...(result === undefined ? [] : [{ note: "", text: `= ${result}`, tone: "muted" }]),
      ...(failure ? [{ note: failure.denied ? "denied" : "failed", text: failure.text, tone: "plugin-failed" }] : []),
    ]),
    ...logged(deeds.length),
    ...(more > 0 ? [{ note: "", text: `and ${more} more`, tone: "muted" }] : []),
    ...(reason === undefined ? [] : [{ note: "reason", text: reason, tone: "" }]),
  ];

  return (
    <details class="plugin-call">
      <summary>
        <span class="muted">
          <Time epochMs={epochMs} />
        </span>{" "}
        <strong>{verb}</strong> {subject} <span class="muted">on {node}</span>{" "}
        <Badge tone={good ? "good" : "bad"}>{outcome}</Badge> <span class="muted number">{duration(tookMs)}</span>
      </summary>
      {lines.length === 0 && <p class="muted">It used no capability.</p>}
      {lines.map(({ note, text, tone }, index) => (
        <p key={index}>
          <span class="muted small-text number">{note}</span>
          <code class={tone}>{text}</code>
        </p>
      ))}
    </details>
  );
}
