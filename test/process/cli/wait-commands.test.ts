// Runs every command that has --wait against a simulated cluster whose agent fails. A new command fails the first test
// until it has a case here.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import type { Command } from "commander";
import { createProgram } from "../../../runtime/cli/program.ts";
import { SILENT } from "../../docs/commands-page.ts";
import { FaultyCluster, serve } from "../../unit/cli/simulated-node.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-wait-"));
after(() => rmSync(directory, { recursive: true, force: true }));

const RESOURCES = `<primitive id="web" class="ocf" provider="systole" type="dummy"/><primitive id="db" class="ocf" provider="systole" type="stateful"/>`;
const CONSTRAINTS = `<rsc_location id="web-n1" rsc="web" node="n1" score="10"/><rsc_location id="db-n2" rsc="db" node="n2" score="10"/>`;
const TICKET = "constraint add web with-ticket paris";
const DEVICE = "fence-device create rack dummy --param directory=/run/power";

interface Case {
  /** Commands that succeed before the fault. */
  readonly setup?: readonly string[];
  /** Writes a command's output to a file, with one replacement. */
  readonly file?: readonly [command: string, name: string, old: string | RegExp, next: string];
  /** The arguments of the command. */
  readonly words?: string;
  /** What fails: the start or stop of a resource, or the start of a fence device. */
  readonly fault: "start" | "stop" | "device";
}

const CASES: Readonly<Record<string, Case>> = {
  "cluster start": { setup: ["cluster stop --keep-nodes --yes"], fault: "start" },
  "resource create": { words: "mail dummy", fault: "start" },
  "resource delete": { words: "web", fault: "stop" },
  "resource start": { setup: ["resource stop web"], words: "web", fault: "start" },
  "resource stop": { words: "web", fault: "stop" },
  "resource update": { words: "web --param delay=1s", fault: "start" },
  "resource rename": { words: "web shop", fault: "start" },
  "resource restart": { words: "web", fault: "start" },
  "resource manage": { setup: ["resource unmanage web", "standby n1"], words: "web", fault: "start" },
  "resource group": { words: "site web db", fault: "start" },
  "resource ungroup": { setup: ["resource group site web db"], words: "db", fault: "start" },
  "resource clone": { words: "web", fault: "start" },
  "resource promotable": { words: "db", fault: "start" },
  "resource move": { words: "web n2", fault: "start" },
  "resource ban": { words: "web n1", fault: "start" },
  "resource debug-start": { setup: ["resource stop web"], words: "web", fault: "start" },
  "resource clear": { setup: ["resource move web n2 --no-wait"], words: "web", fault: "start" },
  "resource unclone": { setup: ["resource clone web"], words: "web", fault: "stop" },
  "attribute set": { words: "n1 standby on", fault: "start" },
  "attribute delete": { setup: ["standby n1"], words: "n1 standby", fault: "start" },
  "tag add": { setup: ["tag add shop db", "constraint add shop never-on n1"], words: "shop web", fault: "start" },
  "tag remove": {
    setup: ["tag add shop db web", "constraint add shop never-on n1"],
    words: "shop web",
    fault: "start",
  },
  "fence-device update": { setup: [`${DEVICE} --no-wait`], words: "rack --param directory=/run/pdu", fault: "device" },
  standby: { words: "n1", fault: "start" },
  online: { setup: ["standby n1"], words: "n1", fault: "start" },
  maintenance: { setup: ["maintenance on", "standby n1"], words: "off", fault: "start" },
  stop: { fault: "stop" },
  "property set": { words: "stop-all-resources true", fault: "stop" },
  "property delete": { setup: ["property set stop-all-resources true"], words: "stop-all-resources", fault: "start" },
  "defaults set": { words: "target-role Stopped", fault: "stop" },
  "defaults delete": { setup: ["defaults set target-role Stopped"], words: "target-role", fault: "start" },
  "constraint add": { words: "web never-on n1", fault: "start" },
  "constraint remove": { setup: ["constraint add web with db --id both"], words: "both", fault: "start" },
  "ticket grant": { setup: [TICKET], words: "paris --yes", fault: "start" },
  "ticket revoke": { setup: [TICKET, "ticket grant paris --yes"], words: "paris", fault: "stop" },
  "ticket standby": { setup: [TICKET, "ticket grant paris --yes"], words: "paris", fault: "stop" },
  "ticket activate": {
    setup: [TICKET, "ticket grant paris --yes", "ticket standby paris"],
    words: "paris",
    fault: "start",
  },
  "fence-device create": { words: "rack dummy --param directory=/run/power", fault: "device" },
  // The stop of a device calls no agent.
  "fence-device delete": {
    setup: [`${DEVICE} --no-wait`, "constraint add web with rack"],
    words: "rack --force",
    fault: "stop",
  },
  "cib apply": { file: ["cib query", "cib.xml", 'node="n1" score', 'node="n2" score'], fault: "start" },
  "cib undo": { setup: ["standby n1"], words: "1", fault: "start" },
  "config apply": { file: ["config export", "cluster.ts", "prefers n1", "prefers n2"], words: "--yes", fault: "start" },
};

/** Commands that need no case, because they start and stop nothing. */
const WITHOUT_OPERATIONS = /^(acl|alert|fence level) |^(resource unmanage|cluster unfenced|plugin rename.*)$/;

/**
 * The commands that have --wait or --no-wait. A hidden flag has no effect, and does not count. Nor does an implied
 * flag: those commands share one wait, which has its own test below.
 */
function waitingCommands(command: Command, path: readonly string[] = []): string[] {
  const waits = command.options.some(({ long, hidden, implied }) => /^--(no-)?wait$/.test(long) && !hidden && !implied);
  const below = command.commands.flatMap((one) => waitingCommands(one, [...path, one.name()]));
  return waits ? [path.join(" "), ...below] : below;
}

test("each command that has --wait has a case", async () => {
  const commands = waitingCommands(await createProgram(SILENT)).filter((name) => !WITHOUT_OPERATIONS.test(name));
  assert.deepEqual([...commands, "resource debug-start"].sort(), Object.keys(CASES).sort());
});

test("a cleanup with --wait fails if the service fails again", async (t) => {
  const cluster = new FaultyCluster(RESOURCES, CONSTRAINTS);
  const run = await serve(t, cluster);
  cluster.faults.add("start");
  await run("resource restart web");
  cluster.run(5_000);
  assert.equal(JSON.parse((await run("resource cleanup web --wait --json")).out).error?.code, "held");

  cluster.faults.clear();
  assert.equal((await run("resource cleanup web --wait")).code, 0);
  assert.deepEqual(cluster.where("web"), ["n1"]);
});

test("a corrected timeout starts a banned service, and the preview and the wait know it", async (t) => {
  const cluster = new FaultyCluster(RESOURCES, CONSTRAINTS);
  const run = await serve(t, cluster);
  cluster.faults.add("start");
  await run("resource restart web");
  cluster.run(5_000);

  const { actions } = JSON.parse((await run("defaults set timeout 1min --operations --plan --json")).out);
  assert.deepEqual(
    actions.map(({ kind, subject }) => `${kind} ${subject}`),
    ["start web"],
  );
  assert.equal((await run("defaults set timeout 1min --operations --wait")).code, 1);

  cluster.faults.clear();
  assert.equal((await run("defaults set timeout 2min --operations --wait")).code, 0);
  assert.deepEqual(cluster.where("web"), ["n1"]);
});

test("the preview of a deletion shows the dependents that its stop interrupts", async (t) => {
  const run = await serve(t, new FaultyCluster(RESOURCES, CONSTRAINTS));
  const interrupted = async () => {
    const { actions } = JSON.parse((await run("resource delete web --force --plan --json")).out);
    return actions.flatMap(({ interrupts, subject }) => (interrupts ? subject : [])).sort();
  };
  await run("resource group site web db --wait");
  assert.deepEqual(await interrupted(), ["db", "web"]);

  assert.equal((await run("resource ungroup web --wait")).code, 0);
  assert.deepEqual(await interrupted(), ["web"]);
});

describe("with --wait, exit code 1 and the failed operation", { concurrency: 8 }, () => {
  for (const [command, { setup = [], file, words: args, fault }] of Object.entries(CASES)) {
    test(command, async (t) => {
      const cluster = new FaultyCluster(RESOURCES, CONSTRAINTS);
      const run = await serve(t, cluster);
      for (const line of setup) {
        const { code, err } = await run(line);
        assert.equal(code, 0, `${line}: ${err}`);
      }
      const path = file && join(directory, file[1]);
      if (file && path) writeFileSync(path, (await run(file[0])).out.replace(file[2], file[3]));
      cluster.faults.add(fault);
      const { code, out, err } = await run([command, path ?? [], args ?? [], "--wait"].flat().join(" "));
      assert.equal(code, 1, out + err);
      const operation = fault === "device" ? "start" : fault;
      assert.match(err, new RegExp(`^systole: Failed: ${operation} of \\w+ on n\\d: .*the disk is on fire`, "m"));
    });
  }
});
