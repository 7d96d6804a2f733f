// `npm run soak -- pages`: counts what a real Alertmanager sends for each cause. See docs/internals/soaks.md.

import { setTimeout as sleep } from "node:timers/promises";
import { POLL_MS } from "../../../runtime/services/alerts/problems/keeper.ts";
import { CLEAR_MS, HOLD_MS } from "../../../runtime/services/alerts/problems/pages.ts";
import { numberOption, textOption } from "../../bench/options.ts";
import { ALERTMANAGER, Alertmanager } from "../../lab/alertmanager.ts";
import { requires } from "../../lab/requires.ts";
import { SITE } from "../../lab/site.ts";
import { withScope } from "../../scope.ts";
import { FAULTS } from "./faults.ts";
import { OUTSIDE, Shop } from "./shop.ts";

/** A problem that lasts this long has opened its page. */
const PAGED_MS = HOLD_MS + POLL_MS + CLEAR_MS;
/** The longest delay of a retry, and the longest time for which effects keep a page open. */
const RECOVERY_MS = 660_000;
const LOOK_MS = 3_000;

interface Scenario {
  readonly pages: number;
  readonly play: (shop: Shop, victim: string) => Promise<unknown>;
}

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  "power-cut": { pages: 1, play: async (shop, victim) => await FAULTS["power-of-one"]?.(shop, victim) },
  failover: {
    pages: 1,
    async play({ site }, victim) {
      await site.sh(victim, 'kill -KILL "$(head -1 /var/lib/postgresql/*/main/postmaster.pid)"');
      await sleep(PAGED_MS);
      // The failure would be a problem for ten minutes.
      await site.sh(victim, "systole resource cleanup db");
    },
  },
  patch: {
    pages: 0,
    // The reboot may end the command's shell.
    play: ({ site, names }) => Promise.all(names.map((name) => site.attempt(name, "systole patch --reboot -- true"))),
  },
  "switch-in-maintenance": {
    pages: 0,
    async play(shop, victim) {
      const { site } = shop;
      const plug = (isPlugged: boolean) => {
        for (const { id } of site.cluster.nodes) site.cluster.networks?.cable(id, "service", isPlugged);
      };
      await site.sh(victim, "systole maintenance on");
      plug(false);
      await sleep(PAGED_MS);
      plug(true);
      await sleep(CLEAR_MS);
      await site.sh(victim, "systole maintenance off");
    },
  },
  blackout: { pages: 1, play: async (shop, victim) => await FAULTS["power-of-all"]?.(shop, victim) },
};

export async function pages(options: readonly string[]): Promise<boolean> {
  const names = textOption(options, "scenarios")?.split(",") ?? Object.keys(SCENARIOS);
  const obstacle = names.some((name) => !Object.hasOwn(SCENARIOS, name))
    ? `--scenarios takes ${Object.keys(SCENARIOS).join(", ")}`
    : requires(...SITE, "loop devices", { haproxy: "haproxy", dnsmasq: "dnsmasq-base" }, ALERTMANAGER);
  if (obstacle) {
    console.error(`This campaign cannot run: ${obstacle}.`);
    return false;
  }

  return await withScope(async (scope) => {
    const shop = await Shop.open(scope, numberOption(options, "nodes", 2));
    await shop.site.sh("client", "ip link set lo up");
    const manager = await Alertmanager.start(scope, {
      enter: shop.site.cluster.enter("client"),
      address: OUTSIDE.address,
    });
    await settle(shop, manager, 0);
    await shop.site.sh("n1", `systole alert add pager systole:alertmanager --to ${manager.url}`);

    const results: boolean[] = [];
    for (const name of names) results.push(await count(name, shop, manager));
    return results.every(Boolean);
  });
}

async function count(name: string, shop: Shop, manager: Alertmanager): Promise<boolean> {
  const known = manager.notifications().length;
  const [victim = "n1"] = await shop.primaries();
  await SCENARIOS[name]?.play(shop, victim);
  const isSettled = await settle(shop, manager, PAGED_MS);

  const sent = manager.notifications().slice(known);
  const countOf = (wanted: string) => sent.filter(({ status }) => status === wanted).length;
  const expected = SCENARIOS[name]?.pages;
  const isRight = isSettled && countOf("firing") === expected && countOf("resolved") === expected;
  console.log(`${isRight ? "ok" : "FINDING"} ${name}: ${countOf("firing")} pages, ${countOf("resolved")} all-clears`);
  for (const { status, labels, annotations } of sent)
    console.log(`    ${status} ${JSON.stringify([labels, annotations])}`);
  if (!isSettled) console.log((await shop.site.attempt("n1", "systole status --check; systole status")).out);
  return isRight;
}

/** Waits until the site has been whole and its check OK for `quietMs`, and nothing fires. False if that never is so. */
async function settle(shop: Shop, manager: Alertmanager, quietMs: number): Promise<boolean> {
  const deadlineMs = performance.now() + RECOVERY_MS;
  for (let sinceMs = performance.now(); performance.now() < deadlineMs; await sleep(LOOK_MS)) {
    const isOk = (await shop.ask("n1", "systole status --check")) !== undefined;
    if (!isOk) sinceMs = performance.now() + LOOK_MS;
    else if (performance.now() - sinceMs >= quietMs && (await manager.firing()).length === 0) {
      // Alertmanager notifies a moment after an alert has ended.
      await sleep(LOOK_MS);
      return true;
    }
  }
  return false;
}
