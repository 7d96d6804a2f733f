// Collects the verdict for each statement of a keepalived.conf. A statement that no conversion has judged gets a
// verdict by its keyword, and never counts as converted.

import { changed, type ImportNote, type Judgement, unneeded, unsupported } from "../findings.ts";
import type { Statement } from "./statements.ts";

const PROTOCOL = unneeded("It belongs to VRRP, which the nodes no longer use.");
const DAEMON = unneeded("It is a setting of keepalived's own process.");
const KEY = unneeded("The cluster key protects the messages between the nodes.");
const PEERS = unneeded('The nodes learn their addresses from "systole cluster join".');
const ANNOUNCEMENTS = changed(
  "The agent announces an address on its own schedule: docs/reference/agents/ip-address.md.",
);
const MAIL = unsupported("No mail is sent. Add an alert: docs/operate/alerts.md.");
const NOTIFY = unsupported(
  "This notification is not sent. Use docs/reference/agents/script-notify.md, or an alert: docs/operate/alerts.md.",
);
const BALANCER = unsupported(
  'Systole is not a load balancer. Let "keepalived --check" keep doing this, or use haproxy.',
);
const STATIC = unsupported("Move it into the network configuration of the machine.");
const UNKNOWN = unsupported("It is not converted.");

export const MAIL_KEYWORD = /^(notification_email\w*|smtp_\w+)$/;

/** The first match wins. A block's verdict holds for the statements in it. */
const BY_KEYWORD: readonly (readonly [RegExp, Judgement])[] = [
  [/^authentication$/, KEY],
  [/^(unicast_(peer|src_ip)|mcast_src_ip)$/, PEERS],
  [/^(virtual_router_id|version|native_ipv6|accept|vmac_xmit_base|mcast_dst_ip|check_unicast_src)$/, PROTOCOL],
  [/^(vrrp_)?(version|mcast_group[46]|skip_check_adv_addr|check_unicast_src|(lower|higher)_prio_\w+)$/, PROTOCOL],
  [/^(unicast_\w+|old_unicast_checksum|kernel_rx_buf_size|vrrp_rx_bufs_\w+|router_id|lvs_id)$/, PROTOCOL],
  [/^(vrrp_strict|strict_mode)$/, changed("No firewall rule is added: a node accepts the packets for its addresses.")],
  [
    /^(advert_int|down_timer_adverts)$/,
    changed('A node is lost after "detectionTimeoutMs" of its configuration, 1 s by default.'),
  ],
  [/^((vrrp_)?(garp|gna)_\w+|vrrp_min_garp)$/, ANNOUNCEMENTS],
  [/^promote_secondaries$/, unneeded("The agent enables it when it is needed.")],
  [/^(debug|process_names?|max_auto_priority|vrrp_(rt_)?priority|vrrp_no_swap|linkbeat_\w+|use_pid_dir)$/, DAEMON],
  [MAIL_KEYWORD, MAIL],
  [/^(vrrp_)?notify\w*$/, NOTIFY],
  [/^(virtual_server\w*|lvs_\w+|SSL)$/, BALANCER],
  [/^static_(ipaddress|routes|rules)$/, STATIC],
  [/^virtual_routes$/, unsupported("No route is added. Put an ocf:heartbeat:Route in a group with the address.")],
  [/^virtual_rules$/, unsupported("No rule is added. Move it into the network configuration of the machine.")],
  [/^use_(vmac\w*|ipvlan)$/, changed("The address uses the MAC address of its node, and is announced when it moves.")],
  [
    /^preempt_delay$/,
    unsupported("The address returns to the preferred node at once. Stickiness keeps it where it is."),
  ],
  [/^no_accept$/, unsupported("A node accepts the packets for its addresses. Add a firewall rule.")],
  [
    /^(vrrp_)?track_file$/,
    unsupported("The file is not read. Test it with a script-check: docs/reference/agents/script-check.md."),
  ],
  [
    /^(bfd_instance|track_bfd)$/,
    unsupported("There is no BFD. The agent ping can watch a router: docs/reference/agents/ping.md."),
  ],
];

/** Keywords whose arguments may contain a password, and are left out of the report. */
const HAS_SECRET = /^(auth_pass|password|script|notify\w*|misc_path|process|path)$/;

function textOf({ words }: Statement): string {
  const [keyword = "", first = ""] = words;
  if (/^(auth_pass|password)$/.test(keyword)) return `${keyword} ****`;
  if (!HAS_SECRET.test(keyword)) return words.join(" ");

  const [program = "", ...rest] = first.trim().split(/[\s?]+/);
  return `${keyword} ${program}${rest.length > 0 || words.length > 2 ? " ..." : ""}`;
}

export class Report {
  readonly #judgements = new Map<Statement, Judgement>();
  /** The statements in these blocks have verdicts of their own. */
  readonly #entered = new Set<Statement>();

  judge(statement: Statement | undefined, judgement: Judgement): void {
    if (statement !== undefined) this.#judgements.set(statement, judgement);
  }

  /**
   * Marks blocks whose statements are converted one by one. Such a block gets a line in the report only if it is
   * judged.
   */
  enter(...statements: readonly Statement[]): void {
    for (const statement of statements) this.#entered.add(statement);
  }

  findings(statements: readonly Statement[], inherited?: Judgement): ImportNote[] {
    return statements.flatMap((statement) => {
      const { file, line, words, block } = statement;
      const place = { file, line, text: textOf(statement) };
      const given = this.#judgements.get(statement);
      if (this.#entered.has(statement)) return [...(given ? [{ ...place, ...given }] : []), ...this.findings(block)];

      const judgement = given ?? inherited ?? BY_KEYWORD.find(([sign]) => sign.test(words[0] ?? ""))?.[1] ?? UNKNOWN;
      const within = inherited ?? { verdict: judgement.verdict, says: `It is part of line ${line}.` };
      return [{ ...place, ...judgement }, ...this.findings(block, within)];
    });
  }
}
