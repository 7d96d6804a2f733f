// The steps of the front-end judge, and the checks of their effects. Where a resource runs is read from its agent's
// state file, not from the cluster.

import assert from "node:assert/strict";
import { existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { NODES, type Testbed } from "../../lab/testbed.ts";

export interface Observation {
  readonly lab: Testbed;
  /** Standard output and standard error of the command. */
  readonly output: string;
  readonly startedEpochMs: number;
}

export interface Check {
  /** Otherwise it must hold as soon as the command has returned. */
  readonly mayLag: boolean;
  readonly assert: (seen: Observation) => unknown;
}

export interface Step {
  readonly command: string;
  readonly checks: readonly Check[];
  /** n1 by default. */
  readonly on?: string;
  /** The command must exit with an error. */
  readonly fails?: boolean;
  /** For Pacemaker's lab, where the command would need systemd. */
  readonly withoutSystemd?: string;
  /** It changes nothing, so it is repeated once if the cluster had not settled. */
  readonly isQuery?: boolean;
  /** Sets the scene. It is not counted. */
  readonly prepare?: (lab: Testbed) => Promise<unknown>;
}

export interface Chapter {
  readonly name: string;
  readonly systoleOnly?: boolean;
  readonly steps: readonly Step[];
}

export const change = (command: string, ...checks: readonly Check[]): Step => ({ command, checks });

export const query = (command: string, ...patterns: readonly RegExp[]): Step => ({
  command,
  checks: [prints(...patterns)],
  isQuery: true,
});

export const refused = (command: string, ...checks: readonly Check[]): Step => ({ command, checks, fails: true });

export const on = (node: string, step: Step): Step => ({ ...step, on: node });

export const after = (prepare: NonNullable<Step["prepare"]>, step: Step): Step => ({ ...step, prepare });

export const settle = (lab: Testbed): Promise<string> => lab.sh("n1", "crm_resource --wait --timeout 180s");

export const settled = (step: Step): Step => after(settle, step);

export const atOnce = (check: Check): Check => ({ ...check, mayLag: false });

export const soon = (assertion: Check["assert"]): Check => ({ mayLag: true, assert: assertion });

export function prints(...patterns: readonly RegExp[]): Check {
  const assertion = ({ output }: Observation): void => {
    for (const pattern of patterns) assert.ok(pattern.test(output), `the output does not match ${pattern}`);
  };
  return atOnce(soon(assertion));
}

export const omits = (pattern: RegExp): Check =>
  atOnce(soon(({ output }) => assert.ok(!pattern.test(output), `the output matches ${pattern}`)));

/** A shell script succeeds. */
export const holds = (where: string, script: string): Check => soon(({ lab }) => lab.sh(where, script));

/** The CIB has a match for this XPath. It is read on another node than the one that made the change. */
export const has = (path: string): Check =>
  holds("n2", `[ "$(cibadmin --query | xmllint --xpath "boolean(${path})" -)" = true ]`);

export const lacks = (path: string): Check => has(`not(${path})`);

export const pair = (name: string, value: string): string => `nvpair[@name='${name}' and @value='${value}']`;

/** Of ocf:heartbeat:Dummy and ocf:pacemaker:Stateful, as seen from outside the node. */
function stateFile(lab: Testbed, node: string, resource: string): string | undefined {
  const root = lab.root(node);
  if (root === undefined) return undefined;
  const paths = [`run/resource-agents/Dummy-${resource}.state`, `run/Stateful-${resource}.state`];
  return paths.map((path) => join(root, path)).find(existsSync);
}

export const hostsOf = (lab: Testbed, resource: string): string[] =>
  NODES.filter((node) => stateFile(lab, node, resource) !== undefined);

export const runsOn = (resource: string, ...nodes: readonly string[]): Check =>
  soon(({ lab }) => assert.deepEqual(hostsOf(lab, resource), nodes, `${resource} runs on [${hostsOf(lab, resource)}]`));

export const stopped = (resource: string): Check => runsOn(resource);

/** It runs on exactly one node, which is none of `except`. */
export const runs = (resource: string, ...except: readonly string[]): Check =>
  soon(({ lab }) => {
    const hosts = hostsOf(lab, resource);
    assert.ok(hosts.length === 1 && !except.includes(hosts.join()), `${resource} runs on [${hosts}]`);
  });

export const together = (one: string, other: string): Check =>
  soon((seen) => {
    runs(one).assert(seen);
    runsOn(other, ...hostsOf(seen.lab, one)).assert(seen);
  });

/** Reads each state file. One that a stop has just removed counts as absent. */
function states<State>(lab: Testbed, resource: string, read: (file: string) => State): Map<string, State> {
  const found = new Map<string, State>();
  for (const node of NODES) {
    const file = stateFile(lab, node, resource);
    try {
      if (file !== undefined) found.set(node, read(file));
    } catch (error) {
      if (existsSync(file ?? "")) throw error;
    }
  }
  return found;
}

function startedSince({ lab, startedEpochMs }: Observation, resource: string): boolean[] {
  return [...states(lab, resource, (file) => statSync(file).mtimeMs > startedEpochMs).values()];
}

export const restarted = (resource: string): Check =>
  soon((seen) => assert.deepEqual(startedSince(seen, resource), [true], `${resource} has not been restarted`));

/** When the cluster has settled, it runs without having been started again. */
export const undisturbed = (resource: string): Check =>
  atOnce(
    soon(async (seen) => {
      await settle(seen.lab);
      assert.deepEqual(startedSince(seen, resource), [false], `${resource} has been stopped or restarted`);
    }),
  );

/** It is promoted on exactly one node, which is one of `nodes`. */
export const promoted = (resource: string, ...nodes: readonly string[]): Check =>
  soon(({ lab }) => {
    const roles = [...states(lab, resource, (file) => readFileSync(file, "utf8").trim())];
    const hosts = roles.filter(([, role]) => role === "Promoted").map(([node]) => node);
    assert.ok(hosts.length === 1 && nodes.includes(hosts.join()), `${resource} is promoted on [${hosts}]`);
  });

export const poweredOff = (node: string): Check =>
  atOnce(soon(({ lab }) => assert.equal(lab.root(node), undefined, `${node} has power`)));

export const failCount = (resource: string): string => `//nvpair[starts-with(@name,'fail-count-${resource}#')]`;

/** Kills a Dummy, and waits until its monitor has noticed and it runs again. */
export const crash = (resource: string) => async (lab: Testbed) => {
  await settle(lab);
  await lab.sh(hostsOf(lab, resource).join(), `rm /run/resource-agents/Dummy-${resource}.state`);
  await lab.sh("n1", `until cibadmin --query | grep 'name="fail-count-${resource}#'; do sleep 2; done`);
  await settle(lab);
};
