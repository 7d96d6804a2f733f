// Reads the virtual routers of one node: a vrrp_instance, or the instances of a vrrp_sync_group, which move together.
//
// `report.judge` records for the import report what has become of a statement, and `report.enter` marks a block whose
// statements are judged one by one (report.ts).

import { isIP } from "node:net";
import { given } from "../../../kernel/objects.ts";
import { shellWords } from "../../../model/command-line.ts";
import { changed, taken, unneeded, unsupported } from "../findings.ts";
import { type CheckContext, Checks, type Track } from "./checks.ts";
import { MAIL_KEYWORD, type Report } from "./report.ts";
import { judgeScript } from "./scripts.ts";
import { entriesOf, numberIn, type Statement, statementNamed, statementsNamed } from "./statements.ts";

export interface Address {
  /** With its prefix length, if the file has one. */
  readonly address: string;
  readonly device: string;
  readonly followsCarrier: boolean;
}

/** The parameters of one resource. */
type Notifier = Readonly<Record<string, string>>;

const PARAMETERS = {
  notify_master: "onMaster",
  notify_backup: "onBackup",
  notify_fault: "onFault",
  notify_stop: "onStop",
  notify: "onChange",
} as const;

/**
 * Converts the notify scripts of an instance or a sync group to parameters of the agent script-notify. One notifier for
 * each user that runs scripts. For a group, `priority` is 0, which is what keepalived passes.
 */
function notifiersOf({ words, block }: Statement, priority: number, context: CheckContext): Notifier[] {
  const { report } = context;
  const subject = shellWords(words[0] === "vrrp_instance" ? "INSTANCE" : "GROUP", words[1] ?? "");
  const byUser = new Map<string | undefined, Notifier>();

  for (const [keyword, parameter] of Object.entries(PARAMETERS)) {
    const [statement, ...repeated] = statementsNamed(block, keyword);
    if (statement === undefined) continue;
    for (const later of repeated) report.judge(later, unneeded(`keepalived uses only the first ${keyword}.`));

    const [, text = "", ...owner] = statement.words;
    const { script, judgement } = judgeScript(text, owner, context);
    report.judge(statement, judgement ?? taken(`This is "${parameter}" of the agent script-notify.`));
    if (script === undefined) continue;

    const { command, user } = script;
    const values =
      keyword === "notify"
        ? { [parameter]: `${command} ${subject}`, priority: `${priority}` }
        : { [parameter]: command };
    byUser.set(user, { ...given({ user }), ...byUser.get(user), ...values });
  }
  return [...byUser.values()];
}

export interface Router {
  readonly name: string;
  readonly addresses: readonly Address[];
  readonly priority: number;
  readonly startsAsMaster: boolean;
  /** Whether it takes the addresses from a node with a lower priority. */
  readonly preempts: boolean;
  readonly tracks: readonly Track[];
  readonly notifiers: readonly Notifier[];
}

const DEFAULT_PRIORITY = 100;
/** The priority of an address owner, which no weight changes. */
const OWNER_PRIORITY = 255;
const ADDRESS_LISTS = ["virtual_ipaddress", "virtual_ipaddress_excluded"];
const DEVICE = /^[^\s/-][^\s/]{0,14}$/;

interface Context extends CheckContext {
  readonly checks: Checks;
  readonly defaultDevice: string;
}

function isAddress(text: string): boolean {
  const [ip = "", prefix, ...rest] = text.split("/");
  const version = /[%]|:.*\./.test(ip) ? 0 : isIP(ip);
  if (version === 0 || rest.length > 0) return false;
  return prefix === undefined || (/^[1-9]\d{0,2}$/.test(prefix) && Number(prefix) <= (version === 4 ? 32 : 128));
}

function addressesOf({ block }: Statement, { report, defaultDevice }: Context): Address[] {
  const interfaceLine = statementNamed(block, "interface");
  const primary = interfaceLine?.words[1] ?? defaultDevice;
  const untracked = statementNamed(block, "dont_track_primary");
  report.judge(interfaceLine, taken('This is "device".'));
  report.judge(untracked, taken('"follow-carrier" is off: the addresses stay on a link without a carrier.'));
  report.enter(...statementsNamed(block, ...ADDRESS_LISTS));

  return entriesOf(block, ...ADDRESS_LISTS).flatMap((entry) => {
    const [address = "", ...options] = entry.words;
    const at = options.indexOf("dev");
    const device = at < 0 ? primary : (options.splice(at, 2)[1] ?? "");
    if (!isAddress(address) || !DEVICE.test(device)) {
      report.judge(entry, unsupported("This is not an IP address on an interface, such as 192.0.2.10/24 dev eth0."));
      return [];
    }

    const dropped = options.join(" ");
    const says = `This is a virtual IP on ${device}`;
    report.judge(entry, dropped === "" ? taken(`${says}.`) : changed(`${says}, without "${dropped}".`));
    return [{ address, device, followsCarrier: untracked === undefined || device !== primary }];
  });
}

/** Reads one `vrrp_instance`. For `allowsWeights` and `members`, see `Checks.tracksOf`. */
function instanceOf(
  statement: Statement,
  context: Context,
  allowsWeights: boolean,
  members: readonly Statement[] = [],
): Router {
  const { report, checks } = context;
  const { words, block } = statement;
  report.enter(statement);

  const priorityLine = statementNamed(block, "priority");
  const priority = priorityLine ? Math.trunc(numberIn(priorityLine, 1, 1, OWNER_PRIORITY)) : DEFAULT_PRIORITY;
  report.judge(priorityLine, taken("This is the score of the node."));

  const state = statementNamed(block, "state");
  const startsAsMaster = state?.words[1] === "MASTER";
  report.judge(state, taken("It decides only between equal priorities."));

  const preemption = statementNamed(block, "preempt", "nopreempt");
  const hasNopreempt = preemption?.words[0] === "nopreempt";
  const preempts = !hasNopreempt || startsAsMaster || priority === OWNER_PRIORITY;
  if (!preempts) report.judge(preemption, taken("Stickiness keeps the addresses where they are."));
  else if (hasNopreempt)
    report.judge(preemption, unneeded("keepalived ignores it with state MASTER, or priority 255."));
  else report.judge(preemption, taken("The addresses return to the node with the highest score."));
  if (!preempts || startsAsMaster)
    report.judge(statementNamed(block, "preempt_delay"), unneeded("It has no effect with nopreempt, or state MASTER."));

  const tracks =
    priority === OWNER_PRIORITY
      ? checks.tracksOf(statement, false)
      : checks.tracksOf(statement, allowsWeights, members);
  return {
    name: words[1] ?? "",
    addresses: addressesOf(statement, context),
    priority,
    startsAsMaster,
    preempts,
    tracks,
    notifiers: notifiersOf(statement, priority, context),
  };
}

/** Reads a `vrrp_sync_group` as one router, and removes its members from `instances`. Empty if it has no members. */
function groupOf(statement: Statement, instances: Set<Statement>, context: Context): Router[] {
  const { report, checks } = context;
  const { words, block } = statement;
  const weights = statementNamed(block, "sync_group_tracking_weight", "global_tracking");
  report.enter(statement, ...statementsNamed(block, "group"));
  report.judge(weights, taken("The weights of all members count for the group."));

  const members = entriesOf(block, "group").flatMap((entry) => {
    const found = [...instances].filter((instance) => entry.words.includes(instance.words[1] ?? ""));
    for (const instance of found) instances.delete(instance);
    report.judge(
      entry,
      found.length > 0 ? taken("Its addresses move with the group.") : unneeded("There is no such instance."),
    );
    return found;
  });

  const routers = members.map((member) => instanceOf(member, context, weights !== undefined, members));
  const [first] = routers;
  if (first === undefined) return [];

  for (const [at, { priority }] of routers.entries()) {
    const says = `The group has the priority of ${first.name}, ${first.priority}.`;
    if (priority !== first.priority) report.judge(statementNamed(members[at]?.block ?? [], "priority"), changed(says));
  }

  const tracks = [...checks.tracksOf(statement, true), ...routers.flatMap((router) => router.tracks)];
  const notifiers = [...routers.flatMap((router) => router.notifiers), ...notifiersOf(statement, 0, context)];
  return [
    { ...first, name: words[1] ?? "", addresses: routers.flatMap(({ addresses }) => addresses), tracks, notifiers },
  ];
}

function hasKeyword(statements: readonly Statement[], keyword: RegExp): boolean {
  return statements.some(({ words, block }) => keyword.test(words[0] ?? "") || hasKeyword(block, keyword));
}

/**
 * Reports mail settings as unneeded if nothing sends mail. Many files have merely kept those of the sample
 * configuration.
 */
function judgeUnusedMail(statements: readonly Statement[], report: Report): void {
  if (hasKeyword(statements, /^(smtp_alert|virtual_server)/)) return;

  for (const statement of entriesOf(statements, "global_defs"))
    if (MAIL_KEYWORD.test(statement.words[0] ?? ""))
      report.judge(statement, unneeded("keepalived sends no mail without smtp_alert."));
}

export function routersOf(
  statements: readonly Statement[],
  node: Omit<CheckContext, "defaultUser" | "isSecure">,
): Router[] {
  const { report } = node;
  const globals = entriesOf(statements, "global_defs");
  const user = statementNamed(globals, "script_user");
  const device = statementNamed(globals, "default_interface");
  const security = statementNamed(globals, "enable_script_security");
  report.enter(...statementsNamed(statements, "global_defs"));
  report.judge(security, taken("Insecure scripts are left out. Later changes of their permissions are not checked."));
  report.judge(user, taken('This is "user" of the scripts that name none.'));
  report.judge(device, taken('This is "device" where an instance names no interface.'));
  judgeUnusedMail(statements, report);

  const rules = { ...node, defaultUser: user?.words.slice(1) ?? [], isSecure: security !== undefined };
  const context = { ...rules, checks: new Checks(statements, rules), defaultDevice: device?.words[1] ?? "eth0" };
  const instances = new Set(statementsNamed(statements, "vrrp_instance"));
  const groups = statementsNamed(statements, "vrrp_sync_group").flatMap((group) => groupOf(group, instances, context));

  const single = [...instances].map((instance) => {
    const router = instanceOf(instance, context, true);
    if (router.addresses.length === 0 && router.notifiers.length > 0)
      report.judge(instance, unsupported("It has no virtual IP, so it is left out with its scripts."));
    return router;
  });
  return [...groups, ...single].filter(({ addresses }) => addresses.length > 0);
}
