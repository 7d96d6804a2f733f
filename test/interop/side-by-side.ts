// Runs one table of scenarios against a bundled agent and its Debian OCF counterpart. The agent's page must list each
// difference.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { exitStatusOf } from "../../runtime/services/executor/ocf.ts";
import { readPage } from "../docs/pages.ts";
import { requires } from "../lab/requires.ts";
import { AgentHarness } from "./agent-harness.ts";

const OCF_AGENTS = "/usr/lib/ocf/resource.d/heartbeat";

export type Parameters = Readonly<Record<string, string>>;

/** Calls a verb of one resource; resolves with `ok`, `stopped` or `error`. */
export type Resource = (verb: "start" | "stop" | "monitor" | "reload") => Promise<string>;

/** The harness passed to a scenario. */
export interface Harness {
  /** The parameters are those of the bundled agent. */
  readonly resource: (parameters: Parameters, id?: string) => Resource;
  readonly directory: string;
  readonly t: TestContext;
}

export interface Scenario {
  /** Resolves with what was observed. */
  readonly play: (stage: Harness) => Promise<readonly unknown[]>;
  readonly ours: readonly unknown[];
  /** Absent if the result is the same. Otherwise the page has a table row that begins with the scenario's name. */
  readonly theirs?: readonly unknown[];
}

export interface Pair {
  readonly ours: string;
  readonly theirs: string;
  readonly translate: (parameters: Parameters) => Parameters;
  /** Runs before each scenario. */
  readonly reset?: () => void;
}

export function ocfAgentMissing(name: string): string | false {
  return requires({ [join(OCF_AGENTS, name)]: "resource-agents" });
}

function formatExitCode(rc: number | null): string {
  if (rc === 0) return "ok";
  return rc === 7 ? "stopped" : "error";
}

function bundled(t: TestContext, pair: Pair): Harness["resource"] {
  const agents = new AgentHarness();
  t.after(() => agents.close());
  return (parameters, id = "resource") => {
    const { call } = agents.resource(pair.ours, parameters, id);
    return async (verb) => {
      const status = formatExitCode(exitStatusOf(await call(verb), false).rc);
      // The host responds the same way to a stop of something that it never started.
      return verb === "stop" && status === "stopped" ? "ok" : status;
    };
  };
}

function ocf(directory: string, pair: Pair): Harness["resource"] {
  return (parameters, id = "resource") => {
    const keys = Object.entries(pair.translate(parameters)).map(([name, value]) => [`OCF_RESKEY_${name}`, value]);
    const env = {
      PATH: process.env["PATH"],
      OCF_ROOT: "/usr/lib/ocf",
      OCF_RESOURCE_INSTANCE: id,
      HA_RSCTMP: directory,
      ...Object.fromEntries(keys),
    };
    return async (verb) =>
      formatExitCode(
        spawnSync(join(OCF_AGENTS, pair.theirs), [verb], { env, stdio: "ignore", timeout: 60_000 }).status,
      );
  };
}

/** Defines two tests for each scenario. */
export function sideBySide(pair: Pair, scenarios: Readonly<Record<string, Scenario>>): void {
  const page = readPage(`docs/reference/agents/${pair.ours}.md`);
  for (const [name, { play, ours, theirs }] of Object.entries(scenarios)) {
    for (const agent of [pair.ours, `ocf:heartbeat:${pair.theirs}`]) {
      test(`${name}: ${agent}`, async (t) => {
        const directory = mkdtempSync(join(tmpdir(), "systole-side-"));
        const isOurs = agent === pair.ours;
        const resource = isOurs ? bundled(t, pair) : ocf(directory, pair);
        pair.reset?.();
        try {
          assert.deepEqual(await play({ resource, directory, t }), isOurs ? ours : (theirs ?? ours));
        } finally {
          t.after(() => rmSync(directory, { recursive: true, force: true }));
        }
        assert.equal(page.text.includes(`\n| ${name} |`), theirs !== undefined, `${page.path} lists the differences`);
      });
    }
  }
}
