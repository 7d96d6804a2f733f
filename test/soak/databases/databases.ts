// `npm run soak -- databases`: a database as its recipe sets it up, a client that writes all the time, and random faults.

import { spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Random } from "../../../runtime/sim/random.ts";
import { numberOption, textOption } from "../../bench/options.ts";
import { Client } from "../../lab/client.ts";
import { requires } from "../../lab/requires.ts";
import { Session } from "../../lab/session.ts";
import { type Scope, withScope } from "../../scope.ts";
import { Campaign } from "./campaign.ts";
import { FAULTS, type FaultKind, isFaultKind } from "./faults.ts";
import { Journal } from "./journal.ts";
import { type Database, KINDS, VIRTUAL_IP } from "./kinds.ts";
import { Observer } from "./observer.ts";
import { Rig } from "./rig.ts";

const USAGE = `usage: npm run soak -- databases [--kind ${Object.keys(KINDS).join("|")}] [--minutes N] [--seed N] [--round FIRST] [--faults ${Object.keys(FAULTS)}] [--keep]`;
const WRITE_TIMEOUT_MS = 3_000;
const WRITE_PAUSE_MS = 50;
const MAX_SETUPS = 3;

interface Plan {
  readonly database: Database;
  readonly minutes: number;
  readonly seed: number;
  readonly firstRound: number;
  readonly faults: readonly FaultKind[];
}

/** Runs the campaign for one kind, or for each in turn. Returns true if it found no violation. */
export async function databases(options: readonly string[]): Promise<boolean> {
  const kind = textOption(options, "kind");
  const chosen = Object.entries(KINDS).filter(([name]) => name === (kind ?? name));
  const faults = textOption(options, "faults")?.split(",") ?? Object.keys(FAULTS);
  if (chosen.length === 0 || !faults.every(isFaultKind)) return refuse(USAGE);
  const programs = Object.fromEntries(chosen.flatMap(([, { programs }]) => Object.entries(programs)));
  const obstacle = requires("namespaces", "overlays", { ...programs, nft: "nftables", arping: "iputils-arping" });
  if (obstacle) return refuse(`The campaign cannot run: ${obstacle}.`);
  const minutes = numberOption(options, "minutes", 20);
  const seed = numberOption(options, "seed", 1);
  const firstRound = numberOption(options, "round", 1);
  let isClean = true;
  for (const [name, database] of chosen) {
    const journal = new Journal();
    journal.note(`${name}, seed ${seed}, logs in ${journal.directory}`);
    const plan = { database, minutes, seed, firstRound, faults };
    let figures: string | undefined;
    for (let attempt = 1; figures === undefined; attempt += 1)
      figures = await withScope((scope) => run(scope, plan, journal, attempt < MAX_SETUPS));
    for (const finding of journal.findings) journal.note(finding);
    journal.note(`${name}, seed ${seed}: ${figures}, ${journal.findings.size} findings`);
    if (journal.findings.size > 0) isClean = false;
    else if (!options.includes("--keep")) rmSync(journal.directory, { recursive: true });
  }
  return isClean;
}

function refuse(reason: string): false {
  process.stderr.write(`${reason}\n`);
  return false;
}

/** Resolves with the run's statistics; undefined if it has to start over. */
async function run(scope: Scope, plan: Plan, journal: Journal, mayStartOver: boolean): Promise<string | undefined> {
  const { database } = plan;
  const rig = await Rig.create(scope, database, journal);
  scope.after(() => saveLogs(rig, journal));
  let hasLostNode = false;
  rig.onCrash = () => {
    hasLostNode = true;
  };
  try {
    await rig.install();
  } catch (error) {
    // On an overloaded machine a node can miss its heartbeats. The recipe's commands cannot be repeated.
    await sleep(1_000);
    if (!hasLostNode || !mayStartOver) throw error;
    journal.note("a node was lost during the recipe; starting over");
    return undefined;
  }
  const client = [...rig.cluster.enter("client"), ...database.client(VIRTUAL_IP, "application")];
  const writer = new Client([new Session(client, WRITE_TIMEOUT_MS).channel(database.write)], {
    pauseMs: WRITE_PAUSE_MS,
  });
  const observer = new Observer(rig, writer);
  scope.after(() => Promise.all([writer.stop(), observer.stop()]));
  const campaign = new Campaign(rig, writer, observer);
  let isWhole = await campaign.recover();
  const endMs = performance.now() + plan.minutes * 60_000;
  for (let round = plan.firstRound; isWhole && performance.now() < endMs; round += 1) {
    journal.round = round;
    journal.note(`--- round ${round}`);
    await campaign.strike(new Random(`databases/${plan.seed}/${round}`), plan.faults);
    isWhole = await campaign.recover();
    if (isWhole) await campaign.audit();
    saveLogs(rig, journal);
  }
  return [
    `faults ${JSON.stringify(Object.fromEntries(campaign.faults))}`,
    `${writer.acknowledged.length} writes acknowledged`,
    `${campaign.lost.size} lost`,
    `${observer.statusChecks} checks of a status that had to be red`,
    `${campaign.aided} rounds needed a cleanup to heal`,
  ].join(", ");
}

/** Saves the nodes' logs and stores, which are removed with the cluster. */
function saveLogs(rig: Rig, journal: Journal): void {
  for (const { node } of rig.machines)
    spawnSync("cp", ["-rT", node.directory, join(journal.directory, node.name)], { stdio: "ignore" });
}
