// Times `status` for many sites with --host, and with plain ssh. The desk, the sshd and all nodes share this machine, so
// the times are mostly CPU time, without the latency of a network.

import { attempt, outputOf } from "../lab/command.ts";
import { onStopRequest } from "../lab/namespaces.ts";
import { hostFlags, openDesk } from "../lab/sites.ts";
import { withScope } from "../scope.ts";
import { median } from "./figures.ts";
import { numberOption } from "./options.ts";

const options = process.argv.slice(2);
const hosts = Array.from({ length: numberOption(options, "sites", 20) }, (_, at) => `site${at + 1}`);
const rounds = numberOption(options, "rounds", 5);

/** The first is ours. Each script fails if a site does not answer. */
const SCRIPTS = {
  "status --host": `systole status ${hostFlags(...hosts).join(" ")}`,
  "ssh in a loop": `for host in ${hosts.join(" ")}; do ssh $host systole status; done`,
  "ssh in parallel": `echo ${hosts.join(" ")} | xargs -n 1 -P 0 sh -c 'ssh -n $0 systole status'`,
};

function spread(values: readonly number[]): string {
  return `${median(values).toFixed(2)} (${Math.min(...values).toFixed(2)} to ${Math.max(...values).toFixed(2)})`;
}

onStopRequest(() => process.exit(1));
await withScope(async (scope) => {
  const { env, sites } = await openDesk(scope, hosts);
  // The watches would poll the nodes.
  for (const { cluster } of sites) cluster.watch.close();

  const results = Object.entries(SCRIPTS).map(([label, script]) => ({ label, script, seconds: [] as number[] }));
  // In turns and in alternating order, so that other load on the machine affects all alike.
  for (let round = 0; round < rounds; round += 1) {
    for (const { label, script, seconds } of round % 2 === 0 ? results : results.toReversed()) {
      const beganMs = performance.now();
      outputOf(await attempt(["sh", "-ec", script], { env }), label);
      seconds.push((performance.now() - beganMs) / 1_000);
    }
  }

  process.stdout.write(`${hosts.length} sites, ${rounds} rounds: median and range\n`);
  for (const { label, seconds } of results) {
    const ratios = seconds.map((time, round) => time / (results[0]?.seconds[round] ?? Number.NaN));
    process.stdout.write(`${label.padEnd(16)} ${spread(seconds)} s; ratio to --host in a round: ${spread(ratios)}\n`);
  }
});
process.exit(0);
