// Tests the decision table for stops (docs/operate/fencing.md#when-a-stop-fails). A story combines the kind of agent,
// the state of db, an obstacle to calling the agent, the behaviour of its stop, and the reason for the stop.
//
// The cluster (site.ts) has three nodes and the group disk, db, app, which prefers n3. `size` is a parameter of db.
// `site.done` lists the agent calls other than monitors, `site.fenced` the fenced nodes, and `site.hosts` the nodes
// that run a service. Nodes are numbered from 1, but `site.machines` from 0: `machines[2]` is n3.

import assert from "node:assert/strict";
import { test } from "node:test";
import { IS_QUICK } from "../../runs.ts";
import { MONITOR_MS, Site, TIMEOUT_MS } from "./site.ts";

/** A quick run takes every seventh story. The stride shares no factor with the number of reasons or policies. */
const QUICK_STRIDE = 7;

const AGENTS = ["script", "plugin"] as const;
/** The state of db. In the first two it has never run: its probe or its start fails. */
const STATES = ["probed", "half-started", "running", "failed"] as const;
/** Whether the agent cannot be called: briefly ("passing"), for good ("lasting"), or because the node is broken. */
const OBSTACLES = ["none", "passing", "lasting", "broken-node"] as const;
/**
 * "lies": a plugin reports a stop that has not happened. A script has to verify its stop itself, so its lie is the
 * opposite: a failure after a real stop.
 */
const STOPS = ["works", "fails", "lies", "hangs"] as const;

const REASONS = {
  none: () => {},
  parameter: (site) => site.configure({ size: "2" }),
  preference: (site) => site.configure({ home: "n2" }),
  disabled: (site) => site.configure({ isDisabled: true }),
  deleted: (site) => site.configure({ hasDb: false }),
  ban: (site) => site.configure({ score: "-INFINITY" }),
  standby: (site) => site.configure({ isStandby: true }),
  ticket: (site) => site.ticket("revoke"),
  quorum: (site) => [1, 2].map((id) => site.powerOff(id)),
};
/** The reasons that do not force db off its node. */
const MAY_STAY = ["none", "parameter", "preference"];
const LOSSES = ["ticket", "quorum"];

/** The decision table: what must happen to db on n3. */
function expectation({ state, obstacle, stop, reason, onFail }): "untouched" | "stopped" | "blocked" | "fenced" {
  const isUncallable = obstacle === "lasting" || obstacle === "broken-node";
  if (state === "running" && obstacle === "lasting" && MAY_STAY.includes(reason)) return "untouched";
  if (state === "running" && !isUncallable && reason === "none") return "untouched";
  if (state === "probed" && obstacle !== "none") return "stopped";
  if (!isUncallable && stop === "works") return "stopped";

  if (onFail !== undefined) return onFail === "fence" ? "fenced" : "blocked";
  if (state === "probed") return "blocked";
  return state === "half-started" && !LOSSES.includes(reason) ? "blocked" : "fenced";
}

/** Makes db misbehave on n3. */
function injectFaults(site: Site, { agent, state, obstacle, stop }): void {
  const machine = site.machines[2];
  const reason = "scripted";
  const failure =
    agent === "script" ? { outcome: "exit", code: 1, reason } : { outcome: "error", code: "generic", reason };
  // The obstacle arises after the failure that leads to the stop.
  let obstructedMs = state === "running" ? site.nowMs : undefined;
  let isSick = state === "probed" || state === "failed";

  site.hangs = (node, { resource, verb }) => node === 3 && resource.id === "db" && verb === "stop" && stop === "hangs";
  machine.override = ({ resource, verb }) => {
    if (resource.id !== "db") return undefined;

    const lastsMs = { none: 0, passing: TIMEOUT_MS * 0.75 }[obstacle] ?? Number.POSITIVE_INFINITY;
    if (obstructedMs !== undefined && site.nowMs < obstructedMs + lastsMs)
      return {
        outcome: { outcome: "error", code: "privileges", reason },
        obstacle: obstacle === "broken-node" ? obstacle : "agent",
      };

    if (verb === "start" && state === "half-started") {
      machine.services.add("db:1");
      isSick = true;
    }
    if (verb !== "stop") {
      if (isSick) obstructedMs ??= site.nowMs;
      return isSick ? { outcome: failure } : undefined;
    }

    if (stop === "works") isSick = false;
    if (stop === "lies" && agent === "script") machine.services.delete("db:1");
    return stop === "works"
      ? undefined
      : { outcome: stop === "lies" && agent === "plugin" ? { outcome: "done" } : failure };
  };
}

/** Plays one story, and asserts the outcome that the table demands. */
function judge(story): void {
  const { agent, state, obstacle, reason, onFail } = story;
  const hasRun = state === "running" || state === "failed";
  const site = new Site({ agent, onFail });
  if (hasRun) {
    site.configure({ hasDb: true });
    site.run(1_000);
    assert.deepEqual(site.hosts("app"), [3]);
    site.done.length = 0;
  }

  const beganMs = site.nowMs;
  injectFaults(site, story);
  if (!hasRun) site.configure({ hasDb: true });
  site.run(MONITOR_MS);
  REASONS[reason](site);
  site.settle();

  const expected = expectation(story);
  // A node without quorum only demands its fence. Those that have quorum carry it out.
  if (reason === "quorum" && site.demandsFence(3)) site.kill(3);
  assert.deepEqual(site.fenced, expected === "fenced" ? [3] : [], "fences");
  assert.ok(!site.done.includes("stop bystander n1"));
  if (expected === "fenced" && obstacle === "lasting")
    assert.ok(site.fencedAtMs - beganMs > TIMEOUT_MS * 0.75, "retries");
  if (expected === "untouched") assert.deepEqual(site.done, [], "left alone");

  const isWanted = !["disabled", "deleted", ...LOSSES].includes(reason);
  if (expected === "blocked") assert.deepEqual(site.hosts("app"), [], "dependent is blocked");
  else assert.equal(site.hosts("app").length, isWanted ? 1 : 0, "failover");
  if (expected !== "blocked" && !isWanted) assert.deepEqual(site.hosts("db"), [], "stopped");
  if (expected === "blocked" && reason === "none") assert.deepEqual(site.hosts("disk"), [3], "prerequisite stays");

  assertRecovers(site);
}

/** Removes all faults, and asserts that the group returns to n3 without another fence. */
function assertRecovers(site: Site): void {
  const fenced = [...site.fenced];
  site.machines[2].override = () => undefined;
  site.hangs = () => false;

  site.powerOn();
  site.run(MONITOR_MS);
  site.configure({ hasDb: true, isDisabled: false, isStandby: false, score: "0", home: "n3" });
  site.ticket("grant");
  site.cleanUp();
  site.run(2 * TIMEOUT_MS);
  assert.deepEqual(
    [...["disk", "db", "app"].map((id) => site.hosts(id)), site.fenced],
    [[3], [3], [3], fenced],
    "recovery",
  );
}

function assertAll(stories): void {
  const sample = stories.filter((_, index) => !IS_QUICK || index % QUICK_STRIDE === 3);
  const verdicts = sample.flatMap((story) => {
    try {
      judge(story);
      return [];
    } catch (error) {
      return `${Object.values(story).join(" ")}: ${error.message.split("\n")[0]} ${JSON.stringify(error.actual)}`;
    }
  });
  assert.equal(verdicts.join("\n"), "");
}

for (const agent of AGENTS)
  for (const state of STATES) {
    // With a permanent obstacle the agent is never called, so one behaviour of its stop is enough.
    const faults = OBSTACLES.flatMap((obstacle) =>
      (obstacle === "none" || obstacle === "passing" ? STOPS : ["works"]).map((stop) => ({
        agent,
        state,
        obstacle,
        stop,
      })),
    );

    test(`a ${state} service of a ${agent} follows the table`, () =>
      assertAll(faults.flatMap((fault) => Object.keys(REASONS).map((reason) => ({ ...fault, reason })))));

    test(`a ${state} service of a ${agent} follows an explicit on-fail`, () =>
      assertAll(faults.flatMap((fault) => ["fence", "block"].map((onFail) => ({ ...fault, reason: "ban", onFail })))));
  }
