// Converts the keepalived.conf of one or more nodes to a CIB: virtual IPs, with priorities and checks as location
// scores.

import { groupBy } from "../../../kernel/objects.ts";
import { counted } from "../../../model/values/wording.ts";
import { changed, type Imported, type ImportNote } from "../findings.ts";
import { type LocalHost, shortName } from "../local-host.ts";
import { isSticky, type Member, routersXml, withTieDecided } from "./configuration.ts";
import type { KeepalivedMachine } from "./machine.ts";
import { Report } from "./report.ts";
import { type Router, routersOf } from "./routers.ts";
import { configIdsOf, parseStatements, type SourceFile } from "./statements.ts";

export interface KeepalivedRequest {
  readonly file: SourceFile;
  /** The node whose file it is. Default: this machine. */
  readonly node: string | undefined;
  /** Copies of the files of the other nodes, by node. */
  readonly peers: ReadonlyMap<string, SourceFile>;
  readonly out: string;
}

interface NodeFile {
  readonly node: string;
  readonly routers: readonly Router[];
  readonly findings: readonly ImportNote[];
}

/** Reads the configuration as each node sees it. Conditional lines (`@NAME`) let one file serve several nodes. */
async function readNodes(request: KeepalivedRequest, local: LocalHost & KeepalivedMachine): Promise<NodeFile[]> {
  const { file, peers } = request;
  const self = request.node ?? shortName(local.hostName);
  const missingPrograms = new Set<string>();
  const names = new Set([self, ...peers.keys(), ...configIdsOf(file.text)]);

  const nodes: NodeFile[] = [];
  // `names` grows during the loop, by the node names that included files mention.
  for (const node of names) {
    const isCopy = peers.has(node);
    const included = async (pattern: string, isRelative: boolean) => {
      const files = isCopy && !isRelative ? undefined : await local.matchingFiles(pattern);
      for (const name of (isCopy ? [] : (files ?? [])).flatMap(({ text }) => configIdsOf(text))) names.add(name);
      return files;
    };
    const statements = await parseStatements(peers.get(node) ?? file, { configId: node, included });

    const report = new Report();
    // Called for a program that this machine lacks. This node is read first, so its own missing programs are known by
    // the time of the other nodes.
    const isElsewhere = (program: string): boolean => {
      if (node === self) missingPrograms.add(program);
      return !missingPrograms.has(program);
    };
    const routers = routersOf(statements, { report, machine: local, isElsewhere });
    nodes.push({ node, routers, findings: report.findings(statements) });
  }
  return nodes;
}

/** The findings of all nodes, each once, in the order of its file. Those of the imported file `path` name no file. */
function mergedFindings(nodes: readonly NodeFile[], path: string): ImportNote[] {
  const distinct = new Map(
    nodes.flatMap(({ findings }) => findings).map((finding) => [JSON.stringify(finding), finding]),
  );
  return [...groupBy([...distinct.values()], ({ file }) => file).values()]
    .flatMap((findings) => findings.toSorted((a, b) => (a.line ?? 0) - (b.line ?? 0)))
    .map(({ file, ...finding }) => (file === path || file === undefined ? finding : { file, ...finding }));
}

function sorted(router: Router): Router {
  return {
    ...router,
    addresses: router.addresses.toSorted((a, b) => a.address.localeCompare(b.address, "en", { numeric: true })),
  };
}

function addressesKey({ addresses }: Router): string {
  return addresses.map(({ address }) => address).join(" ");
}

/**
 * The router assumed for the nodes whose files were not read. They rank below this node if it starts as the master or
 * does not preempt, and above it otherwise. The priorities differ by only 1, so that any weighted check moves the
 * addresses.
 */
function assumedPeer(router: Router): Member {
  const priority = router.priority + (router.startsAsMaster || !router.preempts ? -1 : 1);
  return { ...router, node: undefined, priority };
}

function assumption(node: string, router: Router): ImportNote {
  const says = `Only the file of ${node} was read, so the other nodes get priority ${assumedPeer(router).priority}. For the real ones, add --peer NODE=FILE.`;
  return { text: router.name, ...changed(says) };
}

/**
 * Warns if `nopreempt` makes weights useless: a weight only changes a priority, and a backup with nopreempt takes
 * nothing from a master with a lower priority.
 */
function cancelledWeights(members: readonly [Member, ...Member[]]): ImportNote[] {
  const weighted = members.flatMap(({ tracks }) => tracks.filter(({ weight }) => weight !== 0));
  if (weighted.length === 0 || members.every(({ preempts }) => preempts)) return [];

  const names = [...new Set(weighted.map(({ check }) => check.name))].join(", ");
  const effect = isSticky(members)
    ? "A failure moves no address, as in keepalived. To fail over, remove the weight."
    : "keepalived moved no address to a node with nopreempt. Here the weight does.";
  return [{ text: members[0].name, ...changed(`Warning: nopreempt cancels the weight of ${names}. ${effect}`) }];
}

/** Matches the routers of all nodes by their addresses, because names and router ids may differ between the files. */
function matched(nodes: readonly NodeFile[]): { routers: [Member, ...Member[]][]; gaps: string[] } {
  const members = nodes.flatMap(({ node, routers }) => routers.map((router) => ({ ...sorted(router), node })));
  const routers: [Member, ...Member[]][] = [];
  const gaps: string[] = [];
  const owners = new Map<string, string>();
  for (const [first, ...others] of groupBy(members, addressesKey).values()) {
    if (first === undefined) continue;
    const names = [first, ...others].map(({ node }) => node);
    const absent = nodes.map(({ node }) => node).filter((node) => !names.includes(node));
    if (absent.length > 0)
      gaps.push(
        `${first.name} of ${first.node} has ${addressesKey(first)}, but no instance of ${absent.join(", ")} has exactly these addresses. Make the files agree.`,
      );

    for (const { address, device } of first.addresses) {
      const place = `${address.split("/")[0]} on ${device}`;
      if (absent.length === 0 && (owners.has(place) || new Set(names).size < names.length))
        gaps.push(
          `${first.name} shares ${place} with ${owners.get(place) ?? "another instance"}. Keep it in one place.`,
        );
      owners.set(place, first.name);
    }
    routers.push(nodes.length === 1 ? [first, assumedPeer(first)] : withTieDecided([first, ...others]));
  }
  return { routers, gaps };
}

/**
 * The gap if the conditional lines do not name this machine. With `keepalived --config-id`, they need not name hosts.
 */
function unknownSelf({ file, node }: KeepalivedRequest, local: LocalHost): string[] {
  const ids = configIdsOf(file.text);
  const self = shortName(local.hostName);
  if (node !== undefined || ids.length < 2 || ids.includes(self)) return [];
  return [`The lines with @ name ${ids.join(", ")}, but this machine is ${self}. Name its node with --node.`];
}

export async function importKeepalived(
  request: KeepalivedRequest,
  local: LocalHost & KeepalivedMachine,
): Promise<Imported> {
  const nodes = await readNodes(request, local);
  const { routers, gaps } = matched(nodes);
  const [only] = nodes.length === 1 ? nodes : [];
  const findings = [
    ...mergedFindings(nodes, request.file.path),
    ...(only?.routers.map((router) => assumption(only.node, router)) ?? []),
    ...routers.flatMap(cancelledWeights),
  ];

  const left = findings.filter(({ verdict }) => verdict === "unsupported").length;
  const names = nodes.map(({ node }) => node).join(", ");
  return {
    findings,
    gaps:
      routers.length === 0
        ? ["The file has no vrrp_instance with a virtual IP."]
        : [...unknownSelf(request, local), ...gaps],
    content: routersXml(routers),
    summary: "a CIB with these virtual IPs",
    steps: [
      ...(left === 0 ? [] : [`Replace what is "not supported" above: ${counted(left, "line")}.`]),
      `Set up the cluster, with these node names: ${names}. "systole cluster init NAME --unfenced" fails over like keepalived.`,
      `Preview it: systole cib apply ${request.out} --plan`,
      `Stop and disable keepalived on all nodes, the master last, and at once run: systole cib apply ${request.out}`,
    ],
  };
}
