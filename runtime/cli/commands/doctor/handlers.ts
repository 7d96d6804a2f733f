// What `systole doctor` does: has each member examine its machine, compares clocks and releases, and adds what `systole status` names.

import { statusOfReport } from "../../../client/status-of-report.ts";
import { element } from "../../../kernel/cib/element.ts";
import { degradations, degradationText } from "../../../model/status/reports.ts";
import { nodeRisks } from "../../../model/status/risks.ts";
import type { ClusterStatus, ResourceStatus } from "../../../model/status/schema.ts";
import { loadConfig } from "../../../node/config/config.ts";
import { readKeyFile } from "../../../node/config/key.ts";
import { examine } from "../../../node/diagnostics/health-check.ts";
import { EXIT, SystoleError } from "../../../os/errors.ts";
import type { ApiResult, StatusReport } from "../../../protocol/control/schema.ts";
import type { Finding } from "../../../protocol/peer/health-check.ts";
import { CliFailure } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { printable } from "../../render/text.ts";
import { type SessionOptions, withClient } from "../../session.ts";

/** Nodes answer within 15 s, or not at all. */
const TIMEOUT_MS = 30_000;
/** Less does not disturb: times in logs stay in order for people, and rules with dates fit. */
const CLOCK_TOLERANCE_MS = 500;
const MAX_NAMED = 10;

export interface DoctorOptions extends SessionOptions {
  readonly config: string;
}

type Checkups = ApiResult<"checkup">["nodes"];

/** A finding, and the node on which its command helps. */
export interface Located extends Finding {
  readonly node: string;
}

/** Prints all findings. Fails when there is one. */
export async function runDoctor(io: CliIo, options: DoctorOptions): Promise<void> {
  const findings = await withClient(io, options, async (client) => {
    const [status, { nodes }] = await Promise.all([
      client.call("status", {}, { timeoutMs: TIMEOUT_MS }),
      client.call("checkup", {}, { timeoutMs: TIMEOUT_MS }),
    ]);
    return findingsOf(status, nodes);
  }).catch((error: unknown) => withoutNode(error, options.config));
  if (options.json) io.out(`${JSON.stringify({ ok: findings.length === 0, findings })}\n`);
  else if (findings.length === 0) io.out("Nothing is wrong.\n");
  else io.out(`${findings.flatMap(findingLines).map(printable).join("\n")}\n`);
  if (findings.length > 0) throw new CliFailure("findings", EXIT.failed, "");
}

/** A finding, as people read it. */
export function findingLines({ node, text, command }: Located): string[] {
  return [`${node}: ${text}`, `    ${command}`];
}

/** All that is known of the cluster. */
export function findingsOf(status: StatusReport, checkups: Checkups): readonly Located[] {
  const cluster = statusOfReport(status);
  const examined = checkups.flatMap((checkup) => findingsOn(checkup, status.node));
  const risks = nodeRisks(cluster.nodes, cluster.fencing.devices > 0);
  // A node that has answered has said more about its disk than the status knows.
  const located = risks
    .filter((risk) => !examined.some(({ node, topic }) => node === risk.node && topic === risk.topic))
    .map(
      ({ node, topic, text }): Located =>
        topic === "space"
          ? { node, topic, text, command: "df -h" }
          : { node, topic: "cluster", text, command: "systole fencing" },
    );
  const others = [
    ...withoutDevices(cluster),
    ...cluster.problems.filter((text) => risks.every((risk) => risk.text !== text)),
  ];
  const told = others.map(
    (text): Located => ({ node: status.node.name, topic: "cluster", text, command: "systole status" }),
  );
  return [
    ...absent(status),
    ...uncleanServices(cluster),
    ...degradedServices(cluster),
    ...examined,
    ...located,
    ...told,
  ];
}

function withoutDevices({ fencing, nodes }: ClusterStatus): string[] {
  const names = nodes.filter(({ unfenceable }) => unfenceable !== undefined).map(({ name }) => name);
  if (fencing.devices > 0 || names.length === 0) return [];
  return [
    `No device can fence ${names.join(", ")}: fencing is enabled, but there is no fence device. Add one with "systole fence-device create".`,
  ];
}

function uncleanServices({ nodes, resources }: ClusterStatus): Located[] {
  const idsOn = (node: string, { id, activities, members }: ResourceStatus): string[] => [
    ...(activities.some((activity) => activity.unclean && !activity.leftRunning && activity.node === node) ? [id] : []),
    ...members.flatMap((member) => idsOn(node, member)),
  ];
  return nodes.flatMap(({ name: node }): Located[] => {
    const ids = resources.flatMap((resource) => idsOn(node, resource));
    const named =
      ids.length > MAX_NAMED
        ? `${ids.slice(0, MAX_NAMED).join(", ")} and ${ids.length - MAX_NAMED} more`
        : ids.join(", ");
    const text = `These services are UNCLEAN, and are not recovered until ${node} is fenced: ${named}.`;
    return ids.length === 0 ? [] : [{ node, topic: "cluster", text, command: "systole status" }];
  });
}

function degradedServices({ resources }: ClusterStatus): Located[] {
  return degradations(resources).map((one) => ({
    node: one.node,
    topic: "cluster",
    text: degradationText(one),
    command: "systole status",
  }));
}

function absent({ nodes, standing, transport }: StatusReport): Located[] {
  const members = standing?.view.members.map(({ id }) => id) ?? [];
  return nodes
    .filter(({ id }) => !members.includes(id))
    .map(({ id, name: node }) => {
      const address = transport.peers.find((peer) => peer.id === id)?.links[0]?.address;
      const port = /:(\d+)$/.exec(address ?? "")?.[1] ?? "7405";
      const text = `This node is not in the cluster. Start Systole there. If it runs, open UDP port ${port} between the nodes.`;
      return { node, topic: "cluster", text, command: "systemctl start systole" };
    });
}

function findingsOn({ node, answer }: Checkups[number], asked: StatusReport["node"]): Located[] {
  if (answer === undefined) {
    const text = "The node did not answer. It is busy, or its release does not know this command. Ask there.";
    return [{ node, topic: "version", text, command: "systole --version" }];
  }
  const { version, clockAheadMs, findings } = answer;
  const found: Located[] = findings.map(({ topic, text, command }) => ({ node, topic, text, command }));
  if (version !== asked.version) {
    const text = `This node runs release ${version}, and ${asked.name} runs ${asked.version}. Install the newer one on both, and restart the node.`;
    found.push({ node, topic: "version", text, command: "systemctl restart systole" });
  }
  if (Math.abs(clockAheadMs) > CLOCK_TOLERANCE_MS) {
    const seconds = (Math.abs(clockAheadMs) / 1_000).toFixed(1);
    const text = `The clock is ${seconds} s ${clockAheadMs > 0 ? "ahead of" : "behind"} that of ${asked.name}. Let both follow a time server.`;
    found.push({ node, topic: "clock", text, command: "timedatectl set-ntp true" });
  }
  return found;
}

async function withoutNode(error: unknown, file: string): Promise<readonly Located[]> {
  if (isDown(error)) return await findingsWithoutNode(error, file);
  throw error;
}

/** Whether no node runs here. */
export function isDown(error: unknown): error is SystoleError | CliFailure {
  return (error instanceof SystoleError || error instanceof CliFailure) && error.code === "not-running";
}

/** Where no node runs: why it would not start, and what is wrong with the machine. `why`: what the one who asked has heard. */
export async function findingsWithoutNode(why: Error, file: string): Promise<readonly Located[]> {
  const here = (text: string, command: string): Located => ({ node: "this machine", topic: "cluster", text, command });
  try {
    const config = loadConfig(file);
    readKeyFile(config.keyFile);
    const findings = await examine(config, element("cib"));
    const node = config.self.name;
    return [{ ...here(why.message, "systemctl start systole"), node }, ...findings.map((one) => ({ node, ...one }))];
  } catch (problem) {
    if (!(problem instanceof SystoleError)) throw problem;
    return [here(problem.message, `systole node --check ${file}`)];
  }
}
