// Decides when the timeline reloads the event history. It must poll, because the feed has only the events of one node.
// It polls sparingly, because each read makes all nodes search their files.

import { useEffect, useRef, useState } from "preact/hooks";
import { cibVersion, freshness, liveEvents } from "../../data/state.ts";

const TICK_MS = 1_000;
/**
 * How many ticks reload after a change. The reasons of a plan are recorded a second later, without a change of the CIB.
 */
const READS_AFTER_CHANGE = 3;
/** The interval of reloads in an idle cluster, for events that change nothing, and for an open incident's duration. */
const IDLE_TICKS = 15;

/** A version for `useQuery`: it changes every second while the cluster does, and rarely otherwise. */
export function useHistoryVersion(): number {
  const [version, setVersion] = useState(0);
  const signature = () => `${cibVersion.peek()} ${liveEvents.peek().at(-1)?.epochMs}`;
  const last = useRef({ signature: signature(), ticks: 0 });
  useEffect(() => {
    const timer = setInterval(() => {
      if (document.hidden || freshness.peek().state !== "live") return;
      const ticks = signature() === last.current.signature ? last.current.ticks + 1 : 0;
      last.current = { signature: signature(), ticks };
      if (ticks < READS_AFTER_CHANGE || ticks % IDLE_TICKS === 0) setVersion((count) => count + 1);
    }, TICK_MS);
    return () => clearInterval(timer);
  }, []);
  return version;
}
