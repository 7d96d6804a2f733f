// `npm run soak -- unattended`: a month without an operator. See docs/internals/soaks.md.

import { setTimeout as sleep } from "node:timers/promises";
import { Random } from "../../../runtime/sim/random.ts";
import { numberOption, textOption } from "../../bench/options.ts";
import { requires } from "../../lab/requires.ts";
import { SITE } from "../../lab/site.ts";
import { withScope } from "../../scope.ts";
import { FAULTS, HARMLESS } from "./faults.ts";
import { Shop } from "./shop.ts";

const DEFAULT_MINUTES = 20;
/** The longest delay of a retry, and a minute for the start. */
const RECOVERY_SECONDS = 360;
const POLL_MS = 2_000;

interface Settings {
  /** The faults of each round. Those of one round overlap. */
  readonly rounds: Iterable<readonly string[]>;
  readonly minutes: number;
  readonly recoveryMs: number;
}

export async function unattended(options: readonly string[]): Promise<boolean> {
  const chosen = textOption(options, "faults")?.split(",");
  const rounds = chosen?.map((round) => round.split("+"));
  const obstacle = rounds?.flat().some((name) => !Object.hasOwn(FAULTS, name))
    ? `--faults takes ${Object.keys(FAULTS).join(", ")}`
    : requires(...SITE, "loop devices", { haproxy: "haproxy", dnsmasq: "dnsmasq-base" });
  if (obstacle) {
    console.error(`This campaign cannot run: ${obstacle}.`);
    return false;
  }

  const settings = {
    rounds: rounds ?? randomRounds(new Random(`${numberOption(options, "seed", 1)}`)),
    minutes: numberOption(options, "minutes", DEFAULT_MINUTES),
    recoveryMs: 1_000 * numberOption(options, "recovery-seconds", RECOVERY_SECONDS),
  };
  return await withScope(async (scope) => run(await Shop.open(scope, numberOption(options, "nodes", 2)), settings));
}

/** Each fault alone, and then pairs. */
function* randomRounds(random: Random): Generator<readonly string[]> {
  const names = Object.keys(FAULTS);
  for (const name of random.shuffled(names)) yield [name];
  for (;;) yield random.shuffled(names).slice(0, 2);
}

async function run(shop: Shop, { rounds, minutes, recoveryMs }: Settings): Promise<boolean> {
  const atFirst = await missingAfter(shop, recoveryMs);
  if (atFirst.length > 0) throw new Error(`Missing before any fault: ${atFirst}\n${await statusOf(shop)}`);

  const deadlineMs = performance.now() + 60_000 * minutes;
  const counts = { rounds: 0, findings: 0 };
  for (const names of rounds) {
    if (performance.now() > deadlineMs) break;
    counts.rounds += 1;
    if (await recoversFrom(shop, names, recoveryMs)) continue;

    counts.findings += 1;
    await shop.where("systole resource cleanup");
    if ((await missingAfter(shop, recoveryMs)).length > 0) break;
  }

  const writes = await shop.clients.served();
  await shop.clients.assertStored(writes);
  console.log(`${counts.rounds} rounds, ${counts.findings} with findings, ${writes.length} writes, none lost`);
  return counts.findings === 0;
}

async function recoversFrom(shop: Shop, names: readonly string[], recoveryMs: number): Promise<boolean> {
  const [victim = "n1"] = await shop.primaries();
  const earlierFences = shop.site.fenced.length;
  await Promise.all(names.map((name) => FAULTS[name]?.(shop, victim)));

  const endedMs = performance.now();
  const missing = await missingAfter(shop, recoveryMs);
  const seconds = Math.round((performance.now() - endedMs) / 1_000);
  const fenced = shop.site.fenced.slice(earlierFences);
  const [primary] = await shop.primaries();
  const round = `${names.join("+")} (primary ${victim} -> ${primary}, fenced: ${fenced.join(" ") || "none"})`;

  const isNeedless = names.every((name) => HARMLESS.has(name)) && (fenced.length > 0 || primary !== victim);
  const findings = [...missing.map((name) => `no ${name}`), ...(isNeedless ? ["a needless recovery"] : [])];
  if (findings.length === 0) console.log(`ok ${round}: all is back after ${seconds} s`);
  else console.log(`FINDING ${round} after ${seconds} s: ${findings.join(", ")}\n${await statusOf(shop)}`);
  return findings.length === 0;
}

/** Waits until nothing is missing, or the time is up. */
async function missingAfter(shop: Shop, timeoutMs: number): Promise<string[]> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const missing = await shop.missing();
    if (missing.length === 0 || performance.now() > deadlineMs) return missing;
    await sleep(POLL_MS);
  }
}

async function statusOf(shop: Shop): Promise<string> {
  for (const name of shop.names) {
    const status = await shop.ask(name, "systole status; systole what-if || true");
    if (status !== undefined) return status.replace(/^/gm, "    ");
  }
  return "    No node answers.";
}
