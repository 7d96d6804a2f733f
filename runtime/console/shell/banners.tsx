// The banner on every page that warns if the data may be outdated, or if the node has no quorum.

import { AllDemoButtons } from "../actions/demo-buttons.tsx";
import { confirmedEpochMs } from "../data/live.ts";
import { href } from "../data/route.ts";
import { freshness, snapshot } from "../data/state.ts";
import { Time } from "../ui/format.tsx";
import { Callout } from "../ui/status.tsx";

export function Banners() {
  return (
    <div class="banners" role="alert">
      <Banner />
    </div>
  );
}

function Banner() {
  const current = freshness.value;
  const status = snapshot.value?.status;
  if (current.state === "stale") {
    return (
      <Callout tone="bad" title={current.title}>
        {current.reason} {status === undefined ? <AllDemoButtons /> : <Age epochMs={status.epochMs} />}
      </Callout>
    );
  }

  if (status === undefined) return null;
  if (current.state === "connecting") {
    return (
      <Callout tone="busy" title="Updating">
        <Age epochMs={status.epochMs} />
      </Callout>
    );
  }

  if (status.quorum.quorate) return null;
  if (!status.quorum.established) {
    return (
      <Callout tone="warn" title={`${status.localNode ?? "This node"} is forming a membership with the other nodes`}>
        Until then, it does not know the state of the cluster, and it refuses changes.
      </Callout>
    );
  }
  return (
    <Callout tone="bad" title={`${status.localNode ?? "This node"} has no quorum`}>
      It refuses changes, and cannot see the missing nodes: they may have taken over. See{" "}
      <a href={href("nodes")}>Nodes and fencing</a>.
    </Callout>
  );
}

function Age({ epochMs }: { epochMs: number }) {
  return (
    <>
      The page shows the state of <Time epochMs={Math.max(epochMs, confirmedEpochMs.value)} />, which may be outdated.
    </>
  );
}
