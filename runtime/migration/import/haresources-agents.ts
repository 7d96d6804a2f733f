// Maps the resource scripts of haresources to agents, and their positional arguments to parameters.
// Source: the scripts in /etc/ha.d/resource.d, which call these OCF agents.

import { isIP } from "node:net";
import { given } from "../../kernel/objects.ts";

export interface Service {
  readonly agent: { readonly class: string; readonly provider?: string; readonly type: string };
  readonly parameters: Readonly<Record<string, string>>;
  /** The prefix of its id. */
  readonly called: string;
}

/** A script that cannot be imported, with the advice for it. */
export interface NoService {
  readonly instead: string;
}

/** The OCF parameter of each positional argument. */
const SCRIPTS: Readonly<Record<string, readonly string[]>> = {
  AudibleAlarm: ["nodelist"],
  Delay: ["startdelay", "stopdelay"],
  Filesystem: ["device", "directory", "fstype", "options"],
  ICP: ["driveid", "device"],
  IPsrcaddr: ["ipaddress"],
  LVM: ["volgrpname"],
  MailTo: ["email", "subject"],
  Raid1: ["raidconf", "raiddev"],
  ServeRAID: ["serveraid", "mergegroup"],
  Xinetd: ["service"],
  apache: ["configfile"],
  db2: ["instance"],
  ids: ["informixdir", "informixserver", "onconfig"],
  ldirectord: ["configfile"],
  portblock: ["protocol", "portno", "action"],
};

const DRBD = "Use a promotable clone of ocf:linbit:drbd, with an order and a colocation before this group";

/** The advice for scripts that have no agent to map to. */
const INSTEAD: Readonly<Record<string, string>> = {
  drbddisk: DRBD,
  drbdupper: DRBD,
  OCF: "Write the OCF agent itself into the CIB, with the parameters of its file in /etc/ha.d/conf",
};

/** 255.255.255.0 becomes 24. */
function prefixLength(mask: string): string {
  if (isIP(mask) !== 4) return mask;
  const bits = mask.split(".").map((part) => Number(part).toString(2).padStart(8, "0"));
  return `${bits.join("").replace(/0+$/, "").length}`;
}

/** `ADDRESS[/PREFIX[/DEVICE][/BROADCAST]]` */
function address(text: string): Service | NoService {
  const [ip = "", mask = "", ...rest] = text.split("/");
  if (isIP(ip) === 0) return { instead: `${ip} is not an IP address. Correct it` };
  const device = rest.find((part) => part !== "" && !/^\d/.test(part))?.split(":")[0];
  const broadcast = rest.find((part) => /^\d/.test(part));
  const parameters = given({ ip, cidr_netmask: mask === "" ? undefined : prefixLength(mask), nic: device, broadcast });
  return { agent: { class: "ocf", provider: "heartbeat", type: "IPaddr2" }, parameters, called: "address" };
}

/** Converts one resource of a haresources line. */
export function serviceOf(word: string): Service | NoService {
  const [script = "", ...values] = word.split("::");
  if (values.length === 0 && isIP(word.split("/")[0] ?? "") !== 0) return address(word);
  if (/^IP(addr2?|v6addr)$/.test(script)) return address(values.join("::"));

  const instead = Object.hasOwn(INSTEAD, script) ? INSTEAD[script] : undefined;
  if (instead !== undefined) return { instead };

  const names = Object.hasOwn(SCRIPTS, script) ? SCRIPTS[script] : undefined;
  if (names !== undefined && (values.length > 0 || script === "apache")) {
    if (values.length > names.length) return { instead: `${script} has at most ${names.length} arguments. Correct it` };
    const pairs = names.flatMap((name, at) => (values[at] ? [[name, values[at]] as const] : []));
    // The agent wants a type; "auto" lets mount find it.
    const type = script === "Filesystem" && !values[2] ? { fstype: "auto" } : {};
    return {
      agent: { class: "ocf", provider: "heartbeat", type: script },
      parameters: { ...Object.fromEntries(pairs), ...type },
      called: script.toLowerCase(),
    };
  }

  if (!/^[A-Za-z0-9][\w.@-]*$/.test(script)) return { instead: "This cannot be the name of a script. Correct it" };
  if (values.length > 0)
    return { instead: "An init script gets no arguments. Use the agent process, or write an OCF agent" };
  return { agent: { class: "lsb", type: script }, parameters: {}, called: script };
}
